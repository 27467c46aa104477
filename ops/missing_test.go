package ops_test

import (
	"bytes"
	"io"
	"net/http"
	"strings"
	"testing"
	"time"

	"symkeep/internal/api"
	"symkeep/internal/render"
	"symkeep/ops"
)

func TestMissing(t *testing.T) {
	at := time.Date(2026, 12, 23, 1, 2, 3, 0, time.UTC)
	answer := api.MissingSymbols{
		Missing: []api.MissingSymbol{
			{Module: "app\x1b.pdb", Role: api.KeyDebug, ID: "AB1", Own: true, Count: 1234, Last: at, Answer: api.AnswerNeverSeen, Near: []api.NearMiss{{Relation: api.OtherID, Product: "app", Version: "1.2"}}},
			{Role: api.KeyImage, ID: "cd", Count: 1, Last: at, Answer: api.AnswerNeverSeen},
		},
		Total: 12, Ignored: []string{"x*"}, Silent: []string{"n2"}, Days: []api.MissesOfDay{{Day: "2026-11-23"}},
	}
	nothing := api.MissingSymbols{Days: answer.Days}
	const table = "MODULE    FILE   ID   REQUESTS  LAST        WHY\n" +
		"app?.pdb  debug  AB1  1,234     2026-12-23  other-id in app 1.2\n" +
		"OTHER MODULE  FILE   ID  REQUESTS  LAST        WHY\n" +
		"-             image  cd  1         2026-12-23  never-seen\n" +
		"and 10 more: use --limit 0 to list all, or --module\n"
	for _, tt := range []struct {
		args, asked  string
		answer       api.MissingSymbols
		want, stderr string
	}{
		{"", "limit=100", answer, table, "these nodes did not respond, so their requests are not included: n2\n"},
		{"--module app* --since 7d --until 2026-12-22 --limit 0 --ignored", "ignored=true&limit=1000000&name=app%2A&since=2026-12-17&until=2026-12-22", nothing, "no missing symbol matches app*\n", ""},
		{"", "limit=100", nothing, "nothing is missing: the cluster has all symbols that debuggers asked for since 2026-11-23\n", ""},
		{"--json", "limit=100", nothing, `{"missing":null,"total":0,"days":[{"day":"2026-11-23","count":0}],"ignored":null}` + "\n", ""},
		{"ignore", "limit=1", answer, "ignored: x*\n", ""},
		{"ignore a.pdb b", `{"add":["a.pdb","b"]}`, answer, "ignored: x*\n", ""},
		{"ignore --remove a.pdb", `{"remove":["a.pdb"]}`, nothing, "no names are ignored\n", ""},
	} {
		asked := ""
		url := respondWith(t, func(r *http.Request) any {
			body, _ := io.ReadAll(r.Body)
			asked = r.URL.RawQuery + string(body)
			return tt.answer
		})
		var stdout, stderr bytes.Buffer
		root := newRoot(ops.Env{Stdout: &stdout, Stderr: &stderr, Now: func() time.Time { return at }})
		root.SetArgs(append(strings.Fields("missing "+tt.args), "--server", url))
		err := root.ExecuteContext(t.Context())
		if err != nil || asked != tt.asked || stdout.String() != tt.want || stderr.String() != tt.stderr {
			t.Errorf("missing %s asked %s, %v\n%s%s\nwant %s\n%s%s", tt.args, asked, err, &stdout, &stderr, tt.asked, tt.want, tt.stderr)
		}
	}
	for _, args := range []string{"--limit 1000001", "--limit -1", "ignore --remove", "unknown"} {
		root := newRoot(ops.Env{Stdout: io.Discard, Stderr: io.Discard, Now: time.Now})
		root.SetArgs(append(strings.Fields("missing "+args), "--server", "http://127.0.0.1:1"))
		if err := root.ExecuteContext(t.Context()); ops.ExitCode(err) != ops.ExitUsage {
			t.Errorf("missing %s = %v, want a usage error", args, err)
		}
	}
}

// TestMissingOnTerminal expects the reasons that the Missing page gives, instead of the codes for scripts.
func TestMissingOnTerminal(t *testing.T) {
	buildID := strings.Repeat("ab", 20)
	answer := api.MissingSymbols{Total: 3, Missing: []api.MissingSymbol{
		{Module: "app", Role: api.KeyDebug, Own: true, Answer: api.AnswerNeverSeen, Near: []api.NearMiss{{Relation: api.OtherArtifact, Product: "shop", Version: "1.2"}}},
		{Module: "old", Role: api.KeyDebug, Own: true, Answer: api.AnswerDeleted},
		{ID: buildID, Role: api.KeyDebug, Answer: api.AnswerNeverSeen},
	}}
	url := respondWith(t, func(*http.Request) any {
		return answer
	})
	for columns, wanted := range map[int][]string{
		120: {"the binary was pushed, but not its debug info (shop 1.2)\n", "deleted\n", "no symbols uploaded\n"},
		80:  {buildID},
	} {
		var out bytes.Buffer
		root := newRoot(ops.Env{Stdout: render.Terminal{Writer: &out, Columns: columns}, Stderr: io.Discard, Now: time.Now})
		root.SetArgs([]string{"missing", "--server", url})
		if err := root.ExecuteContext(t.Context()); err != nil {
			t.Fatal(err)
		}
		for _, want := range wanted {
			if !strings.Contains(out.String(), want) {
				t.Errorf("the output for %d columns lacks %q:\n%s", columns, want, &out)
			}
		}
	}
}
