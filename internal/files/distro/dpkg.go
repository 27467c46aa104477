package distro

import (
	"cmp"
	"crypto"
	"encoding/hex"
	"maps"
	"slices"
	"strings"

	"symkeep/internal/sys/lazyre"
)

// A package is official if its maintainer has an address at Debian or Ubuntu, or if Debian's archive has rebuilt it (a binNMU). It is
// local if its revision has a word that they don't use, as `dch --local` adds to a rebuilt package.
//
// Sources: deb-control(5), deb-md5sums(5), deb-version(7), and PACKAGE_METADATA.md of GoogleContainerTools/distroless.

const (
	dpkgStatus     = "var/lib/dpkg/status"
	dpkgInfo       = "var/lib/dpkg/info/"
	distrolessInfo = "var/lib/dpkg/status.d/" // has a status file and a list of checksums for each package
	dpkgSums       = ".md5sums"

	sysvinitTeam = "<debian-init-diversity@chiark.greenend.org.uk>" // the only team of Debian's base system with a list elsewhere
)

var (
	dpkgDomains      = []string{"debian.org", "debian.net", "ubuntu.com"}
	archiveRebuild   = lazyre.New(`\+b\d+$`)
	officialRevision = lazyre.New(`^(?:[^a-zA-Z]|[a-z](?:\d|$)|deb\d+u|bpo|nmu|exp|cross|ubuntu|build|esm|fips|fakesync|really|dfsg|ds)*$`)
)

func isDpkgFile(path string) bool {
	isSums := strings.HasPrefix(path, dpkgInfo) && strings.HasSuffix(path, dpkgSums)
	return isSums || isDpkgStatus(path) || strings.HasPrefix(path, distrolessInfo)
}

func isDpkgStatus(path string) bool {
	return path == dpkgStatus || strings.HasPrefix(path, distrolessInfo) && !strings.HasSuffix(path, dpkgSums)
}

func (f *Files) addDpkg(db Database) error {
	var all []*pkg
	sums := map[*pkg][]string{} // possible paths
	for _, path := range slices.Sorted(maps.Keys(db)) {
		if !isDpkgStatus(path) {
			continue
		}
		text, err := db.readText(path)
		if err != nil {
			return err
		}
		for r := range records(text) {
			p := dpkgPackage(r)
			all = append(all, p)
			sums[p] = []string{path, dpkgInfo + p.name, dpkgInfo + p.name + ":" + r.get("Architecture")}
		}
	}
	system := ofDistribution(all)
	for _, p := range all {
		for _, stem := range sums[p] {
			if err := f.addDpkgSums(db, system[p], stem+dpkgSums); err != nil {
				return err
			}
		}
	}
	return nil
}

func (f *Files) addDpkgSums(db Database, name, path string) error {
	text, err := db.readText(path)
	for line := range strings.Lines(text) {
		digits, _, _ := strings.Cut(line, " ")
		if sum, err := hex.DecodeString(digits); err == nil {
			f.add(name, crypto.MD5, sum)
		}
	}
	return err
}

func dpkgPackage(r record) *pkg {
	maintainer := r.get("Maintainer")
	p := &pkg{name: r.get("Package"), official: strings.Contains(maintainer, sysvinitTeam) || isAddressAt(maintainer, dpkgDomains...)}
	p.maintainer = maintainer
	p.provides = []string{p.name} // any package may claim a virtual name

	version := r.get("Version")
	revision := version[strings.LastIndex(version, "-")+1:]
	p.local = !officialRevision().MatchString(revision)

	source, sourceVersion, _ := strings.Cut(r.get("Source"), " ")
	p.source = cmp.Or(source, p.name) + " " + cmp.Or(strings.Trim(sourceVersion, "()"), version)
	p.wellKnown = isKnownProject(cmp.Or(source, p.name)) && revision != version // Debian gives third-party software a revision
	p.official = p.official || sourceVersion != "" && archiveRebuild().MatchString(version)

	for relation := range strings.SplitSeq(r.get("Pre-Depends")+","+r.get("Depends"), ",") {
		for alternative := range strings.SplitSeq(relation, "|") {
			name, _, _ := strings.Cut(strings.TrimSpace(alternative), " ")
			p.needs = append(p.needs, strings.TrimSuffix(name, ":any"))
		}
	}
	return p
}
