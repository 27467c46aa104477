package webui

import (
	"slices"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/internal/upstream"
)

// MayRaise reports whether all nodes support a higher feature level.
func (v clusterView) MayRaise() bool {
	return !slices.ContainsFunc(v.Nodes, func(n api.NodeStatus) bool { return n.Feature <= v.Feature })
}

// Presets returns the public servers that are no upstreams yet.
func (v clusterView) Presets() []catalog.Upstream {
	return slices.DeleteFunc(catalog.Presets(), func(p catalog.Upstream) bool {
		return slices.ContainsFunc(v.Upstreams, func(s upstream.State) bool { return s.Name == p.Name })
	})
}

func (u *UI) setAddress(r request) (outcome, error) {
	o := outcome{Next: clusterPath, notice: notice{Text: "Saved the cluster URL."}}
	if err := r.requireField("url"); err != nil {
		return o, err
	}
	_, err := u.api.SetMail(r.Context(), api.MailRequest{URL: new(r.param("url"))})
	return o, err
}

// addUpstream adds a preset.
func (u *UI) addUpstream(r request) (outcome, error) {
	preset := catalog.Upstream{Name: r.param("name"), Never: r.list("never")}
	_, err := u.api.AddUpstream(r.Context(), api.AddUpstreamRequest{Upstream: preset})
	return outcome{Next: clusterPath, notice: notice{Text: "Added the upstream " + preset.Name + "."}}, err
}
