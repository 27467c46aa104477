package dropin_test

import (
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"symkeep/internal/api"
	"symkeep/internal/symfile/symfiletest"
	"symkeep/ops"
	"symkeep/ops/dropin"
)

// TestQuerySendsBatches checks the requests for many files, and that each file gets its own answer, in order.
func TestQuerySendsBatches(t *testing.T) {
	const files = 450
	s := share{t: t, root: t.TempDir()}
	for i := range files {
		s.write(fmt.Sprintf("%03d.dll", i), symfiletest.PE{Timestamp: uint32(1 + i)}.Bytes())
	}
	requests := map[string]int{} // by connection
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		requests[r.RemoteAddr]++
		var req api.FindRequest
		json.NewDecoder(r.Body).Decode(&req)
		var out api.FindAnswers
		for _, q := range req.Queries {
			answer := api.FindResponse{Answer: api.AnswerServed}
			if strings.Contains(q.Q, "7.dll") {
				answer = api.FindResponse{Answer: api.AnswerNeverSeen, Text: q.Q}
			}
			out.Answers = append(out.Answers, answer)
		}
		json.NewEncoder(w).Encode(out)
	}))
	var out strings.Builder
	cmd := dropin.Command(ops.Env{Stdout: &out, Stderr: &out, Now: time.Now}, nil)
	cmd.SilenceErrors, cmd.SilenceUsage = true, true
	cmd.SetArgs([]string{"--server", server.URL, "query", "/f", filepath.Join(s.root, "*.*"), "/s", "store"})
	err := cmd.ExecuteContext(t.Context())
	server.Close()

	lines := slices.DeleteFunc(strings.Split(out.String(), "\n"), func(l string) bool { return !strings.Contains(l, " stored") })
	if ops.ExitCode(err) != ops.ExitFailure || len(lines) != files {
		t.Fatalf("query = %v with %d lines:\n%.1000s", err, len(lines), out.String())
	}
	for i, line := range lines {
		want := fmt.Sprintf("%03d.dll is stored as %03[1]d.dll/", i)
		if i%10 == 7 {
			want = fmt.Sprintf("%03d.dll is not stored: %03[1]d.dll/", i)
		}
		if !strings.Contains(line, want) {
			t.Fatalf("line %d = %q, want %q", i, line, want)
		}
	}
	if got := slices.Collect(maps.Values(requests)); !slices.Equal(got, []int{3}) {
		t.Errorf("requests by connection = %v, want 3 over one", got)
	}
}
