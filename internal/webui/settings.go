package webui

import (
	"cmp"
	"encoding/json"
	"slices"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/internal/render"
	"symkeep/internal/upstream"
)

const settingsPath = "/ui/settings"

// A settingsView is the content of the page with the cluster's settings.
type settingsView struct {
	api.ClusterStatus
	URL string // of the cluster; may be empty
}

func (u *UI) settings(r request) (*Page, error) {
	st, err := u.api.Cluster(r.Context())
	if err != nil {
		return nil, err
	}
	mail, err := u.api.Mail(r.Context())
	if err != nil {
		return nil, err
	}
	v := settingsView{ClusterStatus: st, URL: mail.URL}
	return &Page{Title: "Settings", Template: "settings", Content: v, Tables: []*Table{upstreamTable(st.Upstreams)}, Scripts: []string{"unsaved.js"}}, nil
}

// ReplicasKept describes the number of replicas of each file.
func (v settingsView) ReplicasKept() string { return render.Replicas(v.Replicas, len(v.Nodes)) }

// MayRaise reports whether all nodes support a higher feature level.
func (v settingsView) MayRaise() bool {
	return !slices.ContainsFunc(v.Nodes, func(n api.NodeStatus) bool { return n.Feature <= v.Feature })
}

// Presets returns the public servers that are no upstreams yet.
func (v settingsView) Presets() []catalog.Upstream {
	return slices.DeleteFunc(catalog.Presets(), func(p catalog.Upstream) bool {
		return slices.ContainsFunc(v.Upstreams, func(s upstream.State) bool { return s.Name == p.Name })
	})
}

// Removable returns the upstreams that Presets would offer again.
func (v settingsView) Removable() (names []string) {
	for _, s := range v.Upstreams {
		if slices.ContainsFunc(catalog.Presets(), func(p catalog.Upstream) bool { return p.Name == s.Name }) {
			names = append(names, s.Name)
		}
	}
	return names
}

func (u *UI) setAddress(r request) (outcome, error) {
	o := outcome{Next: settingsPath}
	if err := cmp.Or(r.requireField("url"), r.requireScheme("url")); err != nil {
		return o, err
	}
	saved, err := u.api.SetMail(r.Context(), api.MailRequest{URL: new(r.param("url"))})
	o.Text = "Saved the cluster URL " + saved.URL + "."
	if r.param("url") == "" {
		o.Text = "Removed the cluster URL."
	}
	return o, err
}

// addUpstream adds a preset.
func (u *UI) addUpstream(r request) (outcome, error) {
	return u.saveUpstream(r, catalog.Upstream{Name: r.param("name"), Never: r.list("never")})
}

// restoreUpstream undoes removeUpstream.
func (u *UI) restoreUpstream(r request) (outcome, error) {
	var removed catalog.Upstream
	if err := json.Unmarshal([]byte(r.FormValue("upstream")), &removed); err != nil {
		return outcome{Next: settingsPath}, badInput("The form does not contain an upstream.")
	}
	return u.saveUpstream(r, removed)
}

func (u *UI) saveUpstream(r request, added catalog.Upstream) (outcome, error) {
	_, err := u.api.AddUpstream(r.Context(), api.AddUpstreamRequest{Upstream: added})
	return outcome{Next: settingsPath, notice: notice{Text: "Added the upstream " + added.Name + "."}}, err
}

func (u *UI) removeUpstream(r request) (outcome, error) {
	name := r.param("name")
	o := outcome{Next: settingsPath, notice: notice{Text: "Removed the upstream " + name + "."}}
	stored, err := u.api.Upstreams(r.Context())
	if err != nil {
		return o, err
	}
	if _, err := u.api.RemoveUpstream(r.Context(), api.RemoveUpstreamRequest{Name: name}); err != nil {
		return o, err
	}
	if at := slices.IndexFunc(stored.Upstreams, func(s catalog.Upstream) bool { return s.Name == name }); at >= 0 {
		o.Undo = undoWithJSON(settingsPath+"/upstream/restore", "upstream", stored.Upstreams[at])
	}
	return o, nil
}
