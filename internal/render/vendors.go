package render

import (
	"io"
	"path"
	"slices"
	"strings"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/internal/render/remedy"
	"symkeep/internal/upstream"
)

// A vendor has the symbols of a system on public servers.
type vendor struct {
	system   string
	upstream []string // names of presets
	add      remedy.ID
	other    string // follows the advice
	has      func(name string, a *api.FindResponse) bool
}

var vendors = []vendor{
	{"Windows", []string{"microsoft"}, remedy.AddMicrosoft, "", func(name string, _ *api.FindResponse) bool {
		return slices.Contains([]string{".dll", ".exe", ".drv", ".sys"}, path.Ext(name))
	}},
	// The libraries of Android have no public server, and no version in their names.
	{"Linux", []string{"debian", "ubuntu", "fedora", "arch"}, remedy.AddDebian, " (or ubuntu, fedora or arch, depending on where the crash happened)", func(name string, a *api.FindResponse) bool {
		hasVersion := strings.Contains(name, ".so.") || strings.Contains(name, "-2.")
		return strings.Contains(a.Query, "buildid") && (hasVersion || isSystemFileOfImage(a))
	}},
}

// isSystemFileOfImage reports whether the binary for a missing debug file was pushed as a system file of a container image.
func isSystemFileOfImage(a *api.FindResponse) bool {
	return a.Exempt == catalog.ExemptSystem && len(a.Near) > 0 && a.Near[0].Product != catalog.SystemProduct
}

// UpstreamsToAdd names the upstreams that have the symbols of modules of the system, and that the cluster does not ask yet.
func UpstreamsToAdd(modules []Lookup) (advice []remedy.Remedy) {
	for _, l := range modules {
		if a := l.Key; a != nil && a.Limited && a.Remedy != "" { // its answers do not say which upstreams exist
			return []remedy.Remedy{remedy.Say("for %s: %s", CleanLine(l.Name), bothForms(CleanLine(a.Remedy), a.Advice))}
		}
	}
	for _, v := range vendors {
		var names []string
		for _, l := range modules {
			name := strings.ToLower(l.Name)
			if a := l.Key; a != nil && a.Answer == api.AnswerNeverSeen && !l.IsWaived() && v.has(name, a) && !slices.ContainsFunc(a.Upstreams, v.isAsked) {
				names = append(names, CleanLine(name))
			}
		}
		slices.Sort(names)
		if names = slices.Compact(names); len(names) > 0 {
			advice = append(advice, remedy.Say("for %s (%s), %s%s", Count(len(names), v.system+" module"), FirstNames(names), v.add.With(), v.other))
		}
	}
	return advice
}

// isAsked reports whether an upstream is the server of the vendor, or may still turn out to be a mirror of it.
func (v vendor) isAsked(a upstream.Answer) bool {
	return slices.Contains(v.upstream, a.Upstream) || a.Skip == "" && a.Outcome != upstream.Missed
}

// UpstreamsToAdd is the function of that name for the modules of the system in the stacks.
func (c Crash) UpstreamsToAdd() []remedy.Remedy {
	var modules []Lookup
	for _, g := range c.Gaps {
		if g.Vendor {
			modules = append(modules, g.Lookup)
		}
	}
	return UpstreamsToAdd(modules)
}

// WriteNext writes what to do next.
func WriteNext(w io.Writer, advice []remedy.Remedy) error {
	for _, r := range advice {
		if err := Linef(w, "next: %s", r.Text); err != nil {
			return err
		}
	}
	return nil
}
