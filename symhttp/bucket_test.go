package symhttp_test

import (
	"context"

	"symkeep/internal/api"
)

func (w *world) ShowBucket(context.Context) (api.BucketStatus, error) {
	return api.BucketStatus{}, w.called("ShowBucket")
}

func (w *world) SetBucket(context.Context, api.SetBucketRequest) (api.BucketStatus, error) {
	return api.BucketStatus{}, w.called("SetBucket")
}

func (w *world) RemoveBucket(context.Context, api.RemoveBucketRequest) (api.BucketStatus, error) {
	return api.BucketStatus{}, w.called("RemoveBucket")
}

func (w *world) TakeOverBucket(context.Context) (api.BucketStatus, error) {
	return api.BucketStatus{}, w.called("TakeOverBucket")
}

func (w *world) StartBucketBackup(context.Context) (api.BucketStatus, error) {
	return api.BucketStatus{}, w.called("StartBucketBackup")
}

func (w *world) StartBucketCompare(context.Context) (api.BucketStatus, error) {
	return api.BucketStatus{}, w.called("StartBucketCompare")
}

func (w *world) TakeOverDespiteNewer(context.Context) (api.BucketStatus, error) {
	return api.BucketStatus{}, w.called("TakeOverDespiteNewer")
}

func (w *world) StartBucketProof(context.Context) (api.BucketStatus, error) {
	return api.BucketStatus{}, w.called("StartBucketProof")
}

func (w *world) DiscardBackup(context.Context, api.DiscardBackupRequest) (api.BucketStatus, error) {
	return api.BucketStatus{}, w.called("DiscardBackup")
}
