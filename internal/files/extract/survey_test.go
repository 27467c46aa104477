package extract_test

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"symkeep/internal/files/container"
	"symkeep/internal/files/extract"
)

// TestTooManyMembers expects that an archive is refused before most of its members are expanded, wherever they are.
func TestTooManyMembers(t *testing.T) {
	const limit, surveyAfter = 100, 10
	many := func(n int) string {
		members := []member{{name: "a.sym", body: sym}}
		for i := range n - 1 {
			members = append(members, member{name: fmt.Sprint(i)})
		}
		return tarOf(t, members)
	}
	for name, tt := range map[string]struct {
		archive string
		files   int // 0: refused
	}{
		"at the limit":         {many(limit), limit},
		"past the limit":       {gzipOf(many(limit + 1)), 0},
		"in the last member":   {zipOf(t, "a.sym", sym, "b.tar", many(limit)), 0},
		"in several members":   {zipOf(t, "a.tar", many(40), "b.tar", many(40), "c.tar.gz", gzipOf(many(40))), 0},
		"in an excluded one":   {zipOf(t, "a.tar", many(40), "excluded.tar", many(limit)), 40},
		"beside a damaged one": {zipOf(t, "a.tar", many(40), "b.tar.gz", gzipOf(many(40))[:20]), 41},
	} {
		dir := extract.New(t.TempDir(), nil)
		limits := container.DefaultLimits()
		limits.Members = limit
		extract.SetLimits(dir, limits)
		extract.SetSurveyAfter(dir, surveyAfter)
		asked := map[string]bool{}
		files, err := dir.Expand(t.Context(), inputOf(tt.archive, "all"), func(path string) bool {
			skip := strings.HasSuffix(path, "excluded.tar")
			if skip && asked[path] { // callers count the excluded members
				t.Errorf("%s: asked twice whether to skip %s", name, path)
			}
			asked[path] = true
			return skip
		})
		refused := errors.As(err, new(*container.LimitError))
		if len(files) != tt.files || refused != (tt.files == 0) || refused && len(asked) > 2*surveyAfter {
			t.Errorf("%s: Expand = %d files, %v, after %d members; want %d files", name, len(files), err, len(asked), tt.files)
		}
		dir.Close()
	}
}
