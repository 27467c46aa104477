//go:build linux

package e2e

import (
	"bytes"
	"fmt"
	"maps"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"symkeep/internal/catalog"
)

// A packagedProgram came in packages, with its debug file and its sources.
type packagedProgram struct {
	packing
	name, id       string
	program, debug []byte
	long, deep     string // paths of two source files in debug information, of over 200 and over 1000 bytes
}

// Below are the texts of those.
const (
	longText = "#include \"%s\"\nint main(void) { return deep(); }\n"
	deepText = "static inline int deep(void) { return 0; } // %s\n"
)

// compilePackaged compiles a program as distributions do: its sources are installed below
// /usr/src/debug, where the debug information has them, and not on this machine.
func compilePackaged(t *testing.T, name, out string) *packagedProgram {
	t.Helper()
	p := &packagedProgram{packing: packing{out: out}, name: name}
	deep := strings.Repeat(strings.Repeat("d", 170)+"/", 7) + "deep.h"
	long := strings.Repeat("l", 180) + "/main.c"
	dir := p.layout(t, map[string][]byte{long: fmt.Appendf(nil, longText, "../"+deep), deep: fmt.Appendf(nil, deepText, name)})
	installed := "/usr/src/debug/" + name
	p.long, p.deep = installed+"/"+long, installed+"/"+deep
	p.tool(t, dir, "gcc", "-g", "-Wl,--build-id", "-ffile-prefix-map="+dir+"="+installed, "-o", "app", filepath.Join(dir, long))
	p.tool(t, dir, "objcopy", "--only-keep-debug", "app", "app.debug")
	p.tool(t, dir, "strip", "-g", "app")
	p.tool(t, dir, "objcopy", "--add-gnu-debuglink=app.debug", "app")
	for file, into := range map[string]*[]byte{"app": &p.program, "app.debug": &p.debug} {
		b, err := os.ReadFile(filepath.Join(dir, file))
		if err != nil {
			t.Fatal(err)
		}
		*into = b
	}
	return p
}

// Files of the packages of a program, by path.
func (p *packagedProgram) binaries() map[string][]byte {
	return map[string][]byte{"usr/bin/" + p.name: p.program}
}

func (p *packagedProgram) debugFiles() map[string][]byte {
	return map[string][]byte{"usr/lib/debug/usr/bin/app.debug": p.debug}
}

func (p *packagedProgram) sources() map[string][]byte {
	_, deep, _ := strings.Cut(p.deep, p.name+"/")
	return map[string][]byte{p.long[1:]: fmt.Appendf(nil, longText, "../"+deep), p.deep[1:]: fmt.Appendf(nil, deepText, p.name)}
}

// deb makes a package of Debian.
func (p *packagedProgram) deb(t *testing.T, suffix string, files map[string][]byte) {
	t.Helper()
	files["DEBIAN/control"] = []byte("Package: " + p.name + suffix + "\nVersion: 1.0\nArchitecture: amd64\nMaintainer: nobody <nobody@example.org>\nDescription: a program\n")
	p.tool(t, p.layout(t, files), "dpkg-deb", "--root-owner-group", "-b", ".", filepath.Join(p.out, p.name+suffix+"_1.0_amd64.deb"))
}

// rpm makes a package of Fedora, without what rpmbuild would do to the files.
func (p *packagedProgram) rpm(t *testing.T, suffix string, files map[string][]byte) {
	t.Helper()
	dir := p.layout(t, files)
	spec := "%global debug_package %{nil}\n%global __os_install_post %{nil}\n%global _build_id_links none\n" +
		"Name: " + p.name + suffix + "\nVersion: 1.0\nRelease: 1\nSummary: a program\nLicense: none\nAutoReqProv: no\n" +
		"%description\nA program.\n%install\nmkdir -p %{buildroot}\ncp -a " + dir + "/usr %{buildroot}/\n%files\n/usr\n"
	top := p.layout(t, map[string][]byte{"app.spec": []byte(spec)})
	p.tool(t, top, "rpmbuild", "-bb", "--define", "_topdir "+top, "--define", "_rpmdir "+p.out, "app.spec")
}

