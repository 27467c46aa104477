package pool_test

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"symkeep/internal/files/container"
	"symkeep/internal/files/container/containertest"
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
		"Package: till\nVersion: 1:1.2~nightly1":                            {Source: "till", Version: "1:1.2~nightly1", FileName: "till_1.2~nightly1_arm64.deb"},
		"Package: libtill1\nSource: till\nVersion: 1.0-1":                   {Source: "till", Version: "1.0-1", FileName: "libtill1_1.0-1_arm64.deb"},
		"Package: libtill1\nsource: till (1.0-1)\nVersion: 7.0-1+b2":        {Source: "till", Version: "1.0-1", FileName: "libtill1_7.0-1+b2_arm64.deb"},
		"Package: till\nSource: https://example.org/till (git)\nVersion: 1": {Source: "till", Version: "1", FileName: "till_1_arm64.deb"},
		"Package: till-dbgsym\nVersion: v1":                                 {Source: "till", Version: "v1", FileName: "till-dbgsym_v1_arm64.deb"},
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

func TestHugeDescription(t *testing.T) {
	content := pooltest.Deb(t, "Package: till\nComment: a"+strings.Repeat("\n Version: 0", 20_000)+"\nVersion: 1\nArchitecture: all", built, nil)
	var got pool.Package
	var err error
	allocations := testing.AllocsPerRun(1, func() { got, err = read(t, "a.deb", content) })
	if err != nil || got.Version != "1" || allocations > 1000 {
		t.Errorf("Read = %+v, %v with %.0f allocations, want version 1 without copying the field for each line", got, err, allocations)
	}
}

func compressedTar(name, body string) string {
	return containertest.Gzip(containertest.Tar(containertest.Entry{Name: name, Body: body}))
}

func TestOtherFormats(t *testing.T) {
	const control, info = "Package: libtill1\nVersion: 1:1.0-r0\nArchitecture: arm\n", "# a = b\npkgname = libtill\npkgver = 1:1.0-r0\narch = arm\n"
	date := fmt.Sprintln(built.Unix())
	openWrt := compressedTar("./control", control+"Source: feeds/base/till\nSourceName: till\nSourceDateEpoch: "+date)
	for name, tt := range map[string]struct{ content, fileName string }{
		"yocto.ipk":    {string(pooltest.Deb(t, control+"OE: till\nSource: till_1.0.bb", built, nil)), "libtill1_1.0-r0_arm.ipk"},
		"openwrt.ipk":  {compressedTar("./control.tar.gz", openWrt), "libtill1_1.0-r0_arm.ipk"},
		"a.pkg.tar.gz": {compressedTar(".PKGINFO", info+"pkgbase = till\nbuilddate = "+date), "libtill-1.0-r0-arm.pkg.tar"},
		"a.apk":        {compressedTar(".PKGINFO", info+"origin = till\ndatahash = 12\nbuilddate = "+date), "libtill-1:1.0-r0.apk"},
	} {
		got, err := read(t, name, []byte(tt.content))
		want := pool.Package{Source: "till", Version: "1:1.0-r0", Arch: "arm", Built: built, FileName: tt.fileName, Fingerprint: got.Fingerprint}
		if err != nil || got != want {
			t.Errorf("Read(%s) = %+v, %v, want %+v", name, got, err, want)
		}
		for _, bad := range []string{tt.content[:40], compressedTar("other", "text"), "ADBd"} {
			if _, err := read(t, name, []byte(bad)); !container.Faulty(err) {
				t.Errorf("Read(%s) of %.20q = %v, want an error about the content", name, bad, err)
			}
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
	for name, content := range map[string]string{"native_1.dsc": "", "alpine.apk": "\x1f\x8b", "android.apk": "PK"} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(content), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	for want, names := range map[pool.Kind][]string{
		pool.Binary:  {"a_1_all.deb", "a.ddeb", "A.RPM", "a.ipk", "a-1-1-any.pkg.tar.zst", "alpine.apk"},
		pool.Source:  {"a-1-1.src.rpm", "a_1.orig.tar.xz", "a_1.orig-docs.tar.gz", "a_1-1.debian.tar.xz", "native_1.tar.xz"},
		pool.Partial: {".a_1_all.deb.Xy12Ab", "a.rpm.part", "a.pkg.tar.zst.part", ".a.ipk.Xy12Ab"},
		pool.Other:   {"symbols_1.tar.xz", "a.debug", "._a.deb", "a.deb.pdb", "android.apk", "a.pkg.tar.zst.sig"},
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
	f.Add([]byte(containertest.Tar(containertest.Entry{Name: ".PKGINFO", Body: "pkgname = a\npkgver = 1\narch = any\n"})))
	f.Fuzz(func(t *testing.T, content []byte) {
		for _, name := range []string{"a.deb", "a.rpm", "a.ipk", "a.apk", "a.pkg.tar"} {
			if p, err := read(t, name, content); !container.Faulty(err) && (err != nil || p.Source == "") {
				t.Errorf("Read(%s) = %+v, %v, want a package or an error about the content", name, p, err)
			}
		}
	})
}
