package node

import (
	"bytes"
	"debug/elf"
	"fmt"
	"os"
	"slices"
	"testing"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/internal/testenv/memnet"
)

// tinyELF returns a form of the test library. With otherCode, it has the same build ID but different instructions.
func tinyELF(t *testing.T, name string, otherCode bool) content {
	t.Helper()
	data, err := os.ReadFile("../internal/symfile/elf/testdata/" + name)
	if err != nil {
		t.Fatal(err)
	}
	f, err := elf.NewFile(bytes.NewReader(data))
	if err != nil {
		t.Fatal(err)
	}
	if text := f.Section(".text"); otherCode && text.Type == elf.SHT_PROGBITS {
		data[text.Offset] ^= 0xff
	}
	return content{name, data}
}

// TestSameIDInOtherForm pushes a library in one form, and then in a form with a higher rank. The second push may replace served files
// only if it has the same code, or if they are from a pull request.
func TestSameIDInOtherForm(t *testing.T) {
	whole, split := []string{"tiny.so"}, []string{"tiny.stripped", "tiny.debug"}
	pullRequest := map[string]string{catalog.LabelChange: "7"}
	for name, tt := range map[string]struct {
		first, second []string
		firstLabels   map[string]string
		otherCode     bool
		want          catalog.State
	}{
		"split after whole, same code":  {first: whole, second: split, want: catalog.StateGood},
		"split after whole, other code": {first: whole, second: split, otherCode: true, want: catalog.StateFailed},
		"whole after split, same code":  {first: split, second: whole, want: catalog.StateGood},
		"whole after split, other code": {first: split, second: whole, otherCode: true, want: catalog.StateFailed},
		"late debug file":               {first: split[:1], second: split[1:], want: catalog.StateGood},
		"after a pull request":          {first: split, second: whole, firstLabels: pullRequest, otherCode: true, want: catalog.StateGood},
	} {
		t.Run(name, func(t *testing.T) {
			memnet.Simulate(t, func(t *testing.T) {
				n := startCluster(t, 1)[0]
				push := func(names []string, labels map[string]string, otherCode bool) catalog.PackageID {
					var files []content
					for _, name := range names {
						files = append(files, tinyELF(t, name, otherCode))
					}
					version := fmt.Sprint(len(names), names[0])
					id := n.openAs(api.OpenRequest{IdempotencyKey: version, Product: "shop", Version: version, Labels: labels}, files...)
					n.commit(id, files...)
					n.await(id)
					return id
				}
				push(tt.first, tt.firstLabels, false)
				id := push(tt.second, nil, tt.otherCode)
				if state := n.await(id).State; state != tt.want {
					t.Fatalf("the second package is %s, want %s", state, tt.want)
				}
				var isServed, hasConflict bool
				for no := range tt.second {
					file, err := n.fsm.File(id, no)
					if err != nil {
						t.Fatal(err)
					}
					hasConflict = hasConflict || slices.ContainsFunc(file.Findings, func(f catalog.Finding) bool { return f.Code == catalog.CodeConflict })
					for i := range file.Keys {
						best, _, err := n.fsm.Find(file.Keys[i : i+1])
						if err != nil {
							t.Fatal(err)
						}
						isServed = isServed || best.Package == id
					}
				}
				if isGood := tt.want == catalog.StateGood; isServed != isGood || hasConflict == isGood {
					t.Errorf("served: %t, conflict: %t", isServed, hasConflict)
				}
			})
		})
	}
}
