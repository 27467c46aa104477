package main

import (
	"bytes"
	"cmp"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"symkeep/internal/render"
	"symkeep/ops"
)

// useTerminalHelp replaces the help of cobra, which scripts parse, with a help for people. They also get it without a command.
func useTerminalHelp(root *cobra.Command) {
	root.SetHelpFunc(terminalHelp)
	refuse := root.RunE
	root.RunE = func(c *cobra.Command, args []string) error {
		if len(args) > 0 {
			return refuse(c, args)
		}
		terminalHelp(c, nil)
		return &ops.ExitError{Code: ops.ExitUsage}
	}
}

// terminalHelp prints the help of a command in groups, and in the width of the terminal.
func terminalHelp(c *cobra.Command, _ []string) {
	w := c.OutOrStdout()
	writeProse(w, cmp.Or(c.Long, c.Short))
	fmt.Fprintln(w, "\nUsage:")
	if c.Runnable() && !c.DisableFlagsInUseLine { // a command made by ops.Group does nothing by itself
		render.Wrap(w, "  "+c.CommandPath()+" ", strings.TrimSpace(strings.TrimPrefix(c.UseLine(), c.CommandPath())))
	}
	if c.HasAvailableSubCommands() {
		fmt.Fprintf(w, "  %s COMMAND [--help]\n", c.CommandPath())
	}
	if c.HasExample() {
		fmt.Fprintf(w, "\nExamples:\n%s\n", c.Example) // not wrapped, so that they can be copied
	}
	commands := map[string][]string{}
	for _, sub := range c.Commands() {
		if sub.IsAvailableCommand() {
			commands[sub.Name()] = []string{sub.Name(), sub.Short}
		}
	}
	writeGroups(w, commands, commandGroups[c.CommandPath()], "commands", nil)
	flags := map[string][]string{}
	for _, set := range []*pflag.FlagSet{c.LocalFlags(), c.InheritedFlags()} {
		set.VisitAll(func(f *pflag.Flag) {
			if !f.Hidden {
				flags[f.Name] = flagRow(f)
			}
		})
	}
	writeGroups(w, flags, flagGroups[c.CommandPath()], "flags", commonFlags)
}

// writeProse breaks the paragraphs of a text anew. Paragraphs with indented lines stay as they are.
func writeProse(w io.Writer, text string) {
	for i, paragraph := range strings.Split(text, "\n\n") {
		if i > 0 {
			fmt.Fprintln(w)
		}
		if strings.Contains("\n"+paragraph, "\n ") {
			fmt.Fprintln(w, paragraph)
		} else {
			render.Wrap(w, "", paragraph)
		}
	}
}

// flagRow returns the name of a flag with its argument, and its description with its default.
func flagRow(f *pflag.Flag) []string {
	alone := pflag.NewFlagSet("", pflag.ContinueOnError)
	alone.AddFlag(f)
	name, text, _ := strings.Cut(strings.TrimSpace(flagUsages(alone)), "   ")
	return []string{name, strings.TrimSpace(text)}
}

// writeGroups writes rows by name: first the groups before, then the rows that no group names, and then the groups after.
func writeGroups(w io.Writer, rows map[string][]string, before []group, kind string, after []group) {
	rest := maps.Clone(rows)
	for _, g := range slices.Concat(before, after) {
		for name := range strings.FieldsSeq(g.names) {
			delete(rest, name)
		}
	}
	others := group{strings.ToUpper(kind[:1]) + kind[1:], strings.Join(slices.Sorted(maps.Keys(rest)), " ")}
	if len(before) > 0 {
		others.title = "Other " + kind
	}
	for _, g := range slices.Concat(before, []group{others}, after) {
		var table [][]string
		for name := range strings.FieldsSeq(g.names) {
			if row, ok := rows[name]; ok {
				table = append(table, row)
			}
		}
		if len(table) == 0 {
			continue
		}
		const indent = "  "
		var b bytes.Buffer
		_ = render.Table(render.Like(w, &b, len(indent)), table) // a buffer does not fail
		fmt.Fprintf(w, "\n%s:\n", g.title)
		for line := range strings.Lines(b.String()) {
			fmt.Fprint(w, indent, line)
		}
	}
}
