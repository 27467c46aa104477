package apiv1

import (
	"context"

	"symkeep/internal/api"
	"symkeep/symhttp"
)

// SettingsFiles reads and replaces all settings of the cluster at once.
type SettingsFiles interface {
	ShowSettings(ctx context.Context) (api.SettingsFile, error)
	// PreviewSettings changes nothing.
	PreviewSettings(ctx context.Context, r api.SettingsRequest) (api.SettingsChanges, error)
	ApplySettings(ctx context.Context, r api.SettingsRequest) (api.SettingsChanges, error)
}

// Settings returns the routes of /api/v1/cluster/settings. To forecast the effect of retention rules, a request may read all packages.
func Settings(node SettingsFiles) symhttp.Group {
	preview := symhttp.OneAtATime(symhttp.Strict(symhttp.Change(node.PreviewSettings)))
	apply := symhttp.OneAtATime(symhttp.Strict(symhttp.Change(node.ApplySettings)))
	return group(
		symhttp.Get("/api/v1/cluster/settings", operator, symhttp.Show(node.ShowSettings), "show all settings as YAML"),
		symhttp.Post("/api/v1/cluster/settings", operator, symhttp.AuditChange, apply, "make the cluster match a settings file"),
		symhttp.Post("/api/v1/cluster/settings/preview", operator, symhttp.AuditRefusal, preview, "check a settings file, and show how the cluster differs from it"),
	)
}
