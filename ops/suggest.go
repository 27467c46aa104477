package ops

import (
	"cmp"
	"errors"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"symkeep/internal/errmsg"
	"symkeep/internal/render/remedy"
	"symkeep/internal/sys/spelling"
)

// maxSuggestions bounds the names that an error suggests.
const maxSuggestions = 3

// FlagError explains an error of parsing the flags of cmd: it names the flag that was meant, or the
// command, if cmd has none of the name before the flag.
func FlagError(cmd *cobra.Command, err error) error {
	if args := cmd.Flags().Args(); len(args) > 0 && cmd.HasAvailableSubCommands() {
		return needSubcommand(cmd, args)
	}
	var unknown *pflag.NotExistError
	if !errors.As(err, &unknown) {
		return Usage("%w", err)
	}
	var names []string
	cmd.Flags().VisitAll(func(f *pflag.Flag) {
		if !f.Hidden {
			names = append(names, f.Name)
		}
	})
	word := cmp.Or(unknown.GetSpecifiedShortnames(), unknown.GetSpecifiedName()) // -json is read as -j -s -o -n
	if near := closest(word, names); len(near) > 0 {
		return errmsg.New(ErrUsage, remedy.Say("did you mean --%s?", strings.Join(near, " or --")), "%w", err)
	}
	return Usage("%w", err)
}

// suggestCommands returns what may have been meant by the name of a command that cmd does not have:
// one of its own, cmd itself, or else the path of a harmless one elsewhere.
func suggestCommands(cmd *cobra.Command, name string) []string {
	if near := closest(name, commandNames(cmd)); len(near) > 0 {
		return near
	}
	if same := synonymsIn(name, commandNames(cmd)); len(same) > 0 {
		return same
	}
	if !cmd.DisableFlagsInUseLine && slices.Contains(listing, strings.ToLower(name)) { // a command made by GroupOr lists by itself
		return []string{"`" + cmd.CommandPath() + "`"}
	}
	var paths []string
	var visit func(*cobra.Command)
	visit = func(c *cobra.Command) {
		for _, sub := range c.Commands() {
			if sub.IsAvailableCommand() && isHarmless(sub) && len(closest(name, []string{sub.Name()})) > 0 {
				paths = append(paths, "`"+sub.CommandPath()+"`")
			}
			visit(sub)
		}
	}
	visit(cmd.Root())
	return paths[:min(len(paths), maxSuggestions)]
}

// harmless has the names of the commands that delete, replace and stop nothing, in whichever group they are. Only these are suggested
// in another group, where the same word has a different object. A new name is not suggested until it is added here.
var harmless = []string{
	"accepted", "alarms", "audit", "check", "compare", "create", "fetch", "find", "findings", "list", "members", "missing", "pin", "plan",
	"preview", "push", "queue", "rules", "show", "status", "symbolicate", "test", "undelete", "usage", "verify", "version", "wait", "whoami",
}

// isHarmless reports whether a command is harmless, or is a group with such a command.
func isHarmless(cmd *cobra.Command) bool {
	return slices.Contains(harmless, cmd.Name()) || slices.ContainsFunc(cmd.Commands(), isHarmless)
}

// explainMissing says how to do what a missing command of a group would do. It is empty if it doesn't know.
func explainMissing(cmd *cobra.Command, name string) remedy.Remedy {
	isLike := func(group string, names ...string) bool { return cmd.Name() == group && len(closest(name, names)) > 0 }
	switch {
	case isLike("token", "rotate", "renew", "replace", "regenerate"):
		return remedy.Say("to replace a token, run `symkeep token create`, give the new token to its users, and then run `symkeep token revoke ID` for the old one")
	case isLike("backup", "status", "show", "info"):
		return remedy.Say("to see the backup location and the age of the latest backup, run `symkeep bucket status`")
	}
	return remedy.Remedy{}
}

// listing has the names of commands that list something.
var listing = []string{"list", "show", "rules", "members", "ls"}

// synonyms has the names that different commands use for the same action.
var synonyms = [][]string{
	{"delete", "remove", "revoke", "clear", "rm"},
	listing,
	{"create", "add", "set", "new"},
	{"undelete", "restore"},
}

// synonymsIn returns those of the names that mean the same as word.
func synonymsIn(word string, names []string) []string {
	for _, same := range synonyms {
		if slices.Contains(same, strings.ToLower(word)) {
			return slices.DeleteFunc(names, func(name string) bool { return !slices.Contains(same, name) })
		}
	}
	return nil
}

func commandNames(cmd *cobra.Command) []string {
	var names []string
	for _, c := range cmd.Commands() {
		if c.IsAvailableCommand() {
			names = append(names, c.Name())
		}
	}
	return names
}

// closest returns the names that differ least from word: in one letter of three, or by what follows. It
// returns none if none is close.
func closest(word string, names []string) []string {
	word = strings.ToLower(word)
	best, found := max(1, len(word)/3), []string(nil)
	for _, name := range names {
		d := spelling.Distance(word, name)
		if len(word) > 1 && strings.HasPrefix(name, word) {
			d = min(d, 1)
		}
		if d < best {
			best, found = d, nil
		}
		if d == best {
			found = append(found, name)
		}
	}
	slices.Sort(found)
	return found[:min(len(found), maxSuggestions)]
}
