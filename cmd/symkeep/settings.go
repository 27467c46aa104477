package main

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
	"go.yaml.in/yaml/v4"

	"symkeep/internal/errmsg"
	"symkeep/internal/render/remedy"
	"symkeep/internal/sys/localpath"
	"symkeep/internal/sys/textfile"
	"symkeep/internal/sys/yamlfile"
	"symkeep/ops"
)

// applySettings gives every flag that the command line left out its value from
// the environment, else from the file of --config. It runs for every command
// before its RunE, so flags need no code of their own for it.
//
// An empty variable counts as unset. A list is separated by commas in the
// environment and is a YAML list, or for KEY=VALUE flags a map, in the file. The
// file may hold keys of other commands, so that one file serves all.
func applySettings(cmd *cobra.Command, lookup func(string) (string, bool)) error {
	if cmd.Hidden {
		return nil // commands the program runs by itself take nothing from outside
	}
	fromFile, path, err := configFile(cmd, lookup)
	if err != nil {
		return err
	}
	var bad error
	cmd.Flags().VisitAll(func(f *pflag.Flag) {
		if bad != nil || f.Changed || !fromOutside(f) || slices.ContainsFunc(f.Annotations[ops.InsteadOf], cmd.Flags().Changed) {
			return
		}
		if t, ok := f.Value.(*ops.TokenFlag); ok {
			if secret, _ := lookup("SYMKEEP_TOKEN"); secret != "" {
				t.SetSecret(secret)
				return
			}
		}
		if v, ok := lookup(ops.EnvName(f.Name)); ok && v != "" {
			if err := setText(cmd, f, v); err != nil {
				bad = ops.Usage("environment variable %s: %v", ops.EnvName(f.Name), err)
			}
			return
		}
		if node, ok := fromFile[f.Name]; ok {
			if err := setNode(cmd, f, node); err != nil {
				bad = ops.Usage("%s line %d: %s: %v", path, node.Line, f.Name, err)
			}
		}
	})
	return bad
}

// fromOutside reports whether the environment and the config file may set a flag. They cannot set --config, flags with the
// annotation ops.OnlyTyped, --help, and the --version that prints the version of symkeep.
func fromOutside(f *pflag.Flag) bool {
	_, typed := f.Annotations[ops.OnlyTyped]
	return f.Name != "config" && !typed && f.Annotations[cobra.FlagSetByCobraAnnotation] == nil
}

// configFile reads the file that --config or SYMKEEP_CONFIG names, if any.
func configFile(cmd *cobra.Command, lookup func(string) (string, bool)) (map[string]*yaml.Node, string, error) {
	path, err := cmd.Flags().GetString("config")
	if err != nil {
		return nil, "", err
	}
	if path == "" {
		path, _ = lookup(ops.EnvName("config"))
	}
	if path == "" {
		return nil, "", nil
	}
	if err := localpath.Check("--config", path); err != nil {
		return nil, path, ops.Usage("%w", err)
	}
	data, err := textfile.ReadSmall(path)
	if err != nil {
		return nil, path, ops.Usage("config: %w", err)
	}
	doc, err := yamlfile.Parse(data)
	if err != nil {
		return nil, path, ops.Usage("%s: %v", path, err)
	}
	values, err := topLevel(doc)
	if err != nil {
		return nil, path, ops.Usage("%s: %v", path, err)
	}
	known := allFlags(cmd.Root())
	for _, key := range slices.Sorted(maps.Keys(values)) {
		if !known[key] {
			return nil, path, ops.Usage("%s line %d: unknown key %q; valid keys are %s", path, values[key].Line, key, strings.Join(ownFlags(cmd), ", "))
		}
	}
	return values, path, nil
}

