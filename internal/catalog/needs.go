package catalog

import (
	"slices"

	"symkeep/internal/symid"
)

// Codes of findings that the catalog reads.
const (
	CodeAlias    = "GEN-ALIAS"    // a binary's internal name differs from its file name
	CodeAltLink  = "ELF-ALTLINK"  // a file needs a dwz file that its package does not have
	CodeConflict = "GEN-CONFLICT" // two files with different content have the same key
	CodeOwner    = "GEN-OWNER"    // not all readers get a file, because another product has its id
	CodeNoSource = "GEN-NOSOURCE" // a package has source files, but not all that its debug information names
)

// FindingLinks are the references of a finding to other files and packages. Programs use them instead of the message. The catalog
// stores them from feature level 17 on, so read them with the methods of Finding, which also handle older findings.
type FindingLinks struct {
	Needs TextList `json:"needs,omitempty"` // see Finding.NeededPaths

	// The PDB without which an image was pushed.
	PDBName string `json:"pdb_name,omitempty"`
	PDBID   string `json:"pdb_id,omitempty"` // a symid.DebugID

	// Packages lists the packages that the message reveals something about, and that may belong to other products. A reader who cannot
	// read all of them gets Redacted instead of the message, or no details if that is empty.
	Packages TextList `json:"packages,omitempty"`
	Redacted string   `json:"redacted,omitempty"`
}

// LinkedTo returns the finding with a link to another package that it mentions.
func (f Finding) LinkedTo(id PackageID) Finding {
	f.Links.Packages.Add(string(id))
	return f
}

// OtherPackages returns the packages that the finding mentions.
func (f Finding) OtherPackages() (ids []PackageID) {
	for _, id := range f.links().Packages.Items() {
		ids = append(ids, PackageID(id))
	}
	return ids
}

// links returns f.Links, or decodes them from the message of an older finding.
func (f Finding) links() FindingLinks {
	if f.Facts.Typed || f.Links != (FindingLinks{}) {
		return f.Links
	}
	return decodeOldLinks(f)
}

// NeededPaths returns the lookup paths of files that the finding says a file needs from other packages: its dwz file, and the
// debug files that other packages had at the time of the verdict.
func (f Finding) NeededPaths() []string { return f.links().Needs.Items() }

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
	links := f.links()
	if links.PDBName == "" {
		return "", id, false
	}
	id, err := symid.ParseDebugID(links.PDBID)
	return links.PDBName, id, err == nil
}

// Hiding returns the finding without the details about packages that a reader cannot read. The finding itself stays, because it may
// explain the verdict.
func (f Finding) Hiding(isHidden func(PackageID) bool) Finding {
	if !slices.ContainsFunc(f.OtherPackages(), isHidden) {
		return f
	}
	links := f.links()
	if links.Redacted == "" {
		f.Message, f.Links, f.Facts = "to see the details, use a token for all products", FindingLinks{}, FindingFacts{}
		return f
	}
	f.Message = links.Redacted
	f.Links = FindingLinks{Needs: links.Needs, PDBName: links.PDBName, PDBID: links.PDBID}
	return f
}
