package distro

import (
	"crypto"
	"encoding/hex"
	"path"
	"slices"
	"strings"

	rpmdb "github.com/knqyf263/go-rpmdb/pkg"
	_ "modernc.org/sqlite" // for rpmdb
)

// A package belongs to a distribution if it names that as its vendor. rpmbuild sets no vendor by default, also when it rebuilds a
// distribution's source package.

var (
	rpmDirs  = []string{"var/lib/rpm", "usr/lib/sysimage/rpm", "usr/share/rpm"}
	rpmFiles = []string{"rpmdb.sqlite", "Packages.db", "Packages"}

	rpmVendors = []string{
		"AlmaLinux", "Amazon Linux", "Amazon.com", "CentOS", "Fedora Project", "Microsoft Corporation", "openSUSE", "Oracle America",
		"Red Hat, Inc.", "Rocky", "Rocky Enterprise Software Foundation", "SUSE LLC", "VMware, Inc.",
	}

	rpmHashes = map[rpmdb.DigestAlgorithm]crypto.Hash{
		0:                        crypto.MD5, // old packages don't name it
		rpmdb.PGPHASHALGO_MD5:    crypto.MD5,
		rpmdb.PGPHASHALGO_SHA1:   crypto.SHA1,
		rpmdb.PGPHASHALGO_SHA256: crypto.SHA256,
		rpmdb.PGPHASHALGO_SHA512: crypto.SHA512,
	}
)

func isRPMFile(name string) bool {
	return slices.Contains(rpmFiles, path.Base(name)) && slices.Contains(rpmDirs, path.Dir(name))
}

func (f *Files) addRPM(db Database) {
	for name, local := range db {
		if isRPMFile(name) {
			f.addRPMPackages(listRPMs(local))
		}
	}
}

// listRPMs returns the packages in a database, or nil if it is corrupt.
func listRPMs(local string) []*rpmdb.PackageInfo {
	db, err := rpmdb.Open(local)
	if err != nil {
		return nil
	}
	defer db.Close()
	packages, _ := db.ListPackages()
	return packages
}

func (f *Files) addRPMPackages(packages []*rpmdb.PackageInfo) {
	// Some of these companies also sell other software, so only the vendor of the C library is the distribution.
	libc := slices.IndexFunc(packages, func(p *rpmdb.PackageInfo) bool { return p.Name == "glibc" })
	if libc < 0 {
		return
	}
	vendor := vendorOf(packages[libc])
	if !slices.Contains(rpmVendors, vendor) {
		return
	}
	for _, p := range packages {
		hash, known := rpmHashes[p.DigestAlgorithm]
		isOfficial := vendorOf(p) == vendor || vendorOf(p) == "Fedora Project" // which builds EPEL
		if !known || !isOfficial {
			continue
		}
		for _, digits := range p.FileDigests {
			if sum, err := hex.DecodeString(digits); err == nil {
				f.add(p.Name, hash, sum)
			}
		}
	}
}

// vendorOf returns the vendor of a package, without the address that SUSE appends.
func vendorOf(p *rpmdb.PackageInfo) string {
	name, _, _ := strings.Cut(p.Vendor, " <")
	return name
}