// isGarbledPath reports whether YAML has read the backslashes of a path as valid escapes, as in "D:\new\Logs".
func isGarbledPath(f *pflag.Flag, n *yaml.Node) bool {
	placeholder, _ := pflag.UnquoteUsage(f)
	return onlyPaths(placeholder) && n.Style == yaml.DoubleQuotedStyle && strings.ContainsAny(n.Value, "\x00\a\b\t\n\v\f\r\x1b\u0085\u00a0\u2028\u2029") ||
		slices.ContainsFunc(n.Content, func(e *yaml.Node) bool { return isGarbledPath(f, e) })
}

func topLevel(doc *yaml.Node) (map[string]*yaml.Node, error) {
	values := map[string]*yaml.Node{}
	if len(doc.Content) == 0 {
		return values, nil // an empty file
	}
	m := doc.Content[0]
	if m.Kind != yaml.MappingNode {
		return nil, fmt.Errorf("line %d: expected lines of the form key: value", m.Line)
	}
	for i := 0; i+1 < len(m.Content); i += 2 {
		key, value := m.Content[i], m.Content[i+1]
		if _, twice := values[key.Value]; twice {
			return nil, fmt.Errorf("line %d: duplicate key %q", key.Line, key.Value)
		}
		for value.Kind == yaml.AliasNode {
			value = value.Alias
		}
		values[key.Value] = value
	}
	return values, nil
}

// ownFlags names the flags of one command that a file may set.
func ownFlags(cmd *cobra.Command) []string {
	var names []string
	cmd.Flags().VisitAll(func(f *pflag.Flag) {
		if fromOutside(f) && !f.Hidden {
			names = append(names, f.Name)
		}
	})
	return names // VisitAll sorts
}

func allFlags(root *cobra.Command) map[string]bool {
	known := map[string]bool{}
	var visit func(c *cobra.Command)
	visit = func(c *cobra.Command) {
		if !c.Hidden {
			c.LocalFlags().VisitAll(func(f *pflag.Flag) { known[f.Name] = known[f.Name] || fromOutside(f) })
		}
		for _, sub := range c.Commands() {
			visit(sub)
		}
	}
	visit(root)
	return known
}

func setText(cmd *cobra.Command, f *pflag.Flag, v string) error {
	if _, ok := f.Value.(pflag.SliceValue); ok {
		vs := strings.FieldsFunc(v, func(r rune) bool { return r == ',' })
		for i := range vs {
			vs[i] = strings.TrimSpace(vs[i]) // people put a blank behind a comma
		}
		return setList(cmd, f, vs)
	}
	return cmd.Flags().Set(f.Name, v)
}

func setNode(cmd *cobra.Command, f *pflag.Flag, n *yaml.Node) error {
	_, list := f.Value.(pflag.SliceValue)
	switch {
	case n.Kind == yaml.ScalarNode && n.Tag == "!!null":
		return fmt.Errorf("the value is missing")
	case isGarbledPath(f, n):
		return errmsg.New(nil, remedy.Say(yamlfile.BackslashAdvice), "found a control character")
	case n.Kind == yaml.ScalarNode:
		return setText(cmd, f, n.Value)
	case list && n.Kind == yaml.SequenceNode:
		var vs []string
		for _, e := range n.Content {
			if e.Kind != yaml.ScalarNode {
				return fmt.Errorf("line %d: expected a plain value", e.Line)
			}
			vs = append(vs, e.Value)
		}
		return setList(cmd, f, vs)
	case list && n.Kind == yaml.MappingNode:
		var vs []string
		for i := 0; i+1 < len(n.Content); i += 2 {
			if n.Content[i+1].Kind != yaml.ScalarNode {
				return fmt.Errorf("line %d: expected a plain value", n.Content[i+1].Line)
			}
			vs = append(vs, n.Content[i].Value+"="+n.Content[i+1].Value)
		}
		return setList(cmd, f, vs)
	}
	return fmt.Errorf("expected a single value, not a list or map")
}

// setList replaces the values of a list flag and marks it as set.
func setList(cmd *cobra.Command, f *pflag.Flag, vs []string) error {
	if err := f.Value.(pflag.SliceValue).Replace(vs); err != nil {
		return err
	}
	f.Changed = true
	return nil
}
