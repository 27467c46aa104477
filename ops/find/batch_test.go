package find_test

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"symkeep/internal/api"
	"symkeep/internal/symfile/symfiletest"
	"symkeep/ops"
)

// TestFindSendsBatches checks the requests for many files, and that each file gets its own answer, in order.
func TestFindSendsBatches(t *testing.T) {
	const files = 450
	dir := t.TempDir()
	for i := range files {
		content := symfiletest.PE{Timestamp: uint32(1 + i)}.Bytes()
		if i == 7 {
			content = content[:100]
		}
		if err := os.WriteFile(filepath.Join(dir, fmt.Sprintf("%03d.dll", i)), content, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	requests := map[string]int{} // by connection
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		requests[r.RemoteAddr]++
		var req api.FindRequest
		json.NewDecoder(r.Body).Decode(&req)
		var out api.FindAnswers
		for _, q := range req.Queries {
			out.Answers = append(out.Answers, api.FindResponse{Query: q.Q, Answer: api.AnswerServed})
		}
		json.NewEncoder(w).Encode(out)
	}))
	code, out := runFind(t, dir, "--json", "--server", server.URL)
	server.Close()
	lines := strings.Split(out, "\n")
	if code != ops.ExitFailure || len(lines) != files+2 {
		t.Fatalf("find = exit %d with %d lines", code, len(lines))
	}
	for i, line := range lines[:files] {
		var k api.KeyAnswer
		name := fmt.Sprintf("%03d.dll", i)
		err := json.Unmarshal([]byte(line), &k)
		if err != nil || filepath.Base(k.File) != name || i != 7 && !strings.HasPrefix(k.Query, name) {
			t.Fatalf("line %d = %s, %v", i, line, err)
		}
	}
	for _, count := range requests {
		if len(requests) != 1 || count != 3 {
			t.Errorf("requests by connection = %v, want 3 over one", requests)
		}
	}
}
