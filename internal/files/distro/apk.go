package distro

import (
	"crypto"
	"encoding/base64"
	"slices"
	"strings"

	"symkeep/internal/sys/lazyre"
)

// A package is official if its maintainer has an address at Alpine, or is the name of Wolfi or Chainguard. It is local if the world
// file says so: apk pins the checksum of a package that was installed from a file, and melange's users tag their repository.
//
// Sources: apk-v2(5) and apk-world(5) of apk-tools, and "Apk spec" in the Alpine wiki.

const apkWorld = "etc/apk/world"

var (
	apkDatabases  = []string{"lib/apk/db/installed", "usr/lib/apk/db/installed"}
	apkNamespaces = []string{"wolfi", "chainguard"}
	alpineTag     = lazyre.New(`^(?:edge|main|community|testing)`)
	apkHashes     = map[string]crypto.Hash{"Q1": crypto.SHA1, "Q2": crypto.SHA256}
)

func isApkFile(path string) bool { return path == apkWorld || slices.Contains(apkDatabases, path) }

func (f *Files) addApk(db Database) error {
	world, err := db.readText(apkWorld)
	if err != nil {
		return err
	}
	local := localApks(world)
	var all []*pkg
	sums := map[*pkg][]string{}
	for _, path := range apkDatabases {
		text, err := db.readText(path)
		if err != nil {
			return err
		}
		for r := range records(text) {
			p := apkPackage(r)
			p.local = local[p.name]
			all, sums[p] = append(all, p), r["Z"]
		}
	}
	markLocalSiblings(all)
	system := ofDistribution(all)
	for _, p := range all {
		for _, text := range sums[p] {
			f.addApkSum(system[p], text)
		}
	}
	return nil
}

// localApks returns the names of the packages that were installed from a file, or from a tagged repository that is not Alpine's.
func localApks(world string) map[string]bool {
	local := map[string]bool{}
	for constraint := range strings.FieldsSeq(world) {
		name, tag, isTagged := strings.Cut(apkNames(constraint)[0], "@")
		local[name] = strings.Contains(constraint, "><") || isTagged && !alpineTag().MatchString(tag)
	}
	return local
}

// markLocalSiblings marks the packages that were built together with a local one. The world file lists only those that were asked for.
func markLocalSiblings(all []*pkg) {
	isLocal := map[string]bool{}
	for _, p := range all {
		isLocal[p.source] = isLocal[p.source] || p.local
	}
	for _, p := range all {
		p.local = isLocal[p.source]
	}
}

func (f *Files) addApkSum(name, text string) {
	for prefix, hash := range apkHashes {
		encoded, found := strings.CutPrefix(text, prefix)
		if sum, err := base64.StdEncoding.DecodeString(encoded); found && err == nil {
			f.add(name, hash, sum)
		}
	}
}

func apkPackage(r record) *pkg {
	name := r.get("P")
	origin := r.get("o")
	if origin == "" {
		origin = name
	}
	return &pkg{
		name:       name,
		source:     origin + " " + r.get("V"),
		needs:      apkNames(r.get("D")),
		provides:   append(apkNames(r.get("p")), name),
		maintainer: r.get("m"),
		official:   isAddressAt(r.get("m"), "alpinelinux.org") || slices.Contains(apkNamespaces, r.get("m")),
		wellKnown:  isKnownProject(origin),
	}
}

// apkNames returns the names in a list such as "musl>=1.2 so:libz.so.1=1.3".
func apkNames(list string) (names []string) {
	for entry := range strings.FieldsSeq(list) {
		if i := strings.IndexAny(entry, "<>=~"); i >= 0 {
			entry = entry[:i]
		}
		names = append(names, entry)
	}
	return names
}
