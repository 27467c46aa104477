package apiv1

import (
	"context"
	"reflect"

	"symkeep/internal/api"
	"symkeep/symhttp"
)

// A Retainer shows and changes how long the cluster stores packages.
type Retainer interface {
	ShowRetention(ctx context.Context) (api.Retention, error)
	ShowRetentionTags(ctx context.Context) (api.RetentionTags, error)
	SetRetention(ctx context.Context, r api.RetentionRequest) (api.Retention, error)
	// PreviewRetention changes nothing.
	PreviewRetention(ctx context.Context, r api.RetentionRequest) (api.RetentionPreview, error)
}

// Retention returns the routes of /api/v1/cluster/retention.
func Retention(node Retainer) symhttp.Group {
	return selectionGroup(
		symhttp.Get("/api/v1/cluster/retention", reader, symhttp.Show(node.ShowRetention), "show how long packages are kept").FilteredForPushers(),
		symhttp.Get("/api/v1/cluster/retention/tags", reader, symhttp.Show(node.ShowRetentionTags), "show whether tags or dependencies keep much from the retention rules"),
		symhttp.Post("/api/v1/cluster/retention", operator, symhttp.AuditBody, symhttp.Strict(symhttp.Change(node.SetRetention), reflect.TypeFor[api.Retention]()), "change how long packages are kept"),
		symhttp.Post("/api/v1/cluster/retention/preview", reader, symhttp.AuditRefusal, symhttp.OneAtATime(symhttp.Change(node.PreviewRetention)), "show which packages retention rules would delete").FilteredForPushers(),
	)
}
