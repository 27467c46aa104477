package distro_test

import (
	"crypto/md5"
	"crypto/sha1"
	"encoding/base64"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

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
		got, err := files.PackageOf(strings.NewReader(name))
		if want := slices.Contains(system, name); err != nil || (got == name) != want {
			t.Errorf("package of %s = %q, %v; want a system file: %v", name, got, err, want)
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

func TestMayBeSystemLibrary(t *testing.T) {
	for path, want := range map[string]bool{
		"usr/lib/x86_64-linux-gnu/libc.so.6": true, "lib/arm-linux-gnueabihf/libz.so.1.3": true, "lib64/ld-linux-x86-64.so.2": true,
		"usr/lib/libacme.so": false, "usr/lib64/libacme.so.1": false, "usr/local/lib/libacme.so": false,
		"usr/lib/x86_64-linux-gnu/acme/plugin.so": false, "opt/acme/lib/x86_64-linux-gnu/libacme.so": false, "usr/bin/acme": false,
	} {
		if got := distro.MayBeSystemLibrary(path); got != want {
			t.Errorf("MayBeSystemLibrary(%q) = %v, want %v", path, got, want)
		}
	}
}

func FuzzTextDatabases(f *testing.F) {
	f.Add(dpkgStatus, md5sums("apt"))
	f.Add(apkEntry("musl", "m:<a@alpinelinux.org>\nD:musl"), "musl")
	f.Fuzz(func(t *testing.T, packages, other string) {
		db := database(t, map[string]string{
			"var/lib/dpkg/status": packages, "lib/apk/db/installed": packages, "var/lib/dpkg/info/apt.md5sums": other, "etc/apk/world": other,
		})
		if _, err := distro.Read(db, false); err != nil {
			t.Errorf("Read = %v, want corrupt parts left out", err)
		}
	})
}
