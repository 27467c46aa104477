package webui

import (
	"bytes"
	"encoding/base64"
	"encoding/csv"
	"encoding/json"
	"strings"
	"testing"

	"symkeep/internal/api"
)

func TestCrashExports(t *testing.T) {
	for value, want := range map[string]string{
		"=1+1": "'=1+1", "-[Cart total]": "'-[Cart total]", " @x": "' @x", "a;=1+1": "a;'=1+1", "0012e345": "'0012e345", "1.10": "'1.10",
		"größe, \"a\"\nb": "größe, \"a\"\nb", "1.dmp": "1.dmp",
	} {
		group := api.CrashGroup{Count: 1, Signature: api.Signature{ID: value}, Crashes: []api.GroupedCrash{{File: value, Guess: "scanned"}}}
		exports, err := crashExports(api.CrashGroups{Groups: []api.CrashGroup{group}, Failed: []api.UnreadFile{{File: value, Problem: "truncated"}}})
		if err != nil {
			t.Fatal(err)
		}
		content := func(i int) []byte {
			_, encoded, _ := strings.Cut(string(exports[i].URL), ",")
			decoded, _ := base64.StdEncoding.DecodeString(encoded)
			return decoded
		}
		groups, err := csv.NewReader(bytes.NewReader(content(0))).ReadAll()
		if err != nil || groups[1][0] != "1" || groups[1][1] != want {
			t.Errorf("groups = %q, %v, want 1 crash with the ID %q", groups, err, want)
		}
		files, err := csv.NewReader(bytes.NewReader(content(1))).ReadAll()
		if err != nil || files[1][0] != want || files[1][7] != "scanned" || files[2][0] != want || files[2][8] != "truncated" {
			t.Errorf("files = %q, %v, want an uncertain crash and an unread file named %q", files, err, want)
		}
		var full api.CrashGroups
		if err := json.Unmarshal(content(2), &full); err != nil || full.Groups[0].Signature.ID != value {
			t.Errorf("JSON = %s, %v, want %q unchanged", content(2), err, value)
		}
	}
}
