package releases

import (
	"slices"
	"strings"

	"symkeep/internal/catalog"
)

// Android uses the file format of Linux, and iOS that of macOS. From feature level 21 on, the catalog records which of them a file is for.
// Without that record, and without a revealing path or label, the system of a program is vague: it is shown as Linux or macOS, and also
// matches the programs that would have been shown so before that level.

// markFollowsRaise notes that a package was pushed after the raise.
func (c *content) markFollowsRaise() {
	c.followsRaise = true
	for i := range c.parts {
		p := &c.parts[i]
		recordsSystem := p.kind == catalog.KindELF || p.kind == catalog.KindMachO
		p.knowsSystem = recordsSystem && p.id != "" && !p.corrupt
	}
}

// applyRecordedSystems uses the systems that the files name, where no path or label has decided.
func applyRecordedSystems(parts []part) {
	for i := range parts {
		if p := &parts[i]; p.recordedSystem != "" && relatives[p.system] != nil {
			p.formerSystem, p.system = p.system, p.recordedSystem
		}
	}
}

// knowsSystem reports whether g is for Linux or macOS, and for none of their relatives.
func (g *program) knowsSystem() bool {
	return relatives[g.system] != nil && slices.ContainsFunc(g.parts, func(p *part) bool { return p.knowsSystem })
}

func (g *program) isVague() bool { return relatives[g.system] != nil && !g.knowsSystem() }

func (g *program) formerPlatform() platform { return platform{g.formerSystem, g.arch} }

// vagueName returns the name of the platform if it is vague, or else "".
func (g *program) vagueName() string {
	if !g.isVague() {
		return ""
	}
	return g.String()
}

// formerName returns the vagueName that g matches, or "".
func (g *program) formerName() string {
	if g.formerSystem == "" {
		return ""
	}
	return g.formerPlatform().String()
}

// mayBeVagueFormOf reports whether the platform of g is vague, and may be that of o.
func (g *program) mayBeVagueFormOf(o *program) bool {
	return o.formerSystem != "" && g.isVague() && g.mayBe(o.formerPlatform())
}

// mayBeOn reports whether the known parts of g's platform are those of o's.
func (g *program) mayBeOn(o *program) bool { return g.mayBe(o.platform) || g.mayBeVagueFormOf(o) }

// shippedFilesFor returns the shipped files of a request. It omits their systems if no package of the version records any, so that
// the check of an older release keeps its result.
func (s *Service) shippedFilesFor(v *version, shipped []catalog.File) []catalog.File {
	followsRaise := func(e *push) bool { return !s.fsm.PredatesProtection(e.opened) }
	if slices.ContainsFunc(v.pushes, followsRaise) {
		return shipped
	}
	shipped = slices.Clone(shipped)
	for i := range shipped {
		shipped[i].IDs = catalog.WithoutSystems(shipped[i].IDs)
	}
	return shipped
}

// namesSystemWithRelatives reports whether the pattern of an acceptance may select gaps by Linux or macOS.
func namesSystemWithRelatives(pattern string) bool {
	pattern = foldPattern(pattern)
	return strings.HasPrefix(pattern, foldPattern(linux)) || strings.HasPrefix(pattern, foldPattern(macOS))
}
