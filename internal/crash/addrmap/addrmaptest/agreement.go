// Package addrmaptest compares the answers of an index with those of llvm-symbolizer and samply. Only tests and benchmarks import it.
package addrmaptest

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"os/exec"
	"slices"
	"strconv"
	"strings"

	"symkeep/internal/crash/addrmap"
	"symkeep/internal/crash/addrmap/build"
	"symkeep/internal/symfile"
	"symkeep/internal/symfile/elf"
	"symkeep/internal/symfile/macho"
	"symkeep/internal/symfile/pe"
)

// An Agreement is the result of a comparison.
type Agreement struct {
	Addresses   int
	WithLines   int // addresses for which the other program knows a line
	WithInlines int // addresses for which it knows inlined calls
	Differences []Difference
}

// A Difference is an address at which the answers differ. The frames start with the innermost call.
type Difference struct {
	Address      uint64
	What         string // "inline chain", "line", "file", "function" or "unnamed"; ComparePDB has two more
	Ours, Theirs []addrmap.Inline
}

// add counts an address. The answers agree if d.What is empty.
func (a *Agreement) add(d Difference) {
	a.Addresses++
	if d.Theirs[0].Line != 0 {
		a.WithLines++
	}
	if len(d.Theirs) > 1 {
		a.WithInlines++
	}
	if d.What != "" {
		a.Differences = append(a.Differences, d)
	}
}

// Percent returns the share of the addresses at which the answers agree.
func (a Agreement) Percent() float64 {
	return 100 * float64(a.Addresses-len(a.Differences)) / float64(a.Addresses)
}

// String returns the counts in one line.
func (a Agreement) String() string {
	counts := map[string]int{}
	for _, d := range a.Differences {
		counts[d.What]++
	}
	return fmt.Sprintf("%.2f %% of %d addresses agree (%d have lines, %d inlined calls); differences: %v",
		a.Percent(), a.Addresses, a.WithLines, a.WithInlines, counts)
}

// Compare looks up n addresses in x, and has the program symbolizer look them up in the ELF, thin Mach-O or PE file at path. The
// addresses are spread at random over the code, and are the same in each run. An address agrees if each frame has the same
// function, file and line: sameFunction says when two names are the same.
//
// llvm-symbolizer does not read the common file of dwz. To test that, pass the path of the file as it was before dwz.
func Compare(ctx context.Context, symbolizer, path string, x *addrmap.Index, n int) (Agreement, error) {
	addresses, err := randomAddresses(path, n)
	if err != nil {
		return Agreement{}, fmt.Errorf("%s: %w", path, err)
	}
	answers, err := symbolize(ctx, symbolizer, path, addresses)
	if err != nil {
		return Agreement{}, fmt.Errorf("%s of %s: %w", symbolizer, path, err)
	}
	var a Agreement
	for i, theirs := range answers {
		ours, folded, err := lookup(x, addresses[i]-x.Base())
		if err != nil {
			return Agreement{}, err
		}
		a.add(Difference{addresses[i], difference(ours, theirs, folded), ours, theirs})
	}
	return a, nil
}

// lookup returns our frames at an offset, and the other names of the outer function.
func lookup(x *addrmap.Index, offset uint64) (frames []addrmap.Inline, folded []string, err error) {
	at, err := x.Lookup(offset)
	return append(at.Inlines, addrmap.Inline{Function: at.Function, File: at.File, Line: at.Line}), at.Folded, err
}

// difference says what differs, or returns "". folded has the other names of our outer function.
func difference(ours, theirs []addrmap.Inline, folded []string) string {
	if len(ours) != len(theirs) {
		return "inline chain"
	}
	for i, their := range theirs {
		our, names := ours[i], []string{ours[i].Function}
		if i == len(ours)-1 {
			names = append(names, folded...)
		}
		switch {
		case our.Line != their.Line:
			return "line"
		case our.Line != 0 && slashes(our.File) != slashes(their.File): // without a line, LLVM takes a file from the symbol table
			return "file"
		case our.Function == "" && their.Function != "": // LLVM gives padding the name of a symbol without a size, as in Mach-O and PE
			return "unnamed"
		case !slices.ContainsFunc(names, func(name string) bool { return sameFunction(name, their.Function) }):
			return "function"
		}
	}
	return ""
}

