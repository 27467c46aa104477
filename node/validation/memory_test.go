package validation

import (
	"bytes"
	"crypto/sha256"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"reflect"
	"testing"

	"symkeep/internal/cab"
	"symkeep/internal/catalog"
	"symkeep/internal/validate"
	"symkeep/node/cluster/clustertest"
)

// symbolFile packs Breakpad text of at least size bytes, and returns it as a request.
func symbolFile(t *testing.T, path string, size int) requestLine {
	t.Helper()
	var raw bytes.Buffer
	fmt.Fprintf(&raw, "MODULE Linux x86_64 0123456789ABCDEF0123456789ABCDEF0 lib.so\nFILE 0 a.c\nFUNC 1000 10 0 main\n1000 10 1 0\n")
	for at := 0x2000; raw.Len() < size; at += 16 {
		fmt.Fprintf(&raw, "PUBLIC %x 0 f%x\n", at, at)
	}
	file, err := os.Create(filepath.Join(t.TempDir(), "packed"))
	if err != nil {
		t.Fatal(err)
	}
	defer file.Close()
	w, err := cab.NewWriter(file, cab.Options{RawSize: int64(raw.Len()), Name: path})
	if err == nil {
		if _, err = w.Write(raw.Bytes()); err == nil {
			_, err = w.Close()
		}
	}
	if err != nil {
		t.Fatal(err)
	}
	return requestLine{Path: path, Size: int64(raw.Len()), SHA256: catalog.Digest(sha256.Sum256(raw.Bytes())), Packed: file.Name()}
}

// check validates one file in this process, with the functions of the child process.
func check(t *testing.T, v *Validator, f requestLine) (catalog.FileReport, error) {
	t.Helper()
	files := []requestLine{f}
	v.addStoredResults(files)
	in, request := io.Pipe()
	defer request.Close()
	go writeRequest(request, files, catalog.Policy{})
	var out bytes.Buffer
	if err := ValidateChild(t.Context(), in, &out); err != nil {
		return catalog.FileReport{}, err
	}
	var report validate.Report
	if last, err := (process{remember: v.storeResults(files)}).readAnswer(&out, &report, 1); last == nil || len(report.Files) != 1 {
		t.Fatalf("answer = %+v, %v, want one report", report, err)
	}
	return report.Files[0], nil
}

// TestKnown expects that a large file which was validated before is not read again, also after a restart. Under another path
// it is read, because the report may differ.
func TestKnown(t *testing.T) {
	c := clustertest.New(t)
	v := newTestValidator(t, c, nil)
	large, small := symbolFile(t, "lib.so.sym", validate.MinRemembered), symbolFile(t, "small.sym", 100)
	want, err := check(t, v, large)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := check(t, v, small); err != nil || v.known.Get(small.SHA256, small.Path) != nil {
		t.Errorf("a small file: %v, stored %t, want it not stored", err, v.known.Get(small.SHA256, small.Path) != nil)
	}
	restarted := New(v.cfg)
	large.Packed = "nowhere"
	if got, err := check(t, restarted, large); err != nil || !reflect.DeepEqual(got, want) {
		t.Errorf("report on a known file = %+v, %v, want %+v", got, err, want)
	}
	large.Path = "elsewhere/" + large.Path
	if got, err := check(t, restarted, large); err == nil {
		t.Errorf("report on a file that is known under another path = %+v, want an error, because the file is gone", got)
	}
}
