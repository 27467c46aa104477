package main

import (
	"fmt"
	"io"
	"runtime"
	"runtime/debug"

	"github.com/spf13/cobra"

	"symkeep/ops"
)

// versionNumber is the semantic version of this source tree. It is defined only here: release scripts ask the built binary.
const versionNumber = "0.8.0"

// These variables can be set with the linker's -X flag.
var (
	version  string // replaces the whole version
	revision string // the abbreviated Git commit, followed by ".dirty" if there are uncommitted changes
)

func newVersionCommand(env ops.Env) *cobra.Command {
	return &cobra.Command{
		Use:   "version",
		Short: "print the symkeep version",
		Long: "Print the symkeep version, the Go version and the platform. If symkeep was built from a Git\n" +
			"checkout, its version includes the commit, in the form MAJOR.MINOR.PATCH+gCOMMIT.",
		Example: "  symkeep version",
		Args:    ops.Args(0, 0, ""),
		RunE: func(*cobra.Command, []string) error {
			_, err := io.WriteString(env.Stdout, versionLine())
			return err
		},
	}
}

func versionLine() string {
	return fmt.Sprintf("symkeep %s %s %s/%s\n", buildVersion(), runtime.Version(), runtime.GOOS, runtime.GOARCH)
}

// buildVersion returns the version of this binary as one word, such as 1.2.0+g1a2b3c4d.
func buildVersion() string {
	if version != "" {
		return version
	}
	var settings []debug.BuildSetting
	if info, ok := debug.ReadBuildInfo(); ok {
		settings = info.Settings
	}
	return versionNumber + buildMetadata(revision, settings)
}

// buildMetadata returns the version suffix that identifies the commit, or "" if the commit is unknown. It prefers the revision
// passed to the linker, and falls back to the one that go build recorded.
func buildMetadata(linkedRevision string, settings []debug.BuildSetting) string {
	if linkedRevision != "" {
		return "+g" + linkedRevision
	}
	recorded := map[string]string{}
	for _, s := range settings {
		recorded[s.Key] = s.Value
	}
	if recorded["vcs"] != "git" || recorded["vcs.revision"] == "" {
		return ""
	}
	suffix := fmt.Sprintf("+g%.8s", recorded["vcs.revision"])
	if recorded["vcs.modified"] == "true" {
		suffix += ".dirty"
	}
	return suffix
}