func slashes(path string) string { return strings.ReplaceAll(path, `\`, "/") }

// sameFunction reports whether our name stands for the name that llvm-symbolizer has printed without demangling.
//
// It names the outer function by its symbol, which may have suffixes such as .isra.0, .cold or .abi0. It names a function
// without a linkage name by its identifier alone, and we add the scopes. If a linkage name cannot be demangled, we take the
// name from the source, whose identifier has to be in the linkage name.
func sameFunction(ours, theirs string) bool {
	if strings.HasPrefix(theirs, "_Z") && build.Readable(theirs) == theirs {
		return ours == theirs || strings.Contains(theirs, identifier(ours))
	}
	for ours != build.Readable(theirs) && !strings.HasSuffix(ours, "::"+theirs) {
		suffix := strings.LastIndexByte(theirs, '.')
		if suffix <= 0 {
			return false
		}
		theirs = theirs[:suffix]
	}
	return true
}

// identifier returns the last part of a qualified name as a linkage name has it: after its length, and without the arguments of a template.
func identifier(name string) string {
	start, end, depth := 0, len(name), 0
	for i, c := range name {
		switch {
		case c == '<':
			if depth++; depth == 1 {
				end = i
			}
		case c == '>':
			depth--
		case c == ':' && depth == 0:
			start, end = i+1, len(name)
		}
	}
	return strconv.Itoa(end-start) + name[start:end]
}

// symbolize returns at least one frame for each address.
func symbolize(ctx context.Context, symbolizer, path string, addresses []uint64) ([][]addrmap.Inline, error) {
	var in bytes.Buffer
	for _, address := range addresses {
		fmt.Fprintf(&in, "%#x\n", address)
	}
	cmd := exec.CommandContext(ctx, symbolizer, "--obj="+path, "--output-style=JSON", "--inlines", "--no-demangle", "--no-debuginfod")
	cmd.Stdin = &in
	out, err := cmd.Output()
	if err != nil {
		return nil, err
	}
	decoder := json.NewDecoder(bytes.NewReader(out))
	answers := make([][]addrmap.Inline, len(addresses))
	for i := range answers {
		var answer struct {
			Error  struct{ Message string }
			Symbol []struct {
				FunctionName, FileName string
				Line                   uint32
			}
		}
		if err := decoder.Decode(&answer); err != nil {
			return nil, err
		}
		if len(answer.Symbol) == 0 {
			return nil, fmt.Errorf("no frame for %#x: %s", addresses[i], answer.Error.Message)
		}
		for _, s := range answer.Symbol {
			answers[i] = append(answers[i], addrmap.Inline{Function: s.FunctionName, File: s.FileName, Line: s.Line})
		}
	}
	return answers, nil
}

func randomAddresses(path string, n int) ([]uint64, error) {
	f, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	info, err := f.Stat()
	if err != nil {
		return nil, err
	}
	code, err := codeOf(f, info.Size())
	if err != nil {
		return nil, err
	}
	return spread(code, n)
}

// spread returns n random addresses in code, which are the same in each run.
func spread(code []symfile.Range, n int) ([]uint64, error) {
	var size uint64
	for _, r := range code {
		size += r.Size()
	}
	if size == 0 {
		return nil, errors.New("the file has no code")
	}
	random := rand.New(rand.NewPCG(1, 2))
	addresses := make([]uint64, n)
	for i := range addresses {
		at, rest := random.Uint64N(size), code
		for ; at >= rest[0].Size(); rest = rest[1:] {
			at -= rest[0].Size()
		}
		addresses[i] = rest[0].Start + at
	}
	return addresses, nil
}

func codeOf(r io.ReaderAt, size int64) ([]symfile.Range, error) {
	if f, err := elf.Parse(r, size); err == nil {
		return f.Code(), nil
	}
	if f, err := macho.Parse(r, size); err == nil && len(f.Slices) == 1 {
		return f.Slices[0].Code(), nil
	}
	if f, err := pe.Open(r, size); err == nil {
		return f.Code(), nil
	}
	return nil, errors.New("not an ELF, thin Mach-O or PE file")
}
