package main

import (
	"cmp"
	_ "embed"
	"flag"
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

var update = flag.Bool("update", false, "rewrite generated files")

const configurationPage = "../../docs/configuration.md"

//go:embed testdata/reference_intro.txt
var referenceIntro string

const flagTableHead = "\n| Flag | Description |\n| --- | --- |\n"

// visibleCommands returns c and all its descendants that appear in the help.
func visibleCommands(c *cobra.Command) []*cobra.Command {
	all := []*cobra.Command{c}
	for _, sub := range c.Commands() {
		if sub.IsAvailableCommand() {
			all = append(all, visibleCommands(sub)...)
		}
	}
	return all
}

// visibleFlags returns the local and inherited flags that appear in a command's help, except --help.
func visibleFlags(c *cobra.Command) (flags []*pflag.Flag) {
	for _, set := range []*pflag.FlagSet{c.LocalFlags(), c.InheritedFlags()} {
		set.VisitAll(func(f *pflag.Flag) {
			if !f.Hidden && f.Name != "help" {
				flags = append(flags, f)
			}
		})
	}
	return flags
}

// renderConfiguration returns the CLI reference as Markdown.
func renderConfiguration() string {
	root := newTree()
	root.InitDefaultVersionFlag()
	whoami, _, _ := root.Find([]string{"whoami"}) // has the common flags and no others
	var commonRows []string
	for _, f := range visibleFlags(whoami) {
		commonRows = append(commonRows, markdownFlagRow(f))
	}
	b := &strings.Builder{}
	b.WriteString(referenceIntro + flagTableHead + strings.Join(commonRows, ""))
	for _, c := range visibleCommands(root) {
		writeCommandSection(b, c)
		writeFlagTable(b, c, commonRows)
	}
	return b.String()
}

// writeCommandSection writes a command's heading, description, usage, examples and subcommands.
func writeCommandSection(b *strings.Builder, c *cobra.Command) {
	fmt.Fprintf(b, "\n## `%s`\n", c.CommandPath())
	description := cmp.Or(c.Long, capitalize(c.Short)+".")
	for paragraph := range strings.SplitSeq(description, "\n\n") {
		prose, list, hasList := strings.Cut("\n"+paragraph, "\n  ")
		if prose != "" {
			fmt.Fprintln(b, markdownProse(prose))
		}
		if hasList {
			fmt.Fprintf(b, "\n```text\n%s\n```\n", unindent(list))
		}
	}
	c.InitDefaultHelpFlag() // as --help does; the usage line depends on it
	usage := c.UseLine()
	if c.DisableFlagsInUseLine {
		usage += " COMMAND"
	}
	fmt.Fprintf(b, "\nUsage:\n\n```text\n%s\n```\n", usage)
	if len(c.Aliases) > 0 {
		fmt.Fprintf(b, "\nAlias: `%s`\n", strings.Join(c.Aliases, "`, `"))
	}
	if c.HasExample() {
		fmt.Fprintf(b, "\nExamples:\n\n```sh\n%s\n```\n", unindent(c.Example))
	}
	if c.HasAvailableSubCommands() {
		b.WriteString("\n| Command | Description |\n| --- | --- |\n")
	}
	for _, sub := range c.Commands() {
		if sub.IsAvailableCommand() {
			anchor := strings.ReplaceAll(sub.CommandPath(), " ", "-")
			fmt.Fprintf(b, "| [`%s`](#%s) | %s |\n", sub.Name(), anchor, cell(markdownProse(capitalize(sub.Short))))
		}
	}
}

// writeFlagTable describes a command's own flags, and lists its common flags by name.
func writeFlagTable(b *strings.Builder, c *cobra.Command, commonRows []string) {
	var rows, common []string
	for _, f := range visibleFlags(c) {
		row := markdownFlagRow(f)
		if slices.Contains(commonRows, row) {
			common = append(common, "`--"+f.Name+"`")
		} else {
			rows = append(rows, row)
		}
	}
	if len(rows) > 0 {
		b.WriteString(flagTableHead + strings.Join(rows, ""))
	}
	fmt.Fprintf(b, "\n[Common flags](#common-flags): %s\n", strings.Join(common, ", "))
}

func markdownFlagRow(f *pflag.Flag) string {
	row := flagRow(f)
	name := "`" + strings.TrimPrefix(row[0], "-"+f.Shorthand+", ") + "`"
	if f.Shorthand != "" {
		name += " or `-" + f.Shorthand + "`"
	}
	return fmt.Sprintf("| %s | %s |\n", cell(name), cell(markdownProse(capitalize(row[1]))))
}

// codeInHelp matches the parts of a help text that are shown as code: text in backticks, flags and URLs.
var codeInHelp = regexp.MustCompile("`[^`]+`" + `|--[a-z][a-z-]*(=[A-Za-z]+)?|[?\w=]+://\S*[^\s.,;)]`)

// markdownProse converts help text to Markdown, escaping everything that is not code.
func markdownProse(text string) string {
	var b strings.Builder
	end := 0
	for _, span := range codeInHelp.FindAllStringIndex(text, -1) {
		b.WriteString(markdown.Replace(text[end:span[0]]))
		b.WriteString("`" + strings.Trim(text[span[0]:span[1]], "`") + "`")
		end = span[1]
	}
	return b.String() + markdown.Replace(text[end:])
}

func capitalize(s string) string { return strings.ToUpper(s[:1]) + s[1:] }

func unindent(s string) string { return strings.ReplaceAll(strings.TrimPrefix(s, "  "), "\n  ", "\n") }

func cell(s string) string { return strings.ReplaceAll(s, "|", `\|`) }

// TestReferenceIsComplete compares the published page with the output of --help, independently of the generator.
func TestReferenceIsComplete(t *testing.T) {
	if *update {
		t.Skip("the page is being regenerated")
	}
	page, err := os.ReadFile(configurationPage)
	if err != nil {
		t.Fatal(err)
	}
	flagName := regexp.MustCompile(`(?m)^  (?:-., |    )(--[a-z-]+)`)
	leaves(newTree(), func(c *cobra.Command) {
		_, section, _ := strings.Cut(string(page), "\n## `"+c.CommandPath()+"`\n")
		section, _, _ = strings.Cut(section, "\n## ")
		help := c.UsageString()
		want := append(strings.Split(c.Example, "\n"), c.UseLine())
		for _, match := range flagName.FindAllStringSubmatch(help, -1) {
			if match[1] != "--help" {
				want = append(want, "`"+match[1])
			}
		}
		for _, text := range want {
			if !strings.Contains(section, strings.TrimSpace(text)) {
				t.Errorf("the section for %s is missing %q", c.CommandPath(), text)
			}
		}
	})
}

func TestConfigurationPage(t *testing.T) {
	want := renderConfiguration()
	if *update {
		if err := os.WriteFile(configurationPage, []byte(want), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	if got, err := os.ReadFile(configurationPage); err != nil || string(got) != want {
		t.Errorf("docs/configuration.md is outdated (%v): run `go test ./cmd/symkeep -run TestConfigurationPage -update`", err)
	}
}
