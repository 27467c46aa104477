package backup

import (
	"context"
	"fmt"
	"time"

	"symkeep/internal/api"
)

const reportTime = 10 * time.Second

// reportSaved tells the cluster that it has a complete backup. A failure does not harm the backup, so it only causes a note.
func (r *run) reportSaved(ctx context.Context) {
	err := r.Try(ctx, reportTime, func(ctx context.Context, c *api.Client) (bool, error) { return true, c.BackupSaved(ctx) })
	if err != nil {
		r.env.PrintError("note: ", fmt.Errorf("the backup is complete, but it could not be reported to the cluster, so `symkeep cluster check` may not show it: %w", err))
	}
}
