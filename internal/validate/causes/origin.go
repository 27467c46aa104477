package causes

import (
	"slices"
	"strings"

	"symkeep/internal/catalog"
	"symkeep/internal/symid"
	"symkeep/internal/validate"
)

// maxExtended is the length from which a message is not extended, because the catalog refuses very long ones.
const maxExtended = 2 << 10

// maxFiles bounds the memory of NameOrigins, which skips larger packages.
const maxFiles = 100_000

// A Checked file is a file of a package with the results of its validation.
type Checked struct {
	Path     string
	SHA256   catalog.Digest
	Kind     catalog.FileKind
	IDs      []catalog.IDs
	Findings []catalog.Finding
}

// An Origin names the product and version that have pushed a file before. The zero value means none.
type Origin struct {
	Text    string
	Package catalog.PackageID // set if it belongs to another product, which some readers must not see
}

// NameOrigins finds programs whose debug file is from another build, and puts a text such as "pay.pdb is from shop 2.2.0" at the
// beginning of the finding, in place. origin describes the file at a position.
func NameOrigins(checked []Checked, origin func(at int) Origin) {
	if len(checked) > maxFiles {
		return
	}
	files, position, owners := make([]*file, len(checked)), map[*file]int{}, map[string]int{}
	for at, c := range checked {
		f := &file{path: c.Path}
		for i, found := range c.Findings {
			n := Finding{c.Path, found}
			f.findings = append(f.findings, &node{Finding: n, at: i, class: classOf(n)})
		}
		files[at], position[f] = f, at
		for _, id := range c.IDs {
			owners[id.DebugID]++
		}
	}
	pairUp(files)
	for at, f := range files {
		if len(f.debug) == 0 || first(broken, f, f.debug[0]) != nil {
			continue
		}
		other := position[f.debug[0]]
		program, debug := checked[at], checked[other]
		n := first(mismatched, f)
		unclaimed := len(debug.IDs) > 0 && !slices.ContainsFunc(debug.IDs, func(id catalog.IDs) bool { return owners[id.DebugID] > 1 })
		if n == nil && unclaimed && debug.Kind == program.Kind && len(program.IDs) > 0 && debug.IDs[0].Arch == program.IDs[0].Arch {
			n = first(lacking, f) // without a debug link, and for WebAssembly, there is no code for a mismatch
		}
		if n != nil && len(n.Message) < maxExtended {
			own, ofDebug := origin(at), origin(other)
			finding := &program.Findings[n.at]
			own.linkFrom(finding)
			ofDebug.linkFrom(finding)
			finding.Message = n.withOrigins(validate.ServedName(program.Path, program.SHA256), own.Text, debug.Path, ofDebug.Text)
		}
	}
}

// linkFrom links a finding to the origin's package. Call it before the message mentions the origin.
func (o Origin) linkFrom(f *catalog.Finding) {
	if o.Package == "" {
		return
	}
	if f.Links.Packages == "" {
		f.Links.Redacted = f.Message
	}
	f.Links.Packages.Add(string(o.Package))
}

// withOrigins returns the message about a program with the origins that are known.
func (n *node) withOrigins(name, own, debugPath, ofDebug string) string {
	parts := n.Parts(name)
	if n.class == mismatched {
		parts.Text = name + " " + parts.Text
	} else if ofDebug == "" {
		ofDebug = "another build"
	}
	var known []string
	if ofDebug != "" {
		debugPath, _, _ = strings.Cut(debugPath, "/Contents/Resources/DWARF/")
		known = append(known, symid.BaseName(debugPath)+" is from "+ofDebug)
	}
	if own != "" {
		known = append(known, name+" is from "+own)
	}
	if known == nil {
		return n.Message
	}
	parts.Text = strings.Join(known, ", and ") + "; " + parts.Text
	return parts.Message()
}

// SameBuild reports whether a file is from the build of a stored file with the same key. The key of a PE image does not prove that, because
// it is only a timestamp and a size.
func SameBuild(kind catalog.FileKind, digest catalog.Digest, stored catalog.Candidate) bool {
	return kind != catalog.KindPE || stored.Digest == digest
}
