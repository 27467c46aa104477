package settings

import (
	"errors"
	"fmt"
	"strings"

	"go.yaml.in/yaml/v4"

	"symkeep/internal/sys/defuse"
	"symkeep/internal/sys/lazyre"
)

const introduction = `symkeep settings. Edit this file, then run: symkeep settings apply FILE
A section replaces the cluster's settings. Remove a section to leave those as they are.
Tokens and secrets are not in this file. A "secret" key is only the name of one on the nodes.`

const aboutHidden = `{hidden} keeps a stored URL that may contain a secret, so it works only on this cluster.
To move the rule, write {secret} in place of the secret, and put that in the --notify-secrets file.`

// A sectionHelp has the comments of a section. The example is printed only while the section is empty.
type sectionHelp struct{ about, example string }

var help = map[string]sectionHelp{
	"access": {about: `Which requests need a token: "token" or "open".
api covers commands, pushes and metrics, and debuggers covers symbol downloads.
With "auto", source files need a token whenever the API does.`},
	"url":      {"The address in notifications and on the Connect page.", "url: https://symbols.example.org"},
	"policy":   {about: "Finding codes that never fail a push (allow) or always do (deny). See: symkeep findings"},
	"replicas": {about: "How many nodes store each file."},
	"repair": {about: `How long a node can be down before its replicas are rebuilt elsewhere. Add rate or
scrub-rate, such as 50MiB/s, to limit repairs or integrity checks.`},
	"mail": {"The sender and the default recipients of emails. Each node also needs --smtp-url.", `mail:
  from: symkeep@example.org
  to: [builds@example.org]`},
	"notifications": {"More emails, webhooks and commit statuses. See: symkeep notify set --help", `notifications:
  - name: app
    products: [app]
    to: [author, app@example.org]
  - name: chat
    events: [failed, fixed, alarm]
    webhook: https://hooks.slack.com/services/{secret}
    secret: slack`},
	"retention": {"Which builds are kept. The first rule that matches decides. See: symkeep retention set --help", `retention:
  - version=*nightly* last=10 days=30`},
	"pin-tags": {about: "Builds of these Git tags are never deleted. '!PATTERN' excludes tags. A change unpins nothing."},
	"trust": {"CI jobs and people who log in with OpenID Connect. See: symkeep cluster trust add --help", `trust:
  - label: acme/app
    github: 123456789
    claims: {ref: refs/heads/main}
    role: push-only
    products: [app]`},
	"upstreams": {"Other symbol servers, which are asked in this order. See: symkeep upstream add --help", `upstreams:
  - name: microsoft
    never: [acme*]
  - name: former
    url: https://old.example.org/symbols
    own: true`},
	"public-names":   {"Vendors' file names that upstreams may receive, even if you have pushed such files.", "public-names: [steam_api64]"},
	"ignored-misses": {"File names that the list of missing symbols leaves out.", "ignored-misses: [driver*.pdb]"},
	"bucket": {`Continuous backups to S3 or Azure; for a directory, start the nodes with --backup-dir. With a
keep-local such as 30d, older files are stored only in the backup. See: symkeep bucket set --help`, `bucket:
  url: s3://acme-symbols/prod?region=eu-west-1`},
}

// commented returns the text that `symkeep settings show` prints.
func commented(s state) string {
	var b strings.Builder
	writeComment(&b, introduction)
	for _, section := range sectionsOf(fileOf(s).withoutSecrets()) {
		b.WriteByte('\n')
		h := help[section.name]
		writeComment(&b, h.about)
		if section.name == "bucket" && s.bucket.IsDirectory() {
			writeComment(&b, "While url is empty, backups go to the nodes' --backup-dir, "+s.bucket.URL)
		} else if h.example != "" && isUnset(section.value) {
			writeComment(&b, "For example:\n  "+strings.ReplaceAll(h.example, "\n", "\n  "))
		}
		text := encode(pair(section.name, section.value))
		if section.name == "notifications" && strings.Contains(text, hiddenPath) {
			writeComment(&b, aboutHidden)
		}
		b.WriteString(text)
	}
	return defuse.JSON(b.String()) // its escapes are valid in the quotes that nodeOf adds
}

func writeComment(b *strings.Builder, text string) {
	for line := range strings.SplitSeq(text, "\n") {
		fmt.Fprintf(b, "# %s\n", line)
	}
}

// isUnset reports whether a value is an empty text or list, or a mapping that begins with one.
func isUnset(n *yaml.Node) bool {
	if n.Kind == yaml.MappingNode {
		return isUnset(n.Content[1])
	}
	return n.Value == "" && len(n.Content) == 0
}

// A section is a top-level key of a file.
type section struct {
	name  string
	value *yaml.Node
}

func sectionsOf(f file) (sections []section) {
	pairs := nodeOf(f).Content
	for i := 0; i < len(pairs); i += 2 {
		sections = append(sections, section{pairs[i].Value, pairs[i+1]})
	}
	return sections
}

// nodeOf converts a part of a file to YAML.
func nodeOf[T any](value T) *yaml.Node {
	// Encode writes text and parses it again. Without the flow style, it fails for some values with a line break.
	type wrapper struct {
		Value T `yaml:"value,flow"`
	}
	var n yaml.Node
	if err := n.Encode(wrapper{value}); err != nil {
		panic(err) // a file contains only texts, numbers and booleans
	}
	setStyle(n.Content[1], 0)
	return n.Content[1]
}

var pemText = lazyre.New(`^(-----[A-Z ]+-----\n|[0-9A-Za-z+/=]+\n)+$`)

// setStyle puts each key and each entry of a section on its own line. depth is 0 for a file, and 1 for its sections.
func setStyle(n *yaml.Node, depth int) {
	switch {
	case defuse.Text(n.Value) != n.Value: // the CLI would alter it to protect terminals and CI systems
		n.Style = yaml.DoubleQuotedStyle
	case pemText().MatchString(n.Value):
		n.Style = yaml.LiteralStyle
	case n.Kind == yaml.SequenceNode && depth > 1:
		n.Style = yaml.FlowStyle
	case n.Style != yaml.DoubleQuotedStyle:
		n.Style = 0 // the encoder adds single quotes where they are still needed
	}
	for _, child := range n.Content {
		setStyle(child, depth+1)
	}
}

func pair(key string, value *yaml.Node) *yaml.Node {
	return &yaml.Node{Kind: yaml.MappingNode, Content: []*yaml.Node{{Kind: yaml.ScalarNode, Value: key}, value}}
}

func encode(n *yaml.Node) string {
	var b strings.Builder
	e := yaml.NewEncoder(&b)
	e.SetIndent(2)
	if err := errors.Join(e.Encode(n), e.Close()); err != nil {
		panic(err) // the node comes from nodeOf
	}
	return b.String()
}

// oneLine returns a value without line breaks.
func oneLine(n *yaml.Node) string {
	flat := *n
	if n.Kind != yaml.ScalarNode {
		flat.Style = yaml.FlowStyle
	}
	return strings.TrimSpace(encode(&flat))
}

// textOf returns the text by which two entries of a list are compared.
func textOf[T any](entry T) string { return oneLine(nodeOf(entry)) }
