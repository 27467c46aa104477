package symhttp_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"testing"

	"symkeep/internal/api"
	"symkeep/internal/api/upload"
	"symkeep/internal/catalog"
	"symkeep/internal/crash/dumps"
	"symkeep/symhttp/apiv1"
)

// FileKeys returns a module with two keys for each line of the file.
func (w *world) FileKeys(_ context.Context, f upload.File, body io.Reader) (dumps.Subject, error) {
	b, err := io.ReadAll(body)
	if err != nil {
		return dumps.Subject{}, err
	}
	s := dumps.Subject{Modules: []dumps.Module{}}
	for name := range strings.Lines(string(b)) {
		s.Modules = append(s.Modules, dumps.Module{Name: name, Roles: []api.KeyRole{api.KeyImage, api.KeySym}})
		s.Queries = append(s.Queries, api.FindQuery{Q: "i/1/i"}, api.FindQuery{Q: "s/1/s"})
	}
	return s, w.called("file %s %d", f.Name, f.Size)
}

func TestFindFile(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	w.answer = api.AnswerServed
	c := client(t, start(t, testConfig(), w.public(t)))
	body := strings.Repeat("app\n", 150)
	for _, size := range []int64{int64(len(body)), -1} {
		r, err := c.FindFile(t.Context(), `C:\dumps\a&b.dmp`, size, strings.NewReader(body))
		if err != nil || len(r.Modules) != 150 || r.Summary.Complete != 150 || len(r.Modules[149].Keys) != 2 || r.Modules[149].Keys[1].Query != "s/1/s" {
			t.Errorf("FindFile of %d bytes = %+v, %v, want 150 complete modules", size, r.Summary, err)
		}
		if calls := w.every(); len(calls) < 3 || calls[len(calls)-3] != fmt.Sprintf("file a&b.dmp %d", size) {
			t.Errorf("calls = %.100q, want one for the file and two for its keys", calls)
		}
	}
	if _, err := c.FindFile(t.Context(), "log", -1, strings.NewReader(strings.Repeat("a\n", apiv1.MaxFileKeys/2+1))); !errors.Is(err, catalog.ErrInvalid) {
		t.Errorf("FindFile of too many keys: %v, want ErrInvalid", err)
	}
}

// TestFindFileHeader refuses a file before it is sent.
func TestFindFileHeader(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	addr := start(t, testConfig(), w.public(t))
	for _, tt := range []struct {
		name, length string
		status       int
	}{
		{"a.dmp", "100000000", 100},
		{"a.dmp", "0", 400},
		{strings.Repeat("a", 2000), "9", 400},
		{"a.dmp", fmt.Sprint(api.MaxFindFile + 1), 413},
	} {
		a := ask(t, addr, "POST", "/api/v1/find/file?name="+tt.name, "Content-Length: "+tt.length, "Expect: 100-continue")
		if a.StatusCode != tt.status {
			t.Errorf("file %.10s of %s bytes = %d %s, want %d", tt.name, tt.length, a.StatusCode, a.body, tt.status)
		}
	}
	if calls := w.every(); len(calls) > 0 {
		t.Errorf("calls = %q, want none", calls)
	}
	if a := ask(t, addr, "POST", "/ui/find", "Content-Length: 100000000", "Expect: 100-continue"); a.StatusCode != 100 {
		t.Errorf("form with a large file = %d, want 100", a.StatusCode)
	}
}
