// Package service is `symkeep service`, which runs one node as a service of Windows.
package service

import (
	"context"
	"encoding/json"
	"io"

	"github.com/spf13/cobra"

	"symkeep/ops"
)

// A Host connects a node to the service in which it runs.
type Host struct {
	Log    io.Writer
	Opened func(dataDir string) // the node calls it once, when it has opened its data and ports
}

// A Node runs a node with a configuration file until ctx ends, and returns the exit status.
type Node func(ctx context.Context, config string, h Host) int

// Command returns `symkeep service`.
func Command(env ops.Env, node Node) *cobra.Command {
	group := ops.Group("service", "run a node as a Windows service")
	add := func(name, state, short string, do func(context.Context, io.Writer) error) *cobra.Command {
		var asJSON bool
		c := &cobra.Command{
			Use: name, Short: short, Example: "  symkeep service " + name, Args: ops.Args(0, 0, ""),
			RunE: func(c *cobra.Command, _ []string) error {
				if !asJSON {
					return do(c.Context(), env.Stdout)
				}
				if err := do(c.Context(), io.Discard); err != nil {
					return err
				}
				return json.NewEncoder(env.Stdout).Encode(map[string]string{"state": state})
			},
		}
		c.Flags().BoolVar(&asJSON, "json", false, "print JSON, one object per line")
		group.AddCommand(c)
		return c
	}
	add("install", "installed", "install the Windows service, or upgrade it while it is stopped", install).Long =
		"Install symkeep as a Windows service that starts automatically, about two minutes after boot. The\n" +
			"command copies the executable to %ProgramFiles%\\symkeep and adds that directory to PATH.\n\n" +
			"Data and logs are stored in %ProgramData%\\symkeep. To configure the node, edit symkeep.yaml in\n" +
			"that directory, which accepts the flags of `symkeep node`. Reinstalling keeps your data and\n" +
			"settings."
	add("start", "running", "start the service and wait until it is running", start)
	add("stop", "stopped", "stop the service and wait for it to exit", stop)
	add("remove", "removed", "stop and remove the service, keeping its data", remove)
	add("run", "stopped", "run the node for the service manager", func(context.Context, io.Writer) error { return run(node) }).Hidden = true
	return group
}
