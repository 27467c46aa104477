package share

import (
	"path"

	"symkeep/internal/symid"
)

// Entries of the tree's root that are ours and no key's.
const (
	markerName = ".symkeep-share"
	markerNew  = ".symkeep-share.new"
	tmpName    = ".tmp"
	pingName   = "pingme.txt"
	adminName  = "000Admin" // Symbolicator asks for this spelling
)

// refsName is in the folder of each key.
const refsName = "refs.ptr"

// A place is where the file of a key stands, all parts relative to the root.
type place struct {
	name string // folded name of the key: the upper folder
	id   string // canonical id: the lower folder
	leaf string // name of the file
}

func (p place) dir() string  { return path.Join(p.name, p.id) }
func (p place) file() string { return path.Join(p.name, p.id, p.leaf) }
func (p place) refs() string { return path.Join(p.name, p.id, refsName) }

// unpacked reports whether the file is not in a cabinet.
func (p place) unpacked() bool { return p.leaf == p.name }

// plain and cabinet return the places of the two forms that the file can have in its folder.
func (p place) plain() place   { return place{p.name, p.id, p.name} }
func (p place) cabinet() place { return place{p.name, p.id, symid.PackedName(p.name)} }

// A skip is a reason to keep no file for a key.
type skip string

// Reasons, as Stats counts them.
const (
	skipNone     skip = ""
	skipKind     skip = "not a SymStore key"
	skipName     skip = "the name is not valid on Windows"
	skipReserved skip = "the name is reserved by SymStore"
	skipNoRoom   skip = "the available space is used by newer packages"
)

func skipOf(name string) skip {
	switch name {
	case markerName, markerNew, tmpName, pingName, "000admin", "index2.txt", "file.ptr", refsName:
		return skipReserved
	}
	// The packed name must be another one, or it would stand for the file itself.
	if symid.CheckName(name) != nil || !symid.WindowsOpens(name) || !symid.WindowsOpens(symid.PackedName(name)) || symid.PackedName(name) == name {
		return skipName
	}
	return skipNone
}
