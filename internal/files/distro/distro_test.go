package distro_test

import (
	"crypto/md5"
	"crypto/sha1"
	"crypto/sha256"
	"encoding/base64"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/klauspost/compress/zstd"

	"symkeep/internal/files/distro"
)

// In these databases, each package has one file, whose content is the package's name.

func database(t testing.TB, files map[string]string) distro.Database {
	t.Helper()
	db, dir := distro.Database{}, t.TempDir()
	for path, text := range files {
		if !distro.IsDatabase(path) {
			t.Errorf("IsDatabase(%q) = false", path)
		}
		db[path] = filepath.Join(dir, fmt.Sprint(len(db)))
		if err := os.WriteFile(db[path], []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	return db
}

func wantSystem(t *testing.T, db distro.Database, system, own []string) {
	t.Helper()
	files, err := distro.Read(db, true)
	if err != nil {
		t.Fatal(err)
	}
	for _, name := range slices.Concat(system, own) {
		got, err := files.OriginOf("opt/a", strings.NewReader(name))
		if want := slices.Contains(system, name); err != nil || (got.Package == name) != want {
			t.Errorf("origin of %s = %+v, %v; want a system file: %v", name, got, err, want)
		}
	}
}

func md5sums(name string) string { return fmt.Sprintf("%x  usr/lib/%s\n", md5.Sum([]byte(name)), name) }

const dpkgStatus = `Package: apt
Maintainer: APT Development Team <deity@lists.debian.org>
Version: 2.6.1
Depends: gpgv | acme-gpgv-provider, liblzma5 (>= 5.1), libssl3:any, mail-transport-agent
Description: commandline package manager
 Package: not a field

Package: liblzma5
Maintainer: Maintainer <someone@mail.example>
Architecture: amd64
Source: xz-utils
Version: 5.4.1-1+deb12u1

Package: xz-utils
Maintainer: Maintainer <someone@mail.example>
Version: 5.4.1-1+deb12u1

Package: sysvinit-utils
Maintainer: Debian sysvinit maintainers <debian-init-diversity@chiark.greenend.org.uk>
Version: 3.06-4+b1

Package: zlib1g
Maintainer: Ubuntu Developers <ubuntu-devel-discuss@lists.ubuntu.com>
Version: 1:1.3.dfsg-3.1ubuntu2.1

Package: libssl3
Maintainer: Debian OpenSSL Team <pkg-openssl-devel@alioth-lists.debian.net>
Version: 3.0.15-1+acme1

Package: acme-app
Maintainer: Acme <build@notdebian.org>
Version: 1.0-1
Essential: yes
Provides: mail-transport-agent
Depends: acme-lib, apt

Package: acme-lib
Maintainer: Debian <admin@build.example>
Version: 1.0
`

func TestDpkg(t *testing.T) {
	system, own := []string{"apt", "xz-utils", "sysvinit-utils", "zlib1g"}, []string{"libssl3", "acme-app", "acme-lib"}
	files := map[string]string{"var/lib/dpkg/status": dpkgStatus, "var/lib/dpkg/info/liblzma5:amd64.md5sums": md5sums("liblzma5")}
	for _, name := range slices.Concat(system, own) {
		files["var/lib/dpkg/info/"+name+".md5sums"] = md5sums(name)
	}
	wantSystem(t, database(t, files), append(system, "liblzma5"), append(own, "apt, but overwritten"))
}

// The layout is that of PACKAGE_METADATA.md in GoogleContainerTools/distroless.
func TestDistroless(t *testing.T) {
	wantSystem(t, database(t, map[string]string{
		"var/lib/dpkg/status.d/libc6":         "Package: libc6\nVersion: 2.36-9\nMaintainer: GNU Libc Maintainers <debian-glibc@lists.debian.org>\n",
		"var/lib/dpkg/status.d/libc6.md5sums": md5sums("libc6"),
		"var/lib/dpkg/status.d/acme":          "Package: acme\nVersion: 1\nMaintainer: Acme <build@acme.example>\n",
		"var/lib/dpkg/status.d/acme.md5sums":  md5sums("acme"),
	}), []string{"libc6"}, []string{"acme"})
}

// The fields are those of apk-v2(5) in apk-tools.
func apkEntry(name, fields string) string {
	sum := sha1.Sum([]byte(name))
	return fmt.Sprintf("P:%s\nV:1.0-r0\n%s\nF:lib\nR:%s\nZ:Q1%s\n\n", name, fields, name, base64.StdEncoding.EncodeToString(sum[:]))
}

func TestApk(t *testing.T) {
	const official, private = "m:Maintainer <someone@alpinelinux.org>\n", "m:Maintainer <someone@mail.example>\n"
	installed := apkEntry("apk-tools", official+"D:musl>=1.2 so:libz.so.1 so:libssl.so.3 !acme") +
		apkEntry("musl", private+"o:musl") + apkEntry("musl-utils", private+"o:musl") +
		apkEntry("zlib", private+"p:so:libz.so.1=1.3.1") +
		apkEntry("libssl3", official+"p:so:libssl.so.3=3") +
		apkEntry("acme", "m:Acme <build@acme.example>\nD:musl")
	db := database(t, map[string]string{"lib/apk/db/installed": installed, "etc/apk/world": "apk-tools\nacme\nlibssl3><Q1abc=\n"})
	wantSystem(t, db, []string{"apk-tools", "musl", "musl-utils", "zlib"}, []string{"libssl3", "acme"})
}

func TestCorruptDatabasesMarkNothing(t *testing.T) {
	const garbage = "SQLite format 3\x00 and nothing else"
	db := database(t, map[string]string{"var/lib/rpm/rpmdb.sqlite": garbage, "var/lib/rpm/Packages": "", "var/lib/dpkg/status": garbage})
	wantSystem(t, db, nil, []string{"apt"})
}

func TestWolfi(t *testing.T) {
	installed := apkEntry("ld-linux", "m:wolfi") + apkEntry("acme", "m:unknown") +
		apkEntry("shop", "m:wolfi\no:shop") + apkEntry("shop-libs", "m:wolfi\no:shop") + apkEntry("fresh", "m:wolfi")
	db := database(t, map[string]string{"usr/lib/apk/db/installed": installed, "etc/apk/world": "shop@local=1.0-r0\nfresh@edge\n"})
	wantSystem(t, db, []string{"ld-linux", "fresh"}, []string{"acme", "shop", "shop-libs"})
}

// TestPrivateMaintainers has packages that no official one needs.
func TestPrivateMaintainers(t *testing.T) {
	const private, team = "m:Maintainer <someone@mail.example>\n", "m:Acme <build@acme.example>\n"
	installed := apkEntry("brotli-libs", private+"o:brotli") + apkEntry("acme", team+"o:acme") + apkEntry("libcurl", team+"o:curl")
	wantSystem(t, database(t, map[string]string{"lib/apk/db/installed": installed}), []string{"brotli-libs"}, []string{"acme", "libcurl"})

	files := map[string]string{}
	for name, fields := range map[string]string{
		"libc-ares2": "Source: c-ares\nVersion: 1.18.1-3", "librare": "Source: rare (1-1)\nVersion: 1-1+b2",
		"libzip4": "Source: libzip\nVersion: 1.7-1acme1", "poco": "Version: 1.0", "libacme": "Version: 1.0-1",
	} {
		files["var/lib/dpkg/status"] += fmt.Sprintf("Package: %s\nMaintainer: <%[1]s@mail.example>\n%s\n\n", name, fields)
		files["var/lib/dpkg/info/"+name+".md5sums"] = md5sums(name)
	}
	wantSystem(t, database(t, files), []string{"libc-ares2", "librare"}, []string{"libzip4", "poco", "libacme"})
}

var chiselManifest = fmt.Sprintf(`{"jsonwall":"1.0","schema":"1.0","count":4}
{"kind":"package","name":"acme","version":"1","sha256":"%x","arch":"amd64"}
{"kind":"path","path":"/usr/lib/","mode":"0755","slices":["libc6_libs"]}
{"kind":"path","path":"/usr/lib/libc.so.6","mode":"0755","slices":["libc6_libs"],"sha256":"%x","size":5}
`, sha256.Sum256([]byte("acme")), sha256.Sum256([]byte("libc6")))

func compressed(text string) string { return string(zstd.EncodeTo(nil, []byte(text))) }

func TestChisel(t *testing.T) {
	wantSystem(t, database(t, map[string]string{"var/lib/chisel/manifest.wall": compressed(chiselManifest)}), []string{"libc6"}, []string{"acme"})
}

func TestGuesses(t *testing.T) {
	isGuessed := func(files map[string]string, path, content string) bool {
		system, err := distro.Read(database(t, files), true)
		if err != nil {
			t.Fatal(err)
		}
		origin, _ := system.OriginOf(path, strings.NewReader(content))
		return origin.Guessed
	}
	for path, want := range map[string]bool{
		"usr/lib/x86_64-linux-gnu/libc.so.6": true, "lib/arm-linux-gnueabihf/libz.so.1.3": true, "lib64/ld-linux-x86-64.so.2": true,
		"usr/lib/libstdc++.so.6.0.32": true, "lib/libc-2.31.so": true, "usr/lib/gconv/UTF-16.so": true, "usr/lib64/libpcre2-8.so.0": true,
		"usr/lib/x86_64-linux-gnu/libacme.so": false, "usr/lib/libc-acme.so": false, "usr/local/lib/libz.so": false, "usr/bin/acme": false,
		"usr/lib/acme/libz.so": false, "opt/acme/lib/libz.so": false, "usr/lib/ossl-modules/acme.so": false,
	} {
		if got := isGuessed(nil, path, ""); got != want {
			t.Errorf("%s is guessed: %v, want %v", path, got, want)
		}
	}
	const libz = "usr/lib/libz.so.1"
	files := map[string]string{"var/lib/dpkg/status": dpkgStatus, "var/lib/dpkg/info/acme-lib.md5sums": md5sums("acme-lib")}
	if !isGuessed(files, libz, "z") || isGuessed(files, libz, "acme-lib") {
		t.Error("without checksums of the system, want a guess for a library unless the team's package has it")
	}
	files["var/lib/dpkg/info/zlib1g.md5sums"] = md5sums("zlib1g")
	if isGuessed(files, libz, "z") {
		t.Error("a library that was replaced is guessed to be a system file")
	}
}

func FuzzTextDatabases(f *testing.F) {
	f.Add(dpkgStatus, md5sums("apt"))
	f.Add(apkEntry("musl", "m:<a@alpinelinux.org>\nD:musl"), "musl")
	f.Add(chiselManifest, "")
	f.Fuzz(func(t *testing.T, packages, other string) {
		db := database(t, map[string]string{
			"var/lib/dpkg/status": packages, "lib/apk/db/installed": packages, "var/lib/dpkg/info/apt.md5sums": other, "etc/apk/world": other,
			"var/lib/chisel/manifest.wall": compressed(packages),
		})
		if _, err := distro.Read(db, false); err != nil {
			t.Errorf("Read = %v, want corrupt parts left out", err)
		}
	})
}
