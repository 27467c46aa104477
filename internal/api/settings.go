package api

import (
	"context"
	"slices"
)

// SettingsFile answers GET /api/v1/cluster/settings.
type SettingsFile struct {
	YAML string `json:"yaml"` // all settings of the cluster, with comments and without secrets
}

// SettingsRequest is the body of POST /api/v1/cluster/settings and /api/v1/cluster/settings/preview.
type SettingsRequest struct {
	YAML      string `json:"yaml"`                // a settings file; the cluster keeps the sections that it omits
	Confirmed bool   `json:"confirmed,omitempty"` // accepts the changes that have effects, which are otherwise refused
}

// SettingsChanges answers a SettingsRequest.
type SettingsChanges struct {
	Changes []SettingsChange `json:"changes"` // empty if the cluster already matches the file
	Applied bool             `json:"applied"` // the changes were saved
	LimitHints
}

// A SettingsChange is the difference between the cluster and the file in one section.
type SettingsChange struct {
	Section string   `json:"section"`           // its key in the file, such as retention
	Removed []string `json:"removed,omitempty"` // old values or list entries, each as one line of YAML
	Added   []string `json:"added,omitempty"`   // new values or list entries
	Effects []string `json:"effects,omitempty"` // what the change deletes, exposes or stops; it then needs a confirmation
}

// NeedConfirmation reports whether any change has an effect.
func (c SettingsChanges) NeedConfirmation() bool {
	return slices.ContainsFunc(c.Changes, func(change SettingsChange) bool { return len(change.Effects) > 0 })
}

// Settings returns all settings of the cluster.
func (c *Client) Settings(ctx context.Context) (SettingsFile, error) {
	return get[SettingsFile](ctx, c, "/api/v1/cluster/settings")
}

// PreviewSettings checks a settings file, and returns what ApplySettings would change.
func (c *Client) PreviewSettings(ctx context.Context, r SettingsRequest) (SettingsChanges, error) {
	return post[SettingsChanges](ctx, c, "/api/v1/cluster/settings/preview", r)
}

// ApplySettings makes the cluster match a settings file. It saves all changes or none.
func (c *Client) ApplySettings(ctx context.Context, r SettingsRequest) (SettingsChanges, error) {
	return post[SettingsChanges](ctx, c, "/api/v1/cluster/settings", r)
}
