package ops

import (
	"context"

	"symkeep/internal/crash/dumps"
)

// OpenSysroot opens the value of a --sysroot flag. The caller must close the result.
func OpenSysroot(ctx context.Context, path string) (*dumps.Sysroot, error) {
	s, err := dumps.OpenSysroot(ctx, path)
	if err != nil && ctx.Err() == nil {
		return nil, Usage("--sysroot %s: %v; expected a directory, container image or archive that contains the crashed machine's libraries", path, err)
	}
	return s, err
}
