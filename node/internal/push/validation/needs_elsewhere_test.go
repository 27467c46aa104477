package validation_test

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/internal/testenv/memnet"
	"symkeep/internal/validate"
	"symkeep/node/nodetest/partstest"
)

// TestNeededFiles expects that a file may need a file of another package, as long as that package is good. This also applies
// to files that were validated before.
func TestNeededFiles(t *testing.T) {
	memnet.Simulate(t, func(t *testing.T) {
		n := partstest.Start(t)
		elf := func(name, as string) partstest.File {
			b, err := os.ReadFile(filepath.Join(partstest.RepositoryPath("internal/symfile/elf/testdata"), name))
			if err != nil {
				t.Fatal(err)
			}
			return partstest.File{Path: as, Bytes: append(b, make([]byte, validate.MinRemembered)...)}
		}
		user, common := elf("alt.so", "alt.so"), elf("tiny.debug", "common.debug")
		image := elf("tiny.stripped", "tiny")
		program, split := elf("split5.so", "s.so"), elf("split5.dwp", "s.so.dwp")
		judge := func(key string, want ...string) catalog.PackageID {
			t.Helper()
			id := n.Open(key, user, program, image)
			n.Commit(id, user, program, image)
			n.Await(id)
			files, err := n.FSM.Files(id, -1, 3)
			if err != nil {
				t.Fatal(err)
			}
			for i, f := range files {
				if len(f.Findings) != 1 || !strings.Contains(string(f.Findings[0].Severity)+" "+f.Findings[0].Message, want[i]) {
					t.Errorf("%s: findings of %s = %v, want %q", key, f.Path, f.Findings, want[i])
				}
			}
			return id
		}
		alone := judge("needs, alone", "error", "error", "warning")
		others := n.Push("needed", common, program, split)
		judge("needs, elsewhere", "/debuginfo, which is in package "+string(others), "/s.so.dwp, which is in package "+string(others), "info tiny: needs ")
		if err := n.API.Retry(t.Context(), alone); err != nil {
			t.Fatal(err)
		}
		if st := n.Await(alone); st.State != catalog.StateGood {
			t.Errorf("package %s is %s once what it needs is in another one, want good", alone, st.State)
		}
		if err := n.API.Delete(t.Context(), others, api.DeleteRequest{By: "test", Reason: "test"}); err != nil {
			t.Fatal(err)
		}
		judge("needs, deleted", "error", "error", "warning")

		n.Finish(n.OpenAs(api.OpenRequest{IdempotencyKey: "hidden", Product: "shop", Version: "2"}, common), common)
		files, err := n.FSM.Within(catalog.Scope{Products: []string{"app"}}).Files(n.Push("needs, hidden", user), -1, 1)
		if err != nil || len(files[0].Findings[0].NeededPaths()) != 1 || !strings.Contains(files[0].Findings[0].Message, "in another product") {
			t.Errorf("a limited reader gets %v, %v, want the needed file without its package", files, err)
		}
	})
}

// TestRequireLines expects that a stripped program is good only if another package has its line information. The field of
// the request has the same effect as the policy.
func TestRequireLines(t *testing.T) {
	memnet.Simulate(t, func(t *testing.T) {
		n := partstest.StartWithoutLines(t)
		elf := func(name, as string) partstest.File {
			b, err := os.ReadFile(filepath.Join(partstest.RepositoryPath("internal/symfile/elf/testdata"), name))
			if err != nil {
				t.Fatal(err)
			}
			return partstest.File{Path: as, Bytes: b}
		}
		program := elf("tiny.stripped", "tiny")
		push := func(key string) (api.PackageStatus, catalog.Finding) {
			t.Helper()
			r, err := n.API.Open(t.Context(), api.OpenRequest{IdempotencyKey: key, Product: "app", Version: "1", Require: []string{"lines"}})
			if err != nil || !slices.Equal(catalog.PolicyOf(r.Policy).Deny, []string{validate.CodeNoLines}) {
				t.Fatalf("open that requires lines = %+v, %v", r, err)
			}
			if _, err := n.API.AddFiles(t.Context(), r.Package, api.AddFilesRequest{Files: []api.FileEntry{program.Entry()}}); err != nil {
				t.Fatal(err)
			}
			n.Commit(r.Package, program)
			st := n.Await(r.Package)
			files, err := n.FSM.Files(r.Package, -1, 1)
			if err != nil || len(files) != 1 || len(files[0].Findings) != 1 {
				t.Fatalf("%s: files = %+v, %v, want one with one finding", key, files, err)
			}
			return st, files[0].Findings[0]
		}
		if st, f := push("alone"); st.State != catalog.StateFailed || f.Code != validate.CodeNoLines || f.Severity != catalog.Error {
			t.Errorf("a stripped program alone is %s: %+v, want failed", st.State, f)
		}
		n.Push("names", elf("tiny.symtab", "tiny")) // has a higher rank, and no lines
		if st, f := push("with names"); st.State != catalog.StateFailed {
			t.Errorf("a stripped program is %s where only its names are stored: %+v, want failed", st.State, f)
		}
		debug := n.Push("debug", elf("tiny.debug", "tiny.debug"))
		if st, f := push("with lines"); st.State != catalog.StateGood || f.Severity != catalog.Info || !strings.Contains(f.Message, string(debug)) {
			t.Errorf("a stripped program is %s where its debug file is in package %s: %+v, want good", st.State, debug, f)
		}
		_, err := n.API.Open(t.Context(), api.OpenRequest{IdempotencyKey: "x", Product: "app", Version: "1", Require: []string{"types"}})
		partstest.WantError(t, "open that requires types", err, catalog.ErrInvalid)
	})
}
