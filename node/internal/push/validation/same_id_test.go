package validation_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/internal/symfile/symfiletest"
	"symkeep/internal/testenv/memnet"
	"symkeep/node/nodetest/partstest"
)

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
				n := partstest.Start(t)
				push := func(names []string, labels map[string]string, otherCode bool) catalog.PackageID {
					var files []partstest.File
					for _, name := range names {
						files = append(files, partstest.TinyELF(t, name, otherCode))
					}
					version := fmt.Sprint(len(names), names[0])
					id := n.OpenAs(api.OpenRequest{IdempotencyKey: version, Product: "shop", Version: version, Labels: labels}, files...)
					n.Commit(id, files...)
					n.Await(id)
					return id
				}
				push(tt.first, tt.firstLabels, false)
				id := push(tt.second, nil, tt.otherCode)
				if state := n.Await(id).State; state != tt.want {
					t.Fatalf("the second package is %s, want %s", state, tt.want)
				}
				var isServed, hasConflict bool
				for no := range tt.second {
					file, err := n.FSM.File(id, no)
					if err != nil {
						t.Fatal(err)
					}
					hasConflict = hasConflict || slices.ContainsFunc(file.Findings, func(f catalog.Finding) bool { return f.Code == catalog.CodeConflict })
					for i := range file.Keys {
						best, _, err := n.FSM.Find(file.Keys[i : i+1])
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

// TestSameIDAsPullRequest pushes different DLLs with one ID, the first from a pull request. A push must be warned, or fail with
// --deny, exactly if debuggers download another file.
func TestSameIDAsPullRequest(t *testing.T) {
	const code = "GEN-SAME-ID"
	memnet.Simulate(t, func(t *testing.T) {
		n := partstest.StartWithoutLines(t)
		pullRequest, deny := map[string]string{catalog.LabelChange: "7"}, &catalog.Policy{Deny: []string{code}}
		for i, tt := range []struct {
			name   string
			build  int
			labels map[string]string
			policy *catalog.Policy
			served bool
		}{
			{"first pull request", 1, pullRequest, deny, true},
			{"second pull request", 2, pullRequest, nil, false},
			{"release", 3, nil, deny, true},
			{"release again", 3, nil, deny, true},
			{"rebuilt release", 4, nil, nil, false},
		} {
			dll := partstest.File{Path: "shop.dll", Bytes: symfiletest.PE{Timestamp: 1, TextName: fmt.Sprint(".text", tt.build)}.Bytes()}
			id := n.OpenAs(api.OpenRequest{IdempotencyKey: fmt.Sprint(i), Product: "shop", Version: "1", Labels: tt.labels, Policy: tt.policy}, dll)
			n.Commit(id, dll)
			state := n.Await(id).State
			file, err := n.FSM.File(id, 0)
			if err != nil || state != catalog.StateGood {
				t.Fatalf("%s: the package is %s with %+v, %v, want it to be good", tt.name, state, file.Findings, err)
			}
			best, _, err := n.FSM.Find(file.Keys[:1])
			served := best.Digest == file.SHA256
			warned := slices.ContainsFunc(file.Findings, func(f catalog.Finding) bool { return f.Code == code && f.Severity == catalog.Warning })
			if err != nil || served != tt.served || warned == served {
				t.Errorf("%s: served: %t, %v, findings: %+v, want served: %t, and a warning otherwise", tt.name, served, err, file.Findings, tt.served)
			}
		}
	})
}

// TestLessDebugInfoThanPullRequest pushes a DLL with an embedded PDB from a pull request, and then a DLL with the same ID but no PDB.
// The push may say that it replaces the first DLL only if it does.
func TestLessDebugInfoThanPullRequest(t *testing.T) {
	for version, wantServed := range map[string]bool{"v1": true, "2": false} {
		t.Run(version, func(t *testing.T) {
			memnet.Simulate(t, func(t *testing.T) {
				n := partstest.Start(t)
				push := func(version string, labels map[string]string, image symfiletest.PE) catalog.File {
					dll := partstest.File{Path: "shop.dll", Bytes: image.Bytes()}
					id := n.OpenAs(api.OpenRequest{IdempotencyKey: version, Product: "shop", Version: version, Labels: labels}, dll)
					n.Commit(id, dll)
					state := n.Await(id).State
					file, err := n.FSM.File(id, 0)
					if err != nil || state != catalog.StateGood {
						t.Fatalf("version %s is %s with %+v, %v, want it to be good", version, state, file.Findings, err)
					}
					return file
				}
				pdb := symfiletest.PortablePDB{GUID: [16]byte{1}, Stamp: 7, Methods: 1}
				record := symfiletest.CodeView{GUID: pdb.GUID, Age: 1, Path: "shop.pdb", Portable: true, Stamp: pdb.Stamp}
				withPDB := symfiletest.PE{Timestamp: 1, ILOnly: true, Embedded: pdb.Bytes(), Checksum: pdb.Checksum(), Records: []symfiletest.CodeView{record}}
				push("1", map[string]string{catalog.LabelChange: "7"}, withPDB)
				file := push(version, nil, symfiletest.PE{Timestamp: 1, ILOnly: true})

				best, _, err := n.FSM.Find(file.Keys[:1])
				served := best.Digest == file.SHA256
				replaces := slices.ContainsFunc(file.Findings, func(f catalog.Finding) bool { return strings.HasPrefix(f.Message, "replaces") })
				if err != nil || served != wantServed || replaces != served {
					t.Errorf("served: %t, %v, findings: %+v, want served: %t, and findings that agree", served, err, file.Findings, wantServed)
				}
			})
		})
	}
}

// TestBuildSystemFileWithSameID pushes a dependency's DLL that has the same ID as a different DLL in an earlier package. That is only
// excused if the push also contains a file of the product.
func TestBuildSystemFileWithSameID(t *testing.T) {
	const code = "GEN-SAME-ID"
	dll := func(path string, build int) partstest.File {
		return partstest.File{Path: path, Bytes: symfiletest.PE{Timestamp: 1, TextName: fmt.Sprint(".text", build)}.Bytes()}
	}
	const dependency = "_deps/pay-src/pay.dll"
	product := dll("shop.dll", 9)
	deny := &catalog.Policy{Deny: []string{code}}

	memnet.Simulate(t, func(t *testing.T) {
		n := partstest.StartWithoutLines(t)
		earlier := dll("pay.dll", 1)
		n.Finish(n.OpenAs(api.OpenRequest{IdempotencyKey: "earlier", Product: "shop", Version: "1"}, earlier), earlier)

		for _, tt := range []struct {
			name     string
			files    []partstest.File
			policy   *catalog.Policy
			state    catalog.State
			severity catalog.Severity
		}{
			{"with-product", []partstest.File{dll(dependency, 2), product}, nil, catalog.StateGood, catalog.Info},
			{"with-product-denied", []partstest.File{dll(dependency, 3), product}, deny, catalog.StateGood, catalog.Info},
			{"alone", []partstest.File{dll(dependency, 4)}, nil, catalog.StateGood, catalog.Warning},
			{"alone-denied", []partstest.File{dll(dependency, 5)}, deny, catalog.StateFailed, catalog.Error},
		} {
			id := n.OpenAs(api.OpenRequest{IdempotencyKey: tt.name, Product: "shop", Version: tt.name, Policy: tt.policy}, tt.files...)
			n.Commit(id, tt.files...)
			if got := n.Await(id).State; got != tt.state {
				t.Errorf("%s: the package is %s, want %s", tt.name, got, tt.state)
			}
			files, err := n.FSM.Files(id, -1, 1)
			if err != nil {
				t.Fatal(err)
			}
			findings := files[0].Findings
			isExpected := func(f catalog.Finding) bool {
				excused := strings.Contains(f.Message, "no action is needed")
				return f.Code == code && f.Severity == tt.severity && excused == (tt.severity == catalog.Info)
			}
			if !slices.ContainsFunc(findings, isExpected) {
				t.Errorf("%s: findings = %+v, want %s %s with matching advice", tt.name, findings, tt.severity, code)
			}
		}
	})
}
