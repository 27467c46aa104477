package find

import (
	"io"
	"slices"

	"symkeep/internal/api"
	"symkeep/internal/render"
)

// An overview is what one run of the command prints.
type overview struct {
	report  api.FileReport
	missing bool // print only what is missing; the summary counts everything
}

// modules returns the modules to print.
func (o overview) modules() []api.ModuleReport {
	return slices.DeleteFunc(slices.Clone(o.report.Modules), func(m api.ModuleReport) bool {
		return o.missing && (m.System || m.Complete)
	})
}

// keys returns the answers to print: those of a file's own keys, or those of each module. A module without
// keys has one that says why.
func (o overview) keys() []api.KeyAnswer {
	keys := slices.Clone(o.report.Keys)
	for _, m := range o.modules() {
		about := api.KeyAnswer{Module: m.Module, Arch: m.Arch, System: m.System}
		if len(m.Keys) == 0 {
			about.Problem = m.Problem
			keys = append(keys, about)
		}
		for i := range m.Keys {
			about.Role, about.FindResponse = m.Keys[i].Role, &m.Keys[i].FindResponse
			keys = append(keys, about)
		}
	}
	return slices.DeleteFunc(keys, func(k api.KeyAnswer) bool {
		return o.missing && k.FindResponse != nil && k.IsServed()
	})
}

// writeJSON writes an object per key, one per module that has none, and the summary.
func (o overview) writeJSON(w io.Writer) error {
	for _, k := range o.keys() {
		if err := render.WriteJSON(w, k); err != nil {
			return err
		}
	}
	return render.WriteJSON(w, struct {
		Summary api.FindSummary `json:"summary"`
	}{o.report.Summary})
}
