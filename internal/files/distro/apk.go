package distro

import (
	"crypto"
	"encoding/base64"
	"slices"
	"strings"
)

// A package is official if its maintainer has an address at Alpine. It is local if it was installed from a file, which apk records
// by pinning its checksum in the world file.
//
// Sources: apk-v2(5) and apk-world(5) of apk-tools, and "Apk spec" in the Alpine wiki.

const apkWorld = "etc/apk/world"

var (
	apkDatabases = []string{"lib/apk/db/installed", "usr/lib/apk/db/installed"}
	apkHashes    = map[string]crypto.Hash{"Q1": crypto.SHA1, "Q2": crypto.SHA256}
)

func isApkFile(path string) bool { return path == apkWorld || slices.Contains(apkDatabases, path) }

func (f *Files) addApk(db Database) error {
	world, err := db.readText(apkWorld)
	if err != nil {
		return err
	}
	fromFile := map[string]bool{}
	for constraint := range strings.FieldsSeq(world) {
		name, _, isPinned := strings.Cut(constraint, "><")
		fromFile[name] = isPinned
	}
	var all []*pkg
	sums := map[*pkg][]string{}
	for _, path := range apkDatabases {
		text, err := db.readText(path)
		if err != nil {
			return err
		}
		for r := range records(text) {
			p := apkPackage(r)
			p.local = fromFile[p.name]
			all, sums[p] = append(all, p), r["Z"]
		}
	}
	for _, p := range ofDistribution(all) {
		for _, text := range sums[p] {
			f.addApkSum(p.name, text)
		}
	}
	return nil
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
		name:     name,
		source:   origin + " " + r.get("V"),
		needs:    apkNames(r.get("D")),
		provides: append(apkNames(r.get("p")), name),
		official: isAddressAt(r.get("m"), "alpinelinux.org"),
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
