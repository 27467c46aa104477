package apiv1

import (
	"context"

	"symkeep/internal/api"
	"symkeep/symhttp"
)

// BucketSettings shows and changes the bucket of the cluster. api.Client describes the requests.
type BucketSettings interface {
	ShowBucket(ctx context.Context) (api.BucketStatus, error)
	SetBucket(ctx context.Context, r api.SetBucketRequest) (api.BucketStatus, error)
	RemoveBucket(ctx context.Context, r api.RemoveBucketRequest) (api.BucketStatus, error)
	TakeOverBucket(ctx context.Context) (api.BucketStatus, error)
	StartBucketBackup(ctx context.Context) (api.BucketStatus, error)
	StartBucketCompare(ctx context.Context) (api.BucketStatus, error)
}

// Bucket returns the routes of /api/v1/bucket. The audit log gets no body, because a refused URL may contain a secret.
func Bucket(node BucketSettings) symhttp.Group {
	return group(
		symhttp.Get("/api/v1/bucket", operator, symhttp.Show(node.ShowBucket), "show the bucket and the age of the backup"),
		symhttp.Post("/api/v1/bucket/set", operator, symhttp.AuditRequest, symhttp.Strict(symhttp.Change(node.SetBucket)), "test a bucket from every node and start using it"),
		symhttp.Post("/api/v1/bucket/remove", operator, symhttp.AuditRequest, symhttp.Strict(symhttp.Change(node.RemoveBucket)), "stop using the bucket"),
		symhttp.Post("/api/v1/bucket/take-over", operator, symhttp.AuditRequest, symhttp.Show(node.TakeOverBucket), "make this cluster the owner of the bucket"),
		symhttp.Post("/api/v1/bucket/backup", operator, symhttp.AuditRequest, symhttp.Show(node.StartBucketBackup), "start a backup to the bucket"),
		symhttp.Post("/api/v1/bucket/compare", operator, symhttp.AuditRequest, symhttp.Show(node.StartBucketCompare), "start a comparison of the bucket with the catalog"),
	)
}

type bucketChain interface {
	TakeOverDespiteNewer(ctx context.Context) (api.BucketStatus, error)
	DiscardBackup(ctx context.Context, r api.DiscardBackupRequest) (api.BucketStatus, error)
	StartBucketProof(ctx context.Context) (api.BucketStatus, error)
}

// BucketChain returns the routes of /api/v1/bucket that need the chain of backups.
func BucketChain(node bucketChain) symhttp.Group {
	return group(
		symhttp.Post("/api/v1/bucket/take-over/despite-newer", operator, symhttp.AuditRequest, symhttp.Show(node.TakeOverDespiteNewer), "take over the bucket even though a newer backup contains different packages"),
		symhttp.Post("/api/v1/bucket/discard", operator, symhttp.AuditRequest, symhttp.Strict(symhttp.Change(node.DiscardBackup)), "delete a backup that was preserved during a takeover"),
		symhttp.Post("/api/v1/bucket/compare/all", operator, symhttp.AuditRequest, symhttp.Show(node.StartBucketProof), "start a comparison that reads every object"),
	)
}

// BackupList returns the route that lists the backups in the bucket.
func BackupList(list func(context.Context) (api.BackupList, error)) symhttp.Group {
	return group(symhttp.Get("/api/v1/bucket/backups", operator, symhttp.Show(list), "list the backups in the bucket"))
}
