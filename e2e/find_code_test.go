//go:build linux && amd64

package e2e

import (
	"bytes"
	"io"
	"mime/multipart"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"symkeep/internal/testenv/fulltest"
)

// TestFindComparesCode looks up copies of a pushed program, with the command and on the page. Package fingerprint tests more tools.
func TestFindComparesCode(t *testing.T) {
	t.Parallel()
	c := &cluster{t: t, dir: diskDir(t)}
	n := c.add("n1")
	n.start()
	toolchains := map[string]string{"shop": "", "shop.exe": "x86_64-w64-mingw32-"}
	for name, prefix := range toolchains {
		if prefix != "" && !fulltest.Enabled {
			continue
		}
		dir := t.TempDir()
		write(t, filepath.Join(dir, "a.c"), `int main(int argc, char **argv) { return argc ^ 0x45444f43; }`)
		script := `mkdir pushed stripped patched; $CC -g -O1 a.c -o pushed/$NAME; $STRIP pushed/$NAME -o stripped/$NAME`
		build := exec.CommandContext(t.Context(), "sh", "-ec", script)
		build.Dir, build.Env = dir, append(os.Environ(), "CC="+need(t, prefix+"gcc"), "STRIP="+need(t, prefix+"strip"), "NAME="+name)
		if out, err := build.CombinedOutput(); err != nil {
			t.Fatalf("build: %v\n%s", err, out)
		}
		original, err := os.ReadFile(filepath.Join(dir, "pushed", name))
		if err != nil {
			t.Fatal(err)
		}
		write(t, filepath.Join(dir, "patched", name), string(bytes.Replace(original, []byte("CODE"), []byte("HACK"), 1)))
		mustRun(t, 0, "", "push", "--server", n.url(), "--product", name, "--version", "1.0", "--tag", "v1.0", filepath.Join(dir, "pushed"))

		for copy, want := range map[string]string{"pushed": "is identical", "stripped": "has the same code", "patched": "ID is known, but the content is not"} {
			file := filepath.Join(dir, copy, name)
			for where, text := range map[string]string{"find": symkeep(t, "find", "--server", n.url(), file).stdout, "the page": pageAbout(t, n, file)} {
				if !strings.Contains(text, want) || !strings.Contains(text, name+" 1.0") {
					t.Errorf("%s, for the %s copy of %s, lacks %q or the release:\n%s", where, copy, name, want, text)
				}
			}
		}
		if out := symkeep(t, "find", "--server", n.url(), dir).stdout; !strings.Contains(out, "The code of 1 file differs") {
			t.Errorf("find for all copies of %s:\n%s", name, out)
		}
	}
}

// pageAbout uploads a file to the Crashes page, and follows the redirect to the result.
func pageAbout(t *testing.T, n *node, file string) string {
	t.Helper()
	content, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	var body bytes.Buffer
	form := multipart.NewWriter(&body)
	part, _ := form.CreateFormFile("file", filepath.Base(file))
	part.Write(content)
	form.Close()
	resp, err := http.Post(n.url()+"/ui/crashes", form.FormDataContentType(), &body)
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	page, _ := io.ReadAll(resp.Body)
	return string(page)
}
