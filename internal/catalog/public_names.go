package catalog

import (
	"slices"
	"strings"

	"symkeep/internal/errmsg"
	"symkeep/internal/symid"
)

// MaxPublicNames bounds the list of PublicNames.
const MaxPublicNames = 10_000

// PublicNames are the file names that an operator has declared to be a vendor's. Upstreams receive them even if files with these names
// were pushed. The list is sorted, and contains results of PublicStem.
type PublicNames []string

// PublicStem returns the form in which PublicNames contains a file name.
func PublicStem(name string) string { return Stem(symid.Lower(name)) }

// ParsePublicNames converts the file names that an operator has written. Errors wrap ErrInvalid.
func ParsePublicNames(names []string) (PublicNames, error) {
	var stems PublicNames
	for _, name := range trimAll(names) {
		if symid.CheckName(name) != nil || strings.ContainsAny(name, `*?"`) {
			return nil, errmsg.Errorf(ErrInvalid, "public name %.64q: expected a file name such as vendor.dll, without wildcards or directories", name)
		}
		stems = append(stems, PublicStem(name))
	}
	return PublicNames{}.With(stems), nil
}

// Contains reports whether a file name is in the list, in any letter case and with any extension that Stem removes.
func (p PublicNames) Contains(name string) bool {
	_, found := slices.BinarySearch(p, PublicStem(name))
	return found
}

// With returns a new list that also contains some stems.
func (p PublicNames) With(stems []string) PublicNames {
	all := slices.Concat(p, stems)
	slices.Sort(all)
	return slices.Compact(all)
}

// Without returns a new list that doesn't contain some stems.
func (p PublicNames) Without(stems []string) PublicNames {
	removed := PublicNames{}.With(stems)
	return slices.DeleteFunc(slices.Clone(p), func(stem string) bool {
		_, found := slices.BinarySearch(removed, stem)
		return found
	})
}
