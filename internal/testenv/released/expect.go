package released

import (
	"encoding/json"
	"os"
	"strings"

	"symkeep/internal/catalog"
)

// Nobody is the Reader of a request without a token.
const Nobody = "nobody"

// NotFound is the Result of a request that got a 404.
const NotFound = "404"

// An Answer is the response of the release to a debugger's request.
type Answer struct {
	Reader string // the name of a token
	Path   string // escaped, with a leading slash
	Result string // NotFound, or at least 16 hex digits of the content's SHA-256
}

// Answers returns the recorded responses.
func (d Data) Answers() (answers []Answer) {
	d.t.Helper()
	if d.Has("expect/keys") {
		reader := "debugger"
		if !d.Has("expect/tokens") {
			reader = Nobody
		}
		for line := range strings.Lines(d.read("expect/keys")) {
			result, path, _ := strings.Cut(strings.TrimSpace(line), " ")
			answers = append(answers, Answer{reader, path, result})
		}
		return answers
	}
	if d.Has("expect/forms") {
		for line := range strings.Lines(d.read("expect/forms")) {
			words := strings.Fields(line) // the SHA-256, the size, the path, and the forms in which the file is served
			answers = append(answers, Answer{"debugger", "/" + words[2], words[0]})
		}
		return answers
	}
	for line := range strings.Lines(d.read("expect/answers")) {
		words := strings.Fields(line)
		if len(words) == 2 {
			words = append([]string{"operator"}, words...)
		}
		answers = append(answers, Answer{words[0], "/" + words[1], words[2]})
	}
	return answers
}

// Token returns the secret of a token, such as "operator". It is empty for Nobody, and if the cluster has no tokens.
func (d Data) Token(name string) string {
	d.t.Helper()
	if name == Nobody || !d.Has("expect/tokens") {
		return ""
	}
	return strings.TrimSpace(d.read("expect/tokens/" + name))
}

// Packages returns the recorded state of each package.
func (d Data) Packages() map[catalog.PackageID]catalog.State {
	d.t.Helper()
	type lists struct{ List, Packages json.RawMessage } // each release has one of the two, as a map or a list
	var recorded struct {
		lists
		Catalog lists
	}
	if err := json.Unmarshal([]byte(d.read("expect/state.json")), &recorded); err != nil {
		d.t.Fatal(err)
	}
	type row struct {
		ID    catalog.PackageID
		State catalog.State
	}
	states := map[catalog.PackageID]catalog.State{}
	for _, list := range []json.RawMessage{recorded.List, recorded.Packages, recorded.Catalog.List, recorded.Catalog.Packages} {
		var rows []row
		var byID map[string]row
		if json.Unmarshal(list, &byID) != nil && json.Unmarshal(list, &rows) != nil {
			continue
		}
		for _, r := range byID {
			rows = append(rows, r)
		}
		for _, r := range rows {
			states[r.ID] = r.State
		}
	}
	if len(states) == 0 {
		d.t.Fatalf("release %s has recorded no packages", d.Commit)
	}
	return states
}

// Deletions returns, for some retention rules, the IDs of the packages that they deleted before the raise.
func (d Data) Deletions() map[string][]string {
	d.t.Helper()
	text, err := testdata.ReadFile("testdata/deletions.txt")
	if err != nil {
		d.t.Fatal(err)
	}
	byRule := map[string][]string{}
	for line := range strings.Lines(string(text)) {
		if columns := strings.Split(line, "\t"); columns[0] == d.Commit {
			byRule[columns[1]] = strings.Fields(columns[2])
		}
	}
	return byRule
}

func (d Data) read(name string) string {
	d.t.Helper()
	b, err := os.ReadFile(d.Path(name))
	if err != nil {
		d.t.Fatal(err)
	}
	return string(b)
}
