package main

import (
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"symkeep/internal/errmsg"
)

func allCommands(c *cobra.Command) []*cobra.Command {
	all := []*cobra.Command{c}
	for _, sub := range c.Commands() {
		all = append(all, allCommands(sub)...)
	}
	return all
}

// TestSuggestionsDestroyNothing types the name of every command in every group. Commands that change something accept --yes, so an
// error may name one of those in another group only if it is listed here.
func TestSuggestionsDestroyNothing(t *testing.T) {
	adding := []string{"symkeep token create", "symkeep package pin", "symkeep package undelete", "symkeep bucket compare", "symkeep notify test"}
	root := newTree()
	all, suggested := allCommands(root), 0
	quoted := regexp.MustCompile("`(symkeep [a-z -]+)`")
	for _, group := range all {
		for _, typed := range all {
			if !group.HasSubCommands() {
				continue
			}
			err := group.RunE(group, []string{typed.Name()})
			for _, match := range quoted.FindAllStringSubmatch(errmsg.Line(err), -1) {
				c, _, _ := root.Find(strings.Fields(match[1])[1:])
				suggested++
				if c.Parent() != group && c.Flags().Lookup("yes") != nil && !slices.Contains(adding, match[1]) {
					t.Errorf("%s %s: %v", group.CommandPath(), typed.Name(), err)
				}
			}
		}
	}
	if suggested == 0 {
		t.Error("no error suggests a command in another group")
	}
}
