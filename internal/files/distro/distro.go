// Package distro finds out which files of a container image belong to its Linux distribution.
//
// It reads the image's package database. A team installs its own packages there too, and no database records where a package came
// from. So a package counts only on positive evidence, which each format's file describes, and a file counts only if it still has the
// checksum that the database records. Whatever is uncertain is the team's own, because a needless gap is better than a missed one.
package distro

import (
	"crypto"
	_ "crypto/md5" // for crypto.MD5 and the others
	_ "crypto/sha1"
	_ "crypto/sha256"
	_ "crypto/sha512"
	"hash"
	"io"
	"maps"
	"slices"
	"strings"

	"symkeep/internal/sys/lazyre"
)

// A Database has the files of an image for which IsDatabase is true. It maps their paths in the image to copies on this machine.
type Database map[string]string

// IsDatabase reports whether a path in an image is part of a package database.
func IsDatabase(path string) bool { return isDpkgFile(path) || isApkFile(path) || isRPMFile(path) }

var packageCache = lazyre.New(`^var/cache/(?:apt|apk|dnf|libdnf5|tdnf|yum|zypp)/`)

// IsPackageCache reports whether a path in an image is where a package manager leaves its downloads. No program runs from there.
func IsPackageCache(path string) bool { return packageCache().MatchString(path) }

// Files identifies the files of a distribution.
type Files struct {
	packages map[checksum]string // names
	hashes   map[crypto.Hash]bool
}

type checksum struct {
	hash crypto.Hash
	sum  string // not encoded
}

// Read returns the distribution's files according to a database. It leaves out the parts of the database that are corrupt, so an error
// is one of this machine. The library that reads rpm databases can panic or hang on a crafted file, so servers pass false for withRPM.
func Read(db Database, withRPM bool) (*Files, error) {
	f := &Files{packages: map[checksum]string{}, hashes: map[crypto.Hash]bool{}}
	if err := f.addDpkg(db); err != nil {
		return nil, err
	}
	if withRPM {
		f.addRPM(db)
	}
	return f, f.addApk(db)
}

func (f *Files) add(pkg string, h crypto.Hash, sum []byte) {
	if len(sum) == h.Size() {
		f.packages[checksum{h, string(sum)}] = pkg
		f.hashes[h] = true
	}
}

// PackageOf returns the name of the distribution's package that has a file with this content, or "". The path doesn't matter, so this
// also finds files that were moved or copied.
func (f *Files) PackageOf(content io.Reader) (string, error) {
	if len(f.hashes) == 0 {
		return "", nil
	}
	sums := map[crypto.Hash]hash.Hash{}
	var writers []io.Writer
	for h := range f.hashes {
		sums[h] = h.New()
		writers = append(writers, sums[h])
	}
	if _, err := io.Copy(io.MultiWriter(writers...), content); err != nil {
		return "", err
	}
	for _, h := range slices.Sorted(maps.Keys(sums)) {
		if pkg := f.packages[checksum{h, string(sums[h].Sum(nil))}]; pkg != "" {
			return pkg, nil
		}
	}
	return "", nil
}

var systemLibrary = lazyre.New(`^(?:(?:usr/)?lib/\w+-linux-(?:gnu|musl)\w*/[^/]+\.so[.\d]*|(?:usr/)?lib(?:64)?/ld-(?:linux|musl)[^/]*)$`)

// MayBeSystemLibrary reports whether a path is that of the dynamic loader, or of a library in one of Debian's directories for an
// architecture. It is the only evidence in an image without a package database.
func MayBeSystemLibrary(path string) bool { return systemLibrary().MatchString(path) }

// A pkg is an installed package of dpkg or apk.
type pkg struct {
	name     string
	source   string   // the name and version of what it was built from
	needs    []string // names that other packages provide
	provides []string // with its own name

	official bool // its maintainer is the distribution
	local    bool // it was built or installed by the team, whoever is named as its maintainer
}

// ofDistribution returns the official packages, those that they need, and those built from the same sources. A distribution's packages
// need only its own, and many of those name their maintainer's private address.
func ofDistribution(all []*pkg) []*pkg {
	providers, siblings := map[string][]*pkg{}, map[string][]*pkg{}
	for _, p := range all {
		siblings[p.source] = append(siblings[p.source], p)
		for _, name := range p.provides {
			providers[name] = append(providers[name], p)
		}
	}
	var found []*pkg
	seen := map[*pkg]bool{}
	add := func(p *pkg) {
		if !p.local && !seen[p] {
			seen[p] = true
			found = append(found, p)
		}
	}
	for _, p := range all {
		if p.official {
			add(p)
		}
	}
	for i := 0; i < len(found); i++ {
		for _, sibling := range siblings[found[i].source] {
			add(sibling)
		}
		delete(siblings, found[i].source)
		for _, name := range found[i].needs {
			if only := providers[name]; len(only) == 1 {
				add(only[0])
			}
		}
	}
	return found
}

// isAddressAt reports whether a maintainer, such as "Name <name@lists.example.org>", has an address in one of some domains.
func isAddressAt(maintainer string, domains ...string) bool {
	_, host, _ := strings.Cut(strings.TrimSuffix(strings.TrimSpace(maintainer), ">"), "@")
	return slices.ContainsFunc(domains, func(domain string) bool { return strings.HasSuffix("."+strings.ToLower(host), "."+domain) })
}