// TestSourcesOfPackages pushes programs in a deb, an rpm and a tar, whose sources are in packages
// beside them or in the same one.
func TestSourcesOfPackages(t *testing.T) {
	t.Parallel()
	tool := need(t, "debuginfod-find")
	c, out := newCluster(t, 1, nil), t.TempDir()
	deb, rpm, tar := compilePackaged(t, "hello-deb", out), compilePackaged(t, "hello-rpm", out), compilePackaged(t, "hello-tar", out)
	deb.deb(t, "", deb.binaries())
	deb.deb(t, "-dbgsym", deb.debugFiles())
	deb.deb(t, "-dbgsrc", deb.sources())
	rpm.rpm(t, "", rpm.binaries())
	rpm.rpm(t, "-debuginfo", rpm.debugFiles())
	rpm.rpm(t, "-debugsource", rpm.sources())
	all := tar.binaries()
	for _, files := range []map[string][]byte{tar.debugFiles(), tar.sources()} {
		maps.Copy(all, files)
	}
	tar.tool(t, tar.layout(t, all), "bsdtar", "-cJf", filepath.Join(out, "hello-tar-1.0.pkg.tar.xz"), "usr")
	code, r := push(t, c.nodes[0].url(), "hello", "--sources", out)
	if code != 0 || r.Verdict != catalog.Good || r.Sources == nil || r.Sources.Files != 6 {
		t.Fatalf("push --sources = exit %d, %+v, %+v, want good with 6 source files", code, r, r.Sources)
	}
	for _, p := range []*packagedProgram{deb, rpm, tar} {
		for _, f := range r.Files {
			if strings.HasSuffix(f.Path, "/usr/bin/"+p.name) {
				p.id = f.IDs[0].BuildID
			}
		}
		t.Run(p.name, func(t *testing.T) { p.find(t, tool, c.nodes[0]) })
	}
}

// find gets everything of a program with the client of debuginfod.
func (p *packagedProgram) find(t *testing.T, tool string, n *node) {
	sources := p.sources()
	for _, want := range []struct {
		args    []string
		content []byte
		archive string // part of its name
	}{
		{[]string{"executable", p.id}, p.program, p.name}, {[]string{"debuginfo", p.id}, p.debug, p.name},
		{[]string{"source", p.id, p.long}, sources[p.long[1:]], p.name}, {[]string{"source", p.id, p.deep}, sources[p.deep[1:]], ""},
	} {
		r := command(t, "env", append([]string{"DEBUGINFOD_CACHE_PATH=" + t.TempDir(), "DEBUGINFOD_URLS=" + n.url(), tool}, want.args...)...)
		path := "/buildid/" + p.id + "/" + want.args[0] + strings.Join(want.args[2:], "")
		if want.archive == "" && strings.Contains(r.stderr, "Invalid argument") {
			// The client takes such long paths from elfutils 0.192 on; it sends them like this.
			curl(t, n.url()+path).want(t, path, http.StatusOK, want.content)
			continue
		}
		if got, err := os.ReadFile(strings.TrimSpace(r.stdout)); r.code != 0 || err != nil || !bytes.Equal(got, want.content) {
			t.Errorf("debuginfod-find %.100s = exit %d, %d bytes, %v, want %d: %s", want.args, r.code, len(got), err, len(want.content), r.stderr)
		}
		if from := curl(t, n.url()+path).header.Get("X-DEBUGINFOD-ARCHIVE"); !strings.Contains(from, want.archive) {
			t.Errorf("%.100s: X-DEBUGINFOD-ARCHIVE %q, want a package of %s", path, from, p.name)
		}
	}
}
