package ops

import (
	"context"

	"github.com/spf13/pflag"

	"symkeep/internal/api"
	"symkeep/internal/errmsg"
	"symkeep/internal/render/remedy"
)

// Offline is the work on data directories of nodes that do not run.
type Offline interface {
	// Restore creates the data directory of the first node of a new cluster from a backup.
	Restore(ctx context.Context, req api.RestoreRequest) (api.RestoreResult, error)
	// PlanRecovery changes nothing.
	PlanRecovery(ctx context.Context, dataDir string) (api.RecoverPlan, error)
	// Recover makes a node the only voter of its cluster.
	Recover(ctx context.Context, dataDir string) (api.RecoverPlan, error)
	// Fsck changes nothing, Repair mends what can be mended alone.
	Fsck(ctx context.Context, dataDir string) (api.FsckReport, error)
	Repair(ctx context.Context, dataDir string) (api.FsckReport, error)
}

// DataDirFlag adds --data-dir for a node that does not run. NeedDataDir checks its value.
func DataDirFlag(f *pflag.FlagSet, dir *string) {
	f.StringVar(dir, "data-dir", "", "use the stopped node's data directory at `DIR` (required)")
}

// NeedDataDir returns a usage error if no data directory is given.
func NeedDataDir(dir string) error {
	if dir == "" {
		return errmsg.New(ErrUsage, remedy.Say("set --data-dir"), "no data directory given")
	}
	return nil
}
