package yamlfile_test

import (
	"fmt"
	"reflect"
	"strings"
	"testing"

	"symkeep/internal/errmsg"
	"symkeep/internal/sys/yamlfile"
)

func TestSyntaxErrors(t *testing.T) {
	for text, want := range map[string]string{
		"server:\n\t- http://a\n":                   "line 2 is indented with a tab",
		"name: a\n\tzone: b\n":                      "line 2 is indented with a tab",
		"server:\r\n  \t- http://a\r\n":             "line 2 is indented with a tab",
		"a: '*, *'\nb: [x, *.pdb]\n":                "line 2 has a value that begins with *; put the value in quotes",
		"a: b # *c, *d\nb:\n  - *acme\n":            "line 3 has a value that begins with *; put the value in quotes",
		"# a\n\na: 1\nb: []\n  - c: d\n    e: f\n":  "line 5: did not find expected key; to add entries",
		"a:\n  - b: 1\n    c: 2\n\n   d: 3\ne: 4\n": "line 5: did not find",
		"a: [1,\n  2]\nb: \"c\nd: e\n":              "line 3: found unexpected end",
		"a: 1\nb: \x01\n":                           "line 2: control characters",
		"```yaml\na: 1\n```":                        "line 1: found character that cannot start any token; remove the Markdown",
		"a:\u00a01\nb: 2\n":                         "no-break spaces",
		"a: 1\nb: \"D:\\symbols\"\n":                "line 2: found unknown escape character; backslashes",
		"a: b\nc: \xe9\n":                           "line 2: not UTF-8",
		"a: b\n---\nc: d\n":                         "line 3: the file must contain only one",
	} {
		if _, err := yamlfile.Parse([]byte(text)); err == nil || !strings.Contains(errmsg.Line(err), want) {
			t.Errorf("Parse(%q) = %v, want an error with %q", text, err, want)
		}
	}
}

type entry struct {
	Name   string            `yaml:"name"`
	Tags   []string          `yaml:"tags,omitempty"`
	Claims map[string]string `yaml:"claims"`
	Own    bool              `yaml:"own"`
}

type document struct {
	Replicas *int    `yaml:"replicas"`
	Entries  []entry `yaml:"entries"`
}

func decode(t *testing.T, text string) (d document, lines yamlfile.Lines, problems []yamlfile.Problem) {
	t.Helper()
	doc, err := yamlfile.Parse([]byte(text))
	if err != nil {
		t.Fatal(err)
	}
	lines, problems = yamlfile.Decode(doc, &d)
	return d, lines, problems
}

func TestDecode(t *testing.T) {
	got, lines, problems := decode(t, `replicas: "010"
entries:
  - name: 1.10
    tags: &tags one
    own: yes
  - tags: *tags
    claims: {id: 0123, protected: True}
`)
	want := document{new(10), []entry{
		{Name: "1.10", Tags: []string{"one"}, Own: true},
		{Tags: []string{"one"}, Claims: map[string]string{"id": "0123", "protected": "true"}},
	}}
	if problems != nil || !reflect.DeepEqual(got, want) {
		t.Errorf("Decode = %+v, %v, want %+v", got, problems, want)
	}
	for path, want := range map[string]int{"entries": 2, "entries.0.own": 5, "entries.1.own": 6, "other": 1} {
		if got := lines.Of(path); got != want {
			t.Errorf("the line of %s is %d, want %d", path, got, want)
		}
	}
}

func TestDecodeProblems(t *testing.T) {
	for text, want := range map[string]string{
		"replica: 1":                       `1 unknown key "replica"; did you mean replicas?`,
		"entries:\n- x: 1":                 `2 entries: unknown key "x"; the valid keys are name, tags, claims, own`,
		"replicas: 1\nreplicas: 2":         "2 the key \"replicas\" is already set in line 1",
		"replicas: 2.5":                    "1 replicas: expected a whole number",
		"replicas:":                        "1 replicas: the value is missing",
		"entries:\n# - name: a":            "1 entries: the list is missing",
		"entries: {name: a}":               "1 entries: expected a list",
		"entries:\n- tags: a, b":           "2 tags: expected a list",
		"entries:\n- tags: []":             "2 tags: the value is empty",
		"entries:\n- tags: [a, '']":        "2 tags: the value is empty",
		"entries:\n- name: !acme":          "2 name: put a value that begins with ! in quotes",
		"entries:\n- name: [a]":            "2 name: expected a single value",
		"entries:\n- own: maybe":           "2 own: expected true or false",
		"entries:\n- claims: {a: b, a: c}": "2 claims: the key \"a\" is already set",
		"- a":                              "1 expected lines of the form",
		"entries:\n- &e {tags: [" + strings.Repeat("a,", 1000) + "]}\n" + strings.Repeat("- *e\n", 1000): "1 the file has more than",
	} {
		_, _, problems := decode(t, text)
		if len(problems) != 1 || !strings.HasPrefix(fmt.Sprint(problems[0].Line, " ", problems[0].Text), want) {
			t.Errorf("Decode(%.60q) = %v, want %s", text, problems, want)
		}
	}
}
