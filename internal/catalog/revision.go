package catalog

import (
	"strings"

	"symkeep/internal/errmsg"
	"symkeep/internal/render/remedy"
)

// A Section is a group of settings that are read and replaced together.
type Section string

// The sections of the cluster's settings.
const (
	SectionAccess      Section = "access"
	SectionBucket      Section = "bucket"
	SectionIgnored     Section = "ignored"
	SectionMail        Section = "mail" // includes the cluster URL
	SectionNotify      Section = "notify"
	SectionPolicy      Section = "policy"
	SectionReplication Section = "replication"
	SectionRetention   Section = "retention" // includes the pin tags
	SectionTrust       Section = "trust"
	SectionUpstreams   Section = "upstreams"
)

// SectionAll covers all other sections, for a change that replaces several of them at once. It exists since feature level 20.
const SectionAll Section = "cluster"

// Sections lists every Section except for SectionAll.
var Sections = []Section{
	SectionAccess, SectionBucket, SectionIgnored, SectionMail, SectionNotify,
	SectionPolicy, SectionReplication, SectionRetention, SectionTrust, SectionUpstreams,
}

// A Revision identifies the contents of a section. It consists of the section's name, a dot and a hash, so it is the same on
// every node.
type Revision string

// Section returns the section that the revision belongs to.
func (r Revision) Section() Section {
	name, _, _ := strings.Cut(string(r), ".")
	return Section(name)
}

// ErrOutdated is the error of a change that is based on another revision than the current one. It wraps ErrConflict.
var ErrOutdated = errmsg.New(ErrConflict, remedy.Say("review the current settings, and try again"), "the settings have changed in the meantime")
