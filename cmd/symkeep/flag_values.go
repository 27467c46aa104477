package main

import (
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"symkeep/internal/errmsg"
	"symkeep/internal/render/remedy"
	"symkeep/ops"
)

// checkFlagValues returns a usage error if a flag would take another flag as its value, as in `--version $EMPTY --sources`. Parsed
// flags don't tell this from `--version=--sources`, so it reads the arguments that follow the name of the command.
func checkFlagValues(cmd *cobra.Command, args []string) error {
	cmd.InitDefaultHelpFlag() // this also adds the inherited flags
	flags := cmd.Flags()
	for i := 0; i+1 < len(args) && args[i] != "--"; i++ {
		f := flagNeedingValue(flags, args[i])
		if f == nil {
			continue
		}
		i++
		if next := flagName(flags, args[i]); next != "" {
			return errmsg.New(ops.ErrUsage, remedy.Say("check for an empty variable, or write --%s=VALUE if the value starts with a dash", f.Name),
				"--%s needs a value, but is followed by %s", f.Name, next)
		}
	}
	return nil
}

// flagNeedingValue returns the flag in arg if its value is the next argument, and otherwise nil.
func flagNeedingValue(flags *pflag.FlagSet, arg string) *pflag.Flag {
	f := lookupFlag(flags, arg)
	if f == nil || f.NoOptDefVal != "" {
		return nil
	}
	return f
}

// flagName returns arg without its value if it is a flag or the -- that ends the flags, and otherwise "". A sentence that only starts
// with a flag doesn't count.
func flagName(flags *pflag.FlagSet, arg string) string {
	name, _, _ := strings.Cut(arg, "=")
	isFlag := lookupFlag(flags, name) != nil && !strings.Contains(arg, " ")
	if isFlag || arg == "--" {
		return name
	}
	return ""
}

// lookupFlag returns the flag for --name or -n, or nil.
func lookupFlag(flags *pflag.FlagSet, arg string) *pflag.Flag {
	if name, ok := strings.CutPrefix(arg, "--"); ok {
		return flags.Lookup(name)
	}
	if len(arg) == 2 && arg[0] == '-' {
		return flags.ShorthandLookup(arg[1:])
	}
	return nil
}
