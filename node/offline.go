package node

import (
	"context"

	"symkeep/internal/api"
	"symkeep/node/offline"
)

// Configurations of the commands for the data directory of a stopped node.
type (
	FsckConfig    = offline.FsckConfig
	RecoverConfig = offline.RecoverConfig
	RestoreConfig = offline.RestoreConfig
)

// Fsck checks and repairs a data directory, see offline.Fsck.
func Fsck(ctx context.Context, cfg FsckConfig) (api.FsckReport, error) { return offline.Fsck(ctx, cfg) }

// Recover makes the node of a data directory the only voter of its cluster, see offline.Recover.
func Recover(ctx context.Context, cfg RecoverConfig) (api.RecoverPlan, error) {
	return offline.Recover(ctx, cfg)
}

// Restore creates a data directory from a backup, see offline.Restore.
func Restore(ctx context.Context, cfg RestoreConfig) (api.RestoreResult, error) {
	return offline.Restore(ctx, cfg)
}
