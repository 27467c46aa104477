package pool_test

import (
	"bytes"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"symkeep/internal/files/container"
	"symkeep/internal/files/pool"
	"symkeep/internal/files/pool/pooltest"
)

var built = time.Date(2024, 5, 6, 7, 8, 9, 0, time.UTC)

func read(t testing.TB, name string, content []byte) (pool.Package, error) {
	t.Helper()
	local := filepath.Join(t.TempDir(), name)
	if err := os.WriteFile(local, content, 0o600); err != nil {
		t.Fatal(err)
	}
	return pool.Read(t.Context(), local)
}

func TestDeb(t *testing.T) {
	for fields, want := range map[string]pool.Package{
		"Package: till\nVersion: 1:1.2~nightly1":                     {Source: "till", Version: "1:1.2~nightly1", FileName: "till_1.2~nightly1_arm64.deb"},
		"Package: libtill1\nSource: till\nVersion: 1.0-1":            {Source: "till", Version: "1.0-1", FileName: "libtill1_1.0-1_arm64.deb"},
		"Package: libtill1\nsource: till (1.0-1)\nVersion: 7.0-1+b2": {Source: "till", Version: "1.0-1", FileName: "libtill1_7.0-1+b2_arm64.deb"},
		"Package: till-dbgsym\nVersion: v1":                          {Source: "till", Version: "v1", FileName: "till-dbgsym_v1_arm64.deb"},
	} {
		got, err := read(t, "a.deb", pooltest.Deb(t, fields+"\nArchitecture: arm64", built, nil))
		want.Arch, want.Built, want.Fingerprint = "arm64", built, got.Fingerprint
		if err != nil || got != want {
			t.Errorf("Read(%q) = %+v, %v, want %+v", fields, got, err, want)
		}
	}
	for _, fields := range []string{"Package: till", "Package: ../till\nVersion: 1\nArchitecture: all"} {
		if got, err := read(t, "a.deb", pooltest.Deb(t, fields, built, nil)); !container.Faulty(err) {
			t.Errorf("Read(%q) = %+v, %v, want an error about the content", fields, got, err)
		}
	}
}

func TestDebFingerprint(t *testing.T) {
	build := func(content string) []byte {
		return pooltest.Deb(t, "Package: till\nVersion: 1\nArchitecture: all", time.Unix(0, 0), map[string][]byte{"a": []byte(content)})
	}
	deb := build("first")
	signed := slices.Concat(deb, []byte("_gpgorigin      0           0     0     100644  2         `\nsg"))
	first, _ := read(t, "a.deb", deb)
	if got, err := read(t, "b.deb", signed); err != nil || got != first || !got.Built.IsZero() {
		t.Errorf("Read of the signed package = %+v, %v, want %+v without a date", got, err, first)
	}
	if got, err := read(t, "a.deb", build("other")); err != nil || got.Fingerprint == first.Fingerprint {
		t.Errorf("Read of another build = %+v, %v, want another fingerprint", got, err)
	}
	for size := 0; size < len(deb)-1; size += 37 {
		if _, err := read(t, "a.deb", deb[:size]); !container.Faulty(err) {
			t.Errorf("Read of %d of %d bytes = %v, want an error about the content", size, len(deb), err)
		}
	}
}

func TestRPM(t *testing.T) {
	libs, debuginfo := pooltest.RPMs(t, "shop-till", built, []byte("a"), []byte("b"))
	for name, content := range map[string][]byte{"shop-till-libs-7-3.x86_64.rpm": libs, "shop-till-debuginfo-1.0~rc1-3.x86_64.rpm": debuginfo} {
		got, err := read(t, "a.rpm", content)
		want := pool.Package{Source: "shop-till", Version: "1.0~rc1-3", Arch: "x86_64", Built: built, FileName: name, Fingerprint: got.Fingerprint}
		if err != nil || got != want {
			t.Errorf("Read = %+v, %v, want %+v", got, err, want)
		}
		signed := bytes.Clone(content)
		signed[1000] = 1 // in the space that rpmbuild reserves for signatures
		if got, err := read(t, "a.rpm", signed); err != nil || got != want {
			t.Errorf("Read with another signature header = %+v, %v, want %+v", got, err, want)
		}
		if _, err := read(t, "a.rpm", content[:200]); !container.Faulty(err) {
			t.Errorf("Read of a truncated rpm = %v, want an error about the content", err)
		}
	}
}

func TestKindOf(t *testing.T) {
	dir := t.TempDir()
	if err := os.WriteFile(filepath.Join(dir, "native_1.dsc"), nil, 0o600); err != nil {
		t.Fatal(err)
	}
	for want, names := range map[pool.Kind][]string{
		pool.Binary:  {"a_1_all.deb", "a.ddeb", "A.RPM"},
		pool.Source:  {"a-1-1.src.rpm", "a_1.orig.tar.xz", "a_1.orig-docs.tar.gz", "a_1-1.debian.tar.xz", "native_1.tar.xz"},
		pool.Partial: {".a_1_all.deb.Xy12Ab", "a.rpm.part"},
		pool.Other:   {"symbols_1.tar.xz", "a.debug", "._a.deb", "a.deb.pdb"},
	} {
		for _, name := range names {
			if got := pool.KindOf(filepath.Join(dir, name)); got != want {
				t.Errorf("KindOf(%s) = %d, want %d", name, got, want)
			}
		}
	}
}

func FuzzRead(f *testing.F) {
	f.Add([]byte("!<arch>\ncontrol.tar     0           0     0     100644  0         `\ndata.tar        0           0     0     100644  0         `\n"))
	f.Add(slices.Concat([]byte("\xed\xab\xee\xdb"), make([]byte, 92), bytes.Repeat([]byte("\x8e\xad\xe8\x01\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00"), 2)))
	f.Fuzz(func(t *testing.T, content []byte) {
		for _, name := range []string{"a.deb", "a.rpm"} {
			if p, err := read(t, name, content); !container.Faulty(err) && (err != nil || p.Source == "") {
				t.Errorf("Read(%s) = %+v, %v, want a package or an error about the content", name, p, err)
			}
		}
	})
}
