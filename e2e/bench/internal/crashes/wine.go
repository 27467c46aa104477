//go:build linux

package crashes

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"sync"
)

// Wine is a prefix of Wine, which is set up at its first use. It is safe for concurrent use. Call Stop at the end.
type Wine struct {
	Prefix string // a folder that does not exist yet

	once sync.Once
	env  []string
	err  error
}

// Environment returns the variables with which programs run in the prefix.
func (w *Wine) Environment(ctx context.Context) ([]string, error) {
	w.once.Do(func() {
		// Without the overrides, Wine offers to download Mono and Gecko, and starts its debugger after a crash.
		w.env = append(os.Environ(), "WINEPREFIX="+w.Prefix, "WINEARCH=win64", "WINEDEBUG=-all", "DISPLAY=",
			"WINEDLLOVERRIDES=mscoree,mshtml,winemenubuilder.exe,winedbg.exe=")
		cmd := exec.CommandContext(ctx, "sh", "-c", `mkdir "$WINEPREFIX" && wineserver -p60 && wine wineboot --init`)
		cmd.Env = w.env
		if err := cmd.Run(); err != nil {
			w.err = fmt.Errorf("%s: %w", cmd, err)
		}
	})
	return w.env, w.err
}

// Stop ends the processes of the prefix.
func (w *Wine) Stop() {
	if w.env != nil {
		cmd := exec.Command("sh", "-c", "wineserver -k; wineserver -w")
		cmd.Env = w.env
		_ = cmd.Run() // the server may have ended already
	}
}
