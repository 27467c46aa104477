package main

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"symkeep/internal/render"
	"symkeep/ops"
)

// completionTimeout bounds how long the Tab key waits for a server.
const completionTimeout = 3 * time.Second

// prepareCompletion lets a shell complete the values of flags and arguments of a command and its subcommands.
func prepareCompletion(c *cobra.Command, lookup func(string) (string, bool)) {
	c.LocalFlags().VisitAll(func(f *pflag.Flag) {
		placeholder, usage := pflag.UnquoteUsage(f)
		f.Usage = usage // shells would show the backticks
		if placeholder == "" || isPath(placeholder) {
			return
		}
		source := flagValues[f.Name]
		if source == nil {
			source = placeholderValues[placeholder]
		}
		_ = c.RegisterFlagCompletionFunc(f.Name, completion(source, lookup)) // fails only for a second call
	})
	if _, arguments, _ := strings.Cut(c.Use, " "); !c.HasSubCommands() && !isPath(arguments) && c.ValidArgsFunction == nil {
		c.ValidArgsFunction = completion(argumentValues(c, arguments), lookup)
	}
	for _, sub := range c.Commands() {
		prepareCompletion(sub, lookup)
	}
}

// isPath reports whether the placeholders of a help text stand for files, which the shell completes itself.
func isPath(placeholders string) bool {
	return slices.ContainsFunc([]string{"FILE", "DIR", "PATH", "GLOB", "FROM=TO", "OPTION"}, func(word string) bool { return strings.Contains(placeholders, word) })
}

// completion offers the values of a source that begin with the typed text. After a comma it completes the next element of
// a list. If the source is nil or fails, it offers nothing.
func completion(source valueSource, lookup func(string) (string, bool)) cobra.CompletionFunc {
	return func(c *cobra.Command, _ []string, typed string) (offers []string, _ cobra.ShellCompDirective) {
		const directive = cobra.ShellCompDirectiveNoFileComp | cobra.ShellCompDirectiveKeepOrder
		if source == nil || applySettings(c, lookup) != nil {
			return nil, directive
		}
		applyLogin(c, lookup)
		ctx, cancel := context.WithTimeout(c.Context(), completionTimeout)
		defer cancel()
		done := typed[:strings.LastIndex(typed, ",")+1]
		typed = typed[len(done):]
		for _, v := range source(ctx, completing{ops.ServersOf(c.Flags()), c.Flags(), typed}) {
			offer := strings.TrimSuffix(done+render.CleanLine(v.text)+"\t"+render.CleanLine(v.about), "\t")
			if v.text != "" && strings.HasPrefix(strings.ToLower(v.text), strings.ToLower(typed)) && !slices.Contains(offers, offer) {
				offers = append(offers, offer)
			}
		}
		return offers, directive
	}
}
