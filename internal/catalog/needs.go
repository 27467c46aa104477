package catalog

import (
	"regexp"
	"strconv"
	"strings"

	"symkeep/internal/symid"
)

// The findings of a package record what it lacks. All released versions wrote these messages in the same form, so the catalog
// needs no other record, and stored packages need no second validation. Tests in node and node/retention keep the form stable.

// Codes of findings that the catalog reads.
const (
	CodeAltLink  = "ELF-ALTLINK"  // a file needs a dwz file that its package does not have
	CodeOwner    = "GEN-OWNER"    // not all readers get a file, because another product has its id
	CodeNoSource = "GEN-NOSOURCE" // a package has source files, but not all that its debug information names
)

var (
	foundElsewhere = regexp.MustCompile(`(?:: needs|, and) (.+?), which is in (?:package [0-9A-Z]{26}|another product)`)
	missingDWZ     = regexp.MustCompile(` with build id ([0-9a-f]+), which is not in the package`)
	missingPDB     = regexp.MustCompile(`: needs (.+) ([0-9A-F]{32})-([0-9a-f]+)( \(portable\))?, which is not in the package`)
)

// NeededPaths returns the lookup paths of files that the finding says a file needs from other packages: its dwz file, and the
// debug files that other packages had at the time of the verdict.
func (f Finding) NeededPaths() (paths []string) {
	if m := missingDWZ.FindStringSubmatch(f.Message); m != nil && f.Code == CodeAltLink {
		paths = append(paths, "buildid/"+m[1]+"/debuginfo")
	}
	for _, m := range foundElsewhere.FindAllStringSubmatch(f.Message, -1) {
		paths = append(paths, m[1])
	}
	return paths
}

// NeededKeys returns all keys that the NeededPaths can mean.
func (f Finding) NeededKeys() (keys []symid.Key) {
	for _, path := range f.NeededPaths() {
		if l, err := symid.ParseLookup(path); err == nil {
			keys = append(keys, l.Keys...)
		}
	}
	return keys
}

// MissingPDB returns the name and id of a PDB if the finding says that an image was pushed without it.
func (f Finding) MissingPDB() (name string, id symid.DebugID, ok bool) {
	m := missingPDB.FindStringSubmatch(f.Message)
	if m == nil {
		return "", id, false
	}
	id, err := symid.ParseDebugID(m[2] + m[3])
	if m[4] != "" {
		id.Age = symid.PortableAge
	}
	return m[1], id, err == nil
}

// DemotedFor returns the other product if the finding says that a file has lost a key or its rank, as below feature level 14.
func (f Finding) DemotedFor() (product string, ok bool) {
	if f.Code != CodeOwner || !strings.HasPrefix(f.Message, "not served: ") || strings.HasPrefix(f.Message, "not served: the source file ") {
		return "", false
	}
	_, rest, _ := strings.Cut(f.Message, " belongs to product ")
	quoted, _ := strconv.QuotedPrefix(rest)
	product, _ = strconv.Unquote(quoted)
	return product, true
}
