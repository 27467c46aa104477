package render

import (
	"fmt"
	"io"
	"slices"
	"strings"

	"symkeep/internal/api"
)

// A Dump has one Lookup for each module of a crash dump.
type Dump struct {
	Lacking, Complete []Lookup
	Vendor            []Lookup // system libraries, runtimes and accepted gaps, whose symbols nobody is expected to push

	hasPartial bool // the debug info of a lacking module is served, at least in part
}

// NewDump sorts modules by what the user can do about them.
func NewDump(modules []api.ModuleReport) (d Dump) {
	for i := range modules {
		m := &modules[i]
		l := newLookup(m.Module, m)
		l.Role, l.Key = decisive(m)
		switch {
		case m.System || m.Vendor:
			d.Vendor = append(d.Vendor, l)
		case m.Complete:
			d.Complete = append(d.Complete, l)
		default:
			d.Lacking = append(d.Lacking, l)
			d.hasPartial = d.hasPartial || hasDebugInfo(m)
		}
	}
	return d
}

func hasDebugInfo(m *api.ModuleReport) bool {
	a := m.Best(api.KeyDebug)
	return a != nil && (a.IsServed() || a.Answer == api.AnswerPartial)
}

// decisive returns the answer that best explains the state of a module: why it lacks symbols, or that it has
// them. A debugger needs the debug information and the program, and stack walkers need only the Breakpad
// file.
func decisive(m *api.ModuleReport) (role api.KeyRole, best *api.FindResponse) {
	for _, r := range []api.KeyRole{api.KeyDebug, api.KeyImage, api.KeySym} {
		a := m.Best(r)
		if a == nil || a.IsServed() != m.Complete {
			continue
		}
		if best == nil || r == api.KeyImage && !isKnown(best) && isKnown(a) {
			role, best = r, a
		}
	}
	return role, best
}

// isKnown reports whether the cluster has, or had, the file or a similar one.
func isKnown(a *api.FindResponse) bool { return a.Answer != api.AnswerNeverSeen || len(a.Near) > 0 }

// LackingVendors returns the modules of the system that lack a file.
func (d Dump) LackingVendors() []Lookup {
	return slices.DeleteFunc(slices.Clone(d.Vendor), func(l Lookup) bool { return l.Key != nil && l.Key.IsServed() })
}

// HasWaived reports whether symbols are missing for a module whose gap was accepted.
func (d Dump) HasWaived() bool { return slices.ContainsFunc(d.LackingVendors(), Lookup.IsWaived) }

// Sentence says which modules lack symbols.
func (d Dump) Sentence() string {
	lacking, total := len(d.Lacking), len(d.Lacking)+len(d.Complete)
	vendorModule := "system module"
	if d.HasWaived() {
		vendorModule = "system or third-party module"
	}
	switch {
	case total == 0 && d.HasWaived():
		return "This file lists only system modules, runtimes and binaries with accepted gaps."
	case total == 0:
		return "This file lists only system and runtime modules, whose symbols come from their vendors."
	case lacking == 0 && len(d.LackingVendors()) > 0:
		return d.CompleteSentence() + " Symbols are missing for " + Count(len(d.LackingVendors()), vendorModule) + "."
	case lacking == 0:
		return "Nothing is missing. This server has symbols for " + Count(total, "module") + "."
	case slices.ContainsFunc(d.Lacking, Lookup.MayBeOutOfScope):
		return "This token cannot find the files of " + Names(d.Lacking) + "."
	case d.hasPartial:
		return "Some files of " + Names(d.Lacking) + " are missing on this server."
	case total == 1:
		return d.Lacking[0].Name + " has no symbols on this server."
	case lacking == 1:
		return fmt.Sprintf("1 of %s has no symbols on this server: %s.", Count(total, "module"), d.Lacking[0].Name)
	}
	return fmt.Sprintf("%d of %s have no symbols on this server: %s.", lacking, Count(total, "module"), Names(d.Lacking))
}

// CompleteSentence counts the user's own modules that have symbols.
func (d Dump) CompleteSentence() string {
	if len(d.Complete) == 1 {
		return "Your module has symbols."
	}
	return "Your " + Count(len(d.Complete), "module") + " have symbols."
}

// Names lists the names of the first lookups, and counts the others.
func Names(of []Lookup) string {
	var all []string
	for _, l := range of {
		all = append(all, l.Name)
	}
	return FirstNames(all)
}

// FirstNames lists the first names, and counts the others.
func FirstNames(all []string) string {
	const most = 3
	if more := len(all) - most; more > 1 {
		return strings.Join(all[:most], ", ") + fmt.Sprintf(" and %d more", more)
	}
	return strings.Join(all, ", ")
}

// WriteAdvice writes each advice once. If it does not apply to all modules, it names those to which it does.
func WriteAdvice(w io.Writer, lacking []Lookup) error {
	var advices []string
	modules := map[string][]Lookup{}
	for _, l := range lacking {
		advice := l.Advice().Text
		if advice != "" && modules[advice] == nil {
			advices = append(advices, advice)
		}
		modules[advice] = append(modules[advice], l)
	}
	for _, advice := range advices {
		if len(modules) > 1 {
			advice = Names(modules[advice]) + ": " + advice
		}
		if err := Wrap(w, "next: ", advice); err != nil {
			return err
		}
	}
	return nil
}
