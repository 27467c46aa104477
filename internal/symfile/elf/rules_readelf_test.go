//go:build slow

package elf_test

import (
	"cmp"
	"fmt"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"symkeep/internal/symfile"
	"symkeep/internal/symfile/cfi"
	"symkeep/internal/symfile/symfiletest"
	"symkeep/internal/testenv/tooltest"
)

var undefinedRegister = regexp.MustCompile(`\w+=\? ?`)

// ruleStarts describes the rule that starts at each offset.
type ruleStarts struct {
	arch *cfi.Arch
	at   map[uint64]string
}

func (r ruleStarts) Rule(code symfile.Range, rule cfi.Rule) error {
	r.at[code.Start] = symfiletest.Describe(r.arch, rule)
	return nil
}

// TestRulesAgreeWithReadelf compares every row of the C libraries on this machine, except for those with expressions.
func TestRulesAgreeWithReadelf(t *testing.T) {
	readelf := tooltest.Need(t, "readelf")
	for _, folder := range []string{"/lib/x86_64-linux-gnu", "/usr/aarch64-linux-gnu/lib", "/usr/lib32"} {
		t.Run(folder, func(t *testing.T) {
			b, err := os.ReadFile(folder + "/libc.so.6")
			if err != nil {
				t.Skip(err)
			}
			f := parse(t, b)
			got := ruleStarts{cfi.ArchOf(f.Arch()), map[uint64]string{}}
			if damaged, err := f.Rules(0, got); damaged != 0 || err != nil {
				t.Fatalf("Rules() = %d damaged, %v", damaged, err)
			}
			out, err := exec.Command(readelf, "--debug-dump=frames-interp,no-follow-links", folder+"/libc.so.6").Output()
			if err != nil {
				t.Fatal(err)
			}
			want := readelfRows(got.arch, string(out))
			for offset, row := range want {
				// readelf prints undefined registers like those without a rule.
				if strings.TrimSpace(undefinedRegister.ReplaceAllString(got.at[offset], "")) != row {
					t.Fatalf("rule at %#x = %q, want %q", offset, got.at[offset], row)
				}
			}
			if t.Logf("%d rows agree", len(want)); len(want) < 1000 {
				t.Errorf("readelf printed %d rows, want more", len(want))
			}
		})
	}
}

// readelfRows returns the rows that readelf has printed, in the words of symfiletest.Describe.
func readelfRows(arch *cfi.Arch, out string) map[uint64]string {
	rows := map[uint64]string{}
	var unusual []string // CIEs with the return address in another register than the link register
	for entry := range strings.SplitSeq(out, "\n\n") {
		lines := strings.Split(strings.TrimSpace(entry), "\n")
		_, code, isFunction := strings.Cut(lines[0], "..")
		if arch == cfi.ARM64 && strings.Contains(lines[0], " CIE ") && !strings.Contains(lines[0], "ra=30") {
			unusual = append(unusual, "cie="+lines[0][:8])
		}
		if !isFunction || len(lines) < 3 || slices.Contains(unusual, strings.Fields(lines[0])[4]) {
			continue
		}
		columns := strings.Fields(lines[1])
		for _, line := range lines[2:] {
			cells := strings.Fields(line)
			// readelf prints "u" for an undefined return address, but also for the link register while it is not saved.
			if len(cells) != len(columns) || strings.Contains(line, "exp") || cells[0] == code || cells[len(cells)-1] == "u" && columns[len(columns)-1] == "ra" {
				continue
			}
			offset, _ := strconv.ParseUint(cells[0], 16, 64)
			rows[offset] = describeRow(arch, columns, cells)
		}
	}
	return rows
}

func describeRow(arch *cfi.Arch, columns, cells []string) string {
	sign := strings.IndexAny(cells[1], "+-")
	baseReg, _ := arch.Reg(cells[1][:sign])
	cfa, _ := strconv.Atoi(cells[1][sign:])
	fromCFA := func(n int) string { return strings.TrimSuffix(fmt.Sprintf("%s%+d", arch.Name(baseReg), cfa+n), "+0") }
	values := make([]string, arch.PC+1)
	values[arch.SP] = fromCFA(0)
	for i, name := range columns {
		r, ok := arch.Reg(name)
		if name == "ra" {
			r, ok = min(arch.PC, cfi.LR), true
		}
		if n, err := strconv.Atoi(cells[i][1:]); ok && err == nil && cells[i][0] == 'c' {
			values[r] = "[" + fromCFA(n) + "]"
		}
	}
	values[arch.PC] = cmp.Or(values[arch.PC], values[min(arch.PC, cfi.LR)], "lr")
	for r, v := range values {
		if name := arch.Name(cfi.Reg(r)); v == "" || v == name {
			values[r] = ""
		} else {
			values[r] = name + "=" + v
		}
	}
	return strings.Join(slices.DeleteFunc(values, func(v string) bool { return v == "" }), " ")
}
