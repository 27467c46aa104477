// Package pooltest builds debs and rpms for tests, with dpkg-deb and rpmbuild.
package pooltest

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
	"time"

	"symkeep/internal/testenv/tooltest"
)

// Deb returns a package with some control fields, each on its own line, and with files by their paths.
func Deb(t testing.TB, fields string, built time.Time, files map[string][]byte) []byte {
	t.Helper()
	tooltest.Need(t, "dpkg-deb")
	dir := t.TempDir()
	write(t, dir, "tree/DEBIAN/control", []byte(fields+"\nMaintainer: a <a@example.org>\nDescription: a\n"))
	for name, content := range files {
		write(t, dir, "tree/"+name, content)
	}
	run(t, dir, built, "dpkg-deb", "-Zgzip", "--nocheck", "-b", "tree", "out.deb")
	return read(t, filepath.Join(dir, "out.deb"))
}

// RPMs builds a source package for x86_64 in the version 2:1.0~rc1-3, and returns its subpackages NAME-libs and NAME-debuginfo.
func RPMs(t testing.TB, name string, built time.Time, library, debug []byte) (libs, debuginfo []byte) {
	t.Helper()
	tooltest.Need(t, "rpmbuild")
	dir := t.TempDir()
	write(t, dir, "lib", library)
	write(t, dir, "debug", debug)
	write(t, dir, "a.spec", fmt.Appendf(nil, spec, name, dir))
	run(t, dir, built, "rpmbuild", "-bb", "--target", "x86_64", "--define", "_topdir "+dir, "--define", "_build_name_fmt %%{NAME}.rpm", "a.spec")
	return read(t, filepath.Join(dir, "RPMS", name+"-libs.rpm")), read(t, filepath.Join(dir, "RPMS", name+"-debuginfo.rpm"))
}

const spec = `%%global __os_install_post %%{nil}
%%global debug_package %%{nil}
%%global _build_id_links none
%%global use_source_date_epoch_as_buildtime 1
Name: %[1]s
Epoch: 2
Version: 1.0~rc1
Release: 3
Summary: a
License: MIT
%%description
%%package libs
Version: 7
Summary: a
AutoReqProv: no
%%description libs
%%package debuginfo
Summary: a
AutoReqProv: no
%%description debuginfo
%%install
install -D -m644 %[2]s/lib %%{buildroot}/usr/lib/lib%[1]s.so
install -D -m644 %[2]s/debug %%{buildroot}/usr/lib/debug/lib%[1]s.so.debug
%%files libs
/usr/lib/lib%[1]s.so
%%files debuginfo
/usr/lib/debug/lib%[1]s.so.debug
`

func run(t testing.TB, dir string, built time.Time, program string, args ...string) {
	t.Helper()
	cmd := exec.Command(program, args...)
	cmd.Dir, cmd.Env = dir, append(os.Environ(), fmt.Sprint("SOURCE_DATE_EPOCH=", built.Unix()))
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("%s: %v\n%s", program, err, out)
	}
}

func write(t testing.TB, dir, name string, content []byte) {
	t.Helper()
	local := filepath.Join(dir, filepath.FromSlash(name))
	if err := os.MkdirAll(filepath.Dir(local), 0o755); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(local, content, 0o600); err != nil {
		t.Fatal(err)
	}
}

func read(t testing.TB, local string) []byte {
	t.Helper()
	content, err := os.ReadFile(local)
	if err != nil {
		t.Fatal(err)
	}
	return content
}
