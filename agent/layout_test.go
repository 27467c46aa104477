package agent

import (
	"os"
	"path/filepath"
	"slices"
	"testing"

	"symkeep/internal/files/container/containertest"
	"symkeep/internal/files/extract"
)

// TestScanLayout reads an OCI layout like an archive, also with linked blobs as Bazel writes them, and keeps the files beside it.
func TestScanLayout(t *testing.T) {
	const symbols = "MODULE Linux x86_64 0123456789ABCDEF0123456789ABCDEF0 app\nPUBLIC 10 0 main\n"
	var l containertest.OCILayout
	low := []containertest.Entry{{Name: "opt/app.sym", Body: symbols}, {Name: "opt/tool.sym", Body: symbols}}
	image := l.AddImage("amd64", low, []containertest.Entry{{Name: "opt/.wh.tool.sym"}})
	files := append(l.Blobs, containertest.Entry{Name: "oci-layout", Body: "{}"}, containertest.Entry{Name: "beside.sym", Body: symbols},
		containertest.Entry{Name: "index.json", Body: `{"manifests":[` + image + `]}`})
	root := t.TempDir()
	layout := filepath.Join(root, "image")
	for _, f := range files {
		local := filepath.Join(layout, f.Name)
		os.MkdirAll(filepath.Dir(local), 0o755)
		if err := os.WriteFile(local, []byte(f.Body), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	blob, moved := filepath.Join(layout, l.Blobs[0].Name), filepath.Join(root, "a-layer.tar.gz")
	os.Rename(blob, moved)
	if os.Symlink(moved, blob) != nil { // Windows may not allow it
		os.Rename(moved, blob)
	}
	for arg, want := range map[string][]string{layout: {"image/opt/app.sym", "beside.sym"}, root: {"image/opt/app.sym", "image/beside.sym"}} {
		dir := extract.New(t.TempDir(), nil)
		defer dir.Close()
		scanned, err := Scan(t.Context(), Config{Paths: []string{arg}, Workers: 1}, dir, new(imageEvents))
		var got []string
		for _, f := range scanned {
			got = append(got, f.Path)
		}
		if err != nil || !slices.Equal(got, want) || scanned[0].origin() != layout {
			t.Errorf("Scan(%s) = %v, %v, want %v from the layout", arg, got, err, want)
		}
	}
}
