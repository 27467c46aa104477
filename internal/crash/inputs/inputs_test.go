package inputs_test

import (
	"archive/zip"
	"bytes"
	"compress/gzip"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"symkeep/internal/crash/inputs"
	"symkeep/internal/files/extract"
)

func TestUnpack(t *testing.T) {
	t.Chdir(t.TempDir())
	var core, archive bytes.Buffer
	g := gzip.NewWriter(&core)
	g.Write(append([]byte("\x7fELF"), make([]byte, 200_000)...)) // it ends in a hole
	g.Close()
	z := zip.NewWriter(&archive)
	for i, content := range [][]byte{core.Bytes()[:40], core.Bytes(), []byte("text")} {
		w, _ := z.Create(fmt.Sprint(i, ".gz"))
		w.Write(content)
	}
	z.Close()
	os.Mkdir("d", 0o700)
	os.WriteFile("d/a.zip", archive.Bytes(), 0o600)
	os.WriteFile("core.gz", core.Bytes(), 0o600)

	tmp := t.TempDir()
	dir := extract.New(tmp, nil)
	defer dir.Close()
	var got []string
	for _, f := range inputs.List([]string{"none", "d", "core.gz", "d/*.zip"}) {
		inputs.Unpack(t.Context(), dir, f, func(f inputs.File) error {
			text := "error"
			if f.Err == nil {
				info, _ := f.Content.Stat()
				text = fmt.Sprint(info.Size(), f.Named)
			}
			got = append(got, filepath.ToSlash(f.Name)+" "+text)
			return nil
		})
	}
	want := []string{"d/a.zip/0.gz error", "d/a.zip/1.gz 200004 false", "d/a.zip/2.gz 4 false", "core.gz 200004 true", "none error"}
	if left, _ := filepath.Glob(filepath.Join(tmp, "*", "[0-9]*")); !slices.Equal(got, want) || left != nil {
		t.Errorf("files = %q, want %q; left on the disk: %q", got, want, left)
	}
}

func TestTimesOfMembers(t *testing.T) {
	t.Chdir(t.TempDir())
	want := []time.Time{time.Date(2026, 3, 1, 12, 0, 0, 0, time.FixedZone("", 3600)), {}}
	var archive bytes.Buffer
	z := zip.NewWriter(&archive)
	for i, at := range want {
		z.CreateHeader(&zip.FileHeader{Name: fmt.Sprint("core.", i), Modified: at})
	}
	z.Close()
	os.WriteFile("a.zip", archive.Bytes(), 0o600)
	dir := extract.New(t.TempDir(), nil)
	defer dir.Close()
	var got []time.Time
	err := inputs.Unpack(t.Context(), dir, inputs.File{Name: "a.zip"}, func(f inputs.File) error { got = append(got, f.Modified); return nil })
	if err != nil || !slices.EqualFunc(got, want, time.Time.Equal) {
		t.Errorf("times = %v, %v, want %v", got, err, want)
	}
}

func TestLinkedFolders(t *testing.T) {
	t.Chdir(t.TempDir())
	os.Mkdir("read", 0o700)
	os.Symlink("read", "inside")
	os.Symlink(t.TempDir(), "outside")
	if files := inputs.List([]string{"."}); len(files) != 1 || files[0].Name != "outside" || files[0].Err == nil {
		t.Errorf("files = %+v, want an error for the folder that was not read", files)
	}
}
