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
	CodeNoSource = "GEN-NOSOURCE" // a package has source files, but not all that its debug information names
)

var (
	foundElsewhere = regexp.MustCompile(`(?:: needs|, and) (.+?), which is in package [0-9A-Z]{26}`)
	missingDWZ     = regexp.MustCompile(` with build id ([0-9a-f]+), which is not in the package`)
)

// NeededKeys returns the keys of files that the finding says a file needs from other packages: its dwz file, and the debug
// files that other packages had at the time of the verdict.
func (f Finding) NeededKeys() (keys []symid.Key) {
	if m := missingDWZ.FindStringSubmatch(f.Message); m != nil && f.Code == CodeAltLink {
		if id, err := symid.ParseBuildID(m[1]); err == nil {
			keys = append(keys, symid.BuildIDKey(id, symid.Debuginfo, ""))
		}
	}
	for _, m := range foundElsewhere.FindAllStringSubmatch(f.Message, -1) {
		if l, err := symid.ParseLookup(m[1]); err == nil {
			keys = append(keys, l.Keys[0])
		}
	}
	return keys
}

// MissingSources returns how many source files a finding of CodeNoSource counts, and 0 for other findings.
func (f Finding) MissingSources() int {
	if f.Code != CodeNoSource {
		return 0
	}
	number, _, _ := strings.Cut(f.Message, " ")
	n, _ := strconv.Atoi(number)
	return n
}
