package releases

import (
	"fmt"
	"slices"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/internal/symid"
)

// checkImage reports a debug file whose program no good package has.
func (c *checker) checkImage(g *program) {
	if g.main.image || g.main.id == "" || g.hasBreakpad() || g.isRuntime() {
		return
	}
	old, keys := c.before[g], g.main.imageKeys()
	hadImage := old != nil && old.main.image
	if hadImage && old.main.id == g.main.id {
		keys = append(keys, old.main.key)
	}
	breakpad := slices.DeleteFunc(slices.Clone(g.main.wants), func(k symid.Key) bool { return k.Kind != symid.KindBreakpad })
	if c.isServed(append(breakpad, keys...)...) {
		return
	}
	x, name := g.gap(api.GapNoImage), g.main.name
	x.text, x.next, x.old = "Only the debug file was pushed; the binary is missing.", "Push the binary too. Debuggers need it to unwind stacks.", old != nil
	switch {
	case hadImage:
		name, x.after, x.old = old.main.name, old.main.from.Version, false
		x.text = "Only the debug file was pushed, but " + x.after + " also included the binary."
	case !g.needsImage():
		c.note(x, name)
		return
	}
	c.gapUnlessUpstream(x, name, keys)
}

// needsImage reports whether only the program has the rules to unwind its frames. Code for Apple's systems has frame pointers, and
// .NET unwinds its stacks itself.
func (g *program) needsImage() bool {
	switch m := g.main; m.kind {
	case catalog.KindPDB:
		return g.system != dotNET && (!m.unwind || m.arch != "x86")
	case catalog.KindELF:
		return !m.unwind
	}
	return false
}

// imageKeys returns the keys under which a package would have the program of a debug file.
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
