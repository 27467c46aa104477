package releases

import (
	"fmt"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/internal/render/remedy"
	"symkeep/internal/symid"
)

// checkImage reports a program whose debug file was pushed but whose binary is not served. That is a gap if the previous version
// included the binary or stack unwinding needs it, and a note otherwise.
func (c *checker) checkImage(g *program) {
	isLoneDebugFile := !g.main.image && g.main.id != ""
	if !isLoneDebugFile || g.hasBreakpad() || g.isRuntime() {
		return
	}
	old, keys := c.before[g], g.main.imageKeys()
	hadImage := old != nil && old.main.image
	if hadImage && old.main.sameBuild(g.main) {
		keys = append(keys, old.main.key)
	}
	if c.isServed(keys...) || c.servesBreakpadFile(g.main) {
		return
	}
	x, name := g.gap(api.GapNoImage), g.main.name
	x.text = "Only the debug file was pushed; the binary is missing."
	x.next = remedy.Say("Push the binary too. Debuggers need it to unwind stacks.")
	x.old = old != nil
	x.awaited = true
	switch {
	case hadImage:
		name = old.main.name
		x.after = old.main.from.Version
		x.old = false
		x.text = "Only the debug file was pushed, but " + x.after + " also included the binary."
	case !g.needsImage():
		c.addNote(x, name)
		return
	}
	c.addGapUnlessUpstream(x, name, keys)
}

// servesBreakpadFile reports whether a Breakpad file is served for the build of p.
func (c *checker) servesBreakpadFile(p *part) bool {
	for _, key := range p.wants {
		if key.Kind != symid.KindBreakpad {
			continue
		}
		served := c.servedPart(key, catalog.Digest{})
		if served != nil && !p.isOtherBreakpadFile(served) {
			return true
		}
	}
	return false
}

// needsImage reports whether stack unwinding requires the binary, because the debug file does not contain the unwind information.
// Code for Apple platforms uses frame pointers, and .NET unwinds its own stacks.
func (g *program) needsImage() bool {
	switch m := g.main; m.kind {
	case catalog.KindPDB:
		return g.system != dotNET && (!m.unwind || m.arch != "x86")
	case catalog.KindELF:
		return !m.unwind
	}
	return false
}

// imageKeys returns the lookup keys of the binary that belongs to this debug file.
func (p *part) imageKeys() []symid.Key {
	if key := p.key; key.Kind == symid.KindBuildID || key.Kind == symid.KindMachO {
		key.Artifact = symid.Executable
		return []symid.Key{key}
	}
	id, err := symid.ParseDebugID(p.id)
	if err != nil {
		return nil
	}
	build, _ := symid.ParseBuildID(fmt.Sprintf("%s%08x", id.GUID, id.Age)) // lldb requests a PE image in this form
	return []symid.Key{symid.BuildIDKey(build, symid.Executable, "")}
}
