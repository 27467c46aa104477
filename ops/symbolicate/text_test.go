package symbolicate

import (
	"strings"
	"testing"

	"symkeep/internal/render"
)

func TestIdleThreadsAreFoldedOnlyOnTerminals(t *testing.T) {
	crash := render.Crash{Threads: []render.Thread{{Title: "main", Crashed: true, Count: 1}, {Title: "worker", Idle: true, Count: 3}}}
	for _, short := range []bool{true, false} {
		var out strings.Builder
		if err := writeCrash(&out, crash, layout{short: short}); err != nil {
			t.Fatal(err)
		}
		counted := strings.Contains(out.String(), "3 other threads without application code\nuse --verbose")
		shown := strings.Contains(out.String(), "worker")
		if counted != short || shown == short {
			t.Errorf("output with short = %t:\n%s", short, &out)
		}
	}
}
