//go:build linux

package e2e

import (
	"crypto/md5"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"symkeep/internal/files/container/containertest"
)

// TestPushImage pushes an image in which the distribution and the team have installed one package each.
func TestPushImage(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	library := func(name string, flags ...string) (stripped string) {
		source, full := filepath.Join(dir, name+".c"), filepath.Join(dir, "symbols", name+".so")
		write(t, source, "int "+name+"(int n) { return n + 1; }\n")
		write(t, full, "")
		compiled := command(t, need(t, "gcc"), "-g", "-shared", "-fPIC", "-Wl,--build-id", source, "-o", full)
		if r := command(t, need(t, "strip"), append(flags, "-o", source, full)...); r.code != 0 {
			t.Fatalf("cannot build %s: %s%s", name, compiled.stderr, r.stderr)
		}
		content, err := os.ReadFile(source)
		if err != nil {
			t.Fatal(err)
		}
		return string(content)
	}
	const lib = "usr/lib/x86_64-linux-gnu/"
	codec, unstripped, own := library("libcodec"), library("libverbose", "-N", "none"), library("libshop")
	base := []containertest.Entry{
		{Name: lib + "libcodec.so", Body: codec}, {Name: lib + "libverbose.so", Body: unstripped}, {Name: "build/libold.so", Body: library("libold")},
		{Name: "var/lib/dpkg/info/codec.md5sums", Body: fmt.Sprintf("%x  a\n%x  b\n", md5.Sum([]byte(codec)), md5.Sum([]byte(unstripped)))},
	}
	app := []containertest.Entry{
		{Name: ".wh.build"}, {Name: lib + "libshop.so", Body: own},
		{Name: "var/lib/dpkg/info/shop.md5sums", Body: fmt.Sprintf("%x  c\n", md5.Sum([]byte(own)))},
		{Name: "var/lib/dpkg/status", Body: "Package: codec\nVersion: 1-1\nMaintainer: Team <codec@lists.debian.org>\n\n" +
			"Package: shop\nVersion: 1-1\nMaintainer: Shop <build@shop.example>\n"},
	}
	image, guessed := filepath.Join(dir, "app.tar.gz"), filepath.Join(dir, "scratch.tar")
	write(t, image, containertest.Gzip(containertest.DockerArchive(base, app)))
	write(t, guessed, containertest.OCIArchive([]containertest.Entry{{Name: lib + "libz.so", Body: library("libz")}}))

	server := newCluster(t, 1, nil).nodes[0].url()
	do := func(code int, args ...string) string {
		t.Helper()
		r := mustRun(t, code, "", append(args, "--server", server)...)
		return strings.Join(strings.Fields(r.stdout+r.stderr), " ")
	}
	wantText := func(got, want string) {
		t.Helper()
		if !strings.Contains(got, want) {
			t.Errorf("no %q in %s", want, got)
		}
	}
	pushed := do(0, "push", "--product", "shop", "--version", "1", "--allow", "GEN-NOLINES", image)
	wantText(pushed, "2 system files from 1 package of the distribution (codec), and 1 file of your own (/"+lib+"libshop.so)")
	wantText(do(3, "release", "check", "shop", "1"), "gap Linux x64: libshop.so No ")
	do(0, "push", "--product", "shop", "--version", "2", "--require", "lines", image, filepath.Join(dir, "symbols", "libshop.so"))
	wantText(do(0, "release", "check", "shop", "2", image), "shop 2 is complete")
	wantText(do(0, "push", "--product", "other", "--version", "1", "--require", "lines", guessed), "guessed by name")

	var mu sync.Mutex
	var asked []string
	vendor := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		mu.Lock()
		defer mu.Unlock()
		asked = append(asked, r.URL.Path)
		http.NotFound(w, r)
	}))
	defer vendor.Close()
	do(0, "upstream", "add", "vendor", vendor.URL, "--protocol", "breakpad", "--never", "acme*")
	for name, isPublic := range map[string]bool{"libcodec": true, "libverbose": true, "libold": true, "libshop": false, "libz": false} {
		resp, err := http.Get(fmt.Sprintf("%s/%s.so/%033X/%s.so.sym", server, name, 16, name))
		if err != nil {
			t.Fatal(err)
		}
		resp.Body.Close()
		mu.Lock()
		if sent := strings.Contains(strings.Join(asked, " "), name); sent != isPublic {
			t.Errorf("the name %s was sent to the upstream: %v, want %v", name, sent, isPublic)
		}
		mu.Unlock()
	}
}
