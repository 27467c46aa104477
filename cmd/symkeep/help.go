package main

import (
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"symkeep/ops"
)

func init() { cobra.AddTemplateFunc("flagUsages", flagUsages) }

// usageTemplate is the one of cobra, with flags as flagUsages lists them.
func usageTemplate(root *cobra.Command) string {
	return strings.NewReplacer(
		".LocalFlags.FlagUsages", "flagUsages .LocalFlags", ".InheritedFlags.FlagUsages", "flagUsages .InheritedFlags",
	).Replace(root.UsageTemplate())
}

// flagUsages lists flags for a help text. A switch is --json there, where pflag has --json[=true|false].
func flagUsages(flags *pflag.FlagSet) string {
	shown := pflag.NewFlagSet("", pflag.ContinueOnError)
	flags.VisitAll(func(f *pflag.Flag) {
		plain := *f
		plain.Usage += commandLineOnlyNote(f)
		if f.Value.Type() == "bool" {
			plain.Value = switchValue{f.Value}
		}
		shown.AddFlag(&plain)
	})
	return shown.FlagUsages()
}

// commandLineOnlyNote returns the help suffix for a flag that ignores the environment and the configuration file, or "".
func commandLineOnlyNote(f *pflag.Flag) string {
	if _, ok := f.Annotations[ops.OnlyTyped]; ok {
		return " (command line only)"
	}
	return ""
}

// switchValue hides from pflag that the value of a switch may be left out.
type switchValue struct{ pflag.Value }
