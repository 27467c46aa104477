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
func IsDatabase(path string) bool {
	return isDpkgFile(path) || isApkFile(path) || isRPMFile(path) || path == chiselManifest
}

var packageCache = lazyre.New(`^var/cache/(?:apt|apk|dnf|libdnf5|tdnf|yum|zypp)/`)

// IsPackageCache reports whether a path in an image is where a package manager leaves its downloads. No program runs from there.
func IsPackageCache(path string) bool { return packageCache().MatchString(path) }

// Files identifies the files of a distribution.
type Files struct {
	packages map[checksum]string // names
	others   map[checksum]bool   // of the files in all other packages
	hashes   map[crypto.Hash]bool
}

type checksum struct {
	hash crypto.Hash
	sum  string // not encoded
}

// Read returns the distribution's files according to a database. It leaves out the parts of the database that are corrupt, so an error
// is one of this machine. The library that reads rpm databases can panic or hang on a crafted file, so servers pass false for withRPM.
func Read(db Database, withRPM bool) (*Files, error) {
	f := &Files{packages: map[checksum]string{}, others: map[checksum]bool{}, hashes: map[crypto.Hash]bool{}}
	if err := f.addDpkg(db); err != nil {
		return nil, err
	}
	if err := f.addChisel(db); err != nil {
		return nil, err
	}
	if withRPM {
		f.addRPM(db)
	}
	return f, f.addApk(db)
}

// add records a file of a distribution's package, or of another package if pkg is "".
func (f *Files) add(pkg string, h crypto.Hash, sum []byte) {
	if len(sum) != h.Size() {
		return
	}
	f.hashes[h] = true
	if pkg == "" {
		f.others[checksum{h, string(sum)}] = true
	} else {
		f.packages[checksum{h, string(sum)}] = pkg
	}
}

// An Origin says where a file comes from. The zero value means that it is the team's own.
type Origin struct {
	Package string // of the distribution
	Guessed bool   // the image has no checksums of system files, and this one has the path of a well-known library
}

// OriginOf identifies a file by its content, so it also finds files that were moved or copied. The path in the image matters only for
// a guess.
func (f *Files) OriginOf(path string, content io.Reader) (Origin, error) {
	sums, err := f.checksums(content)
	if err != nil {
		return Origin{}, err
	}
	for _, sum := range sums {
		if pkg := f.packages[sum]; pkg != "" {
			return Origin{Package: pkg}, nil
		}
	}
	isInOtherPackage := slices.ContainsFunc(sums, func(sum checksum) bool { return f.others[sum] })
	return Origin{Guessed: len(f.packages) == 0 && !isInOtherPackage && isKnownLibrary(path)}, nil
}

// checksums hashes a file with each algorithm that the database uses.
func (f *Files) checksums(content io.Reader) (sums []checksum, err error) {
	if len(f.hashes) == 0 {
		return nil, nil
	}
	states := map[crypto.Hash]hash.Hash{}
	var writers []io.Writer
	for h := range f.hashes {
		states[h] = h.New()
		writers = append(writers, states[h])
	}
	if _, err := io.Copy(io.MultiWriter(writers...), content); err != nil {
		return nil, err
	}
	for _, h := range slices.Sorted(maps.Keys(states)) {
		sums = append(sums, checksum{h, string(states[h].Sum(nil))})
	}
	return sums, nil
}

// A pkg is an installed package of dpkg or apk.
type pkg struct {
	name       string
	maintainer string
	source     string   // the name and version of what it was built from
	needs      []string // names that other packages provide
	provides   []string // with its own name

	official  bool // its maintainer is the distribution
	wellKnown bool // its source is a well-known project
	local     bool // it was built or installed by the team, whoever is named as its maintainer
}

// ofDistribution returns the names of the distribution's packages. Many of them name their maintainer's private address. Such a package
// counts if it is well known, unless its maintainer also has an unknown package, as a team that builds its dependencies would.
func ofDistribution(all []*pkg) map[*pkg]string {
	possible := withRelatives(all, func(p *pkg) bool { return p.official || p.wellKnown })
	mayBeTeam := map[string]bool{}
	for _, p := range all {
		if possible[p] == "" {
			mayBeTeam[p.maintainer] = true
		}
	}
	return withRelatives(all, func(p *pkg) bool { return p.official || p.wellKnown && !mayBeTeam[p.maintainer] })
}

// withRelatives returns the names of the selected packages, of those that they need, and of those built from the same sources. A
// distribution's packages need only its own.
func withRelatives(all []*pkg, isSelected func(*pkg) bool) map[*pkg]string {
	providers, siblings := map[string][]*pkg{}, map[string][]*pkg{}
	for _, p := range all {
		siblings[p.source] = append(siblings[p.source], p)
		for _, name := range p.provides {
			providers[name] = append(providers[name], p)
		}
	}
	var found []*pkg
	names := map[*pkg]string{}
	add := func(p *pkg) {
		if _, seen := names[p]; !p.local && !seen {
			names[p] = p.name
			found = append(found, p)
		}
	}
	for _, p := range all {
		if isSelected(p) {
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
	return names
}

// isAddressAt reports whether a maintainer, such as "Name <name@lists.example.org>", has an address in one of some domains.
func isAddressAt(maintainer string, domains ...string) bool {
	_, host, _ := strings.Cut(strings.TrimSuffix(strings.TrimSpace(maintainer), ">"), "@")
	return slices.ContainsFunc(domains, func(domain string) bool { return strings.HasSuffix("."+strings.ToLower(host), "."+domain) })
}
