package backup

import (
	"context"
	"fmt"
	"io"
	"os"

	"symkeep/internal/api"
	"symkeep/ops"
)

// A bucketResult is what verify prints with --json for a bucket.
type bucketResult struct {
	OK      bool              `json:"ok"`
	Restore api.RestoreResult `json:"restore"` // of the trial restore
}

// verifyBucket restores a backup into a temporary directory, and reads all of its blobs without storing them.
func (r *run) verifyBucket(ctx context.Context, req api.RestoreRequest) error {
	dir, err := os.MkdirTemp("", "symkeep-verify-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	req.DataDir, req.ReadAll = dir, true
	if err := completeRequest(&req, ""); err != nil {
		return err
	}
	restored, err := restore(ctx, r.env, req)
	if err != nil {
		return err
	}
	out := bucketResult{OK: !restored.Lacks(), Restore: restored}
	err = ops.Printer{Env: r.env, JSON: r.json}.Print(out, func(w io.Writer) error {
		writeContents(w, restored, "")
		verdict := restored.Object + " is valid: a restore would serve every file"
		if !out.OK {
			verdict = "verification failed: a restore would have the problems above"
		}
		_, err := fmt.Fprintln(w, verdict)
		return err
	})
	if err == nil && !out.OK {
		return &ops.ExitError{Code: ops.ExitFailure}
	}
	return err
}
