package ops

import (
	"context"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"symkeep/internal/errmsg"
	"symkeep/internal/render"
	"symkeep/internal/render/remedy"
)

// An Env is what commands need of their surroundings.
type Env struct {
	Stdout   io.Writer
	Stderr   io.Writer
	Terminal io.Reader        // standard input, if a person can answer a question on standard error; otherwise nil
	User     string           // who deletes, for the record; may be empty
	Now      func() time.Time // for rates and estimates

	// ReadSecret reads a line from standard input. On a terminal it prints the prompt, and does not show the line.
	ReadSecret func(ctx context.Context, prompt string) (string, error)
	LoginFile  string // path of the stored login; empty if the user has no configuration folder

	Offline Offline
}

// Commands returns the top-level commands of this package.
func Commands(env Env) []*cobra.Command {
	return []*cobra.Command{
		loginCommand(env),
		logoutCommand(env),
		whoamiCommand(env),
		packageCommand(env),
		findingsCommand(env),
		tokenCommand(env),
		bucketCommand(env),
		missingCommand(env),
		notifyCommand(env),
		retentionCommand(env),
		settingsCommand(env),
		usageCommand(env),
		fsckCommand(env),
	}
}

// Group makes a command that only has others below it. Called without one of
// them it is a usage error.
func Group(use, short string, subs ...*cobra.Command) *cobra.Command {
	c := &cobra.Command{
		Use: use, Short: short, Args: cobra.ArbitraryArgs, RunE: needSubcommand,
		DisableFlagsInUseLine: true,
	}
	c.AddCommand(subs...)
	return c
}

// GroupOr makes a command that does something by itself and has others below it.
func GroupOr(alone *cobra.Command, subs ...*cobra.Command) *cobra.Command {
	run := alone.RunE
	alone.Args = cobra.ArbitraryArgs
	alone.RunE = func(cmd *cobra.Command, args []string) error {
		if len(args) > 0 {
			return needSubcommand(cmd, args)
		}
		return run(cmd, args)
	}
	alone.AddCommand(subs...)
	return alone
}

func needSubcommand(cmd *cobra.Command, args []string) error {
	all := strings.Join(commandNames(cmd), ", ")
	if len(args) == 0 {
		return Usage("no command given: expected one of %s", all)
	}
	if advice := explainMissing(cmd, args[0]); !advice.IsZero() && len(closest(args[0], commandNames(cmd))) == 0 {
		return errmsg.New(ErrUsage, advice, "unknown command %q", args[0])
	}
	if near := suggestCommands(cmd, args[0]); len(near) > 0 {
		return errmsg.New(ErrUsage, remedy.Say("did you mean %s?", strings.Join(near, " or ")), "unknown command %q", args[0])
	}
	return Usage("unknown command %q: expected one of %s", args[0], all)
}

// Args makes a check of the number of arguments; max -1 means any number.
func Args(min, max int, names string) cobra.PositionalArgs {
	return func(_ *cobra.Command, args []string) error {
		if len(args) < min || max >= 0 && len(args) > max {
			if max == 0 {
				return Usage("unexpected argument %q", args[0])
			}
			return Usage("got %s, expected %s", render.Count(len(args), "argument"), names)
		}
		return nil
	}
}

// JSONFlag adds --json.
func JSONFlag(f *pflag.FlagSet, json *bool) {
	f.BoolVar(json, "json", false, "print JSON, one object per line")
}

// A Printer writes answers as JSON lines or for people.
type Printer struct {
	Env  Env
	JSON bool
}

// Print writes v as JSON, or else calls text.
func (p Printer) Print(v any, text func(w io.Writer) error) error {
	if p.JSON {
		return render.WriteJSON(p.Env.Stdout, v)
	}
	return text(p.Env.Stdout)
}

// Line writes v as JSON, or else one line of text.
func (p Printer) Line(v any, format string, args ...any) error {
	return p.Print(v, func(w io.Writer) error {
		_, err := fmt.Fprintf(w, format+"\n", args...)
		return err
	})
}
