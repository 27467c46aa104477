package slowlog_test

import (
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"symkeep/internal/sys/slowlog"
)

func TestStep(t *testing.T) {
	for took, want := range map[time.Duration]int{time.Second / 2: 0, 2 * time.Second: 1, 25 * time.Second: 3} {
		synctest.Test(t, func(t *testing.T) {
			var out strings.Builder
			done := slowlog.Step(slog.New(slog.NewTextHandler(&out, nil)), "opening the catalog")
			time.Sleep(took)
			done()
			time.Sleep(time.Minute)
			if got := strings.Count(out.String(), "opening the catalog"); got != want {
				t.Errorf("a step of %s logs %q, want %d lines", took, &out, want)
			}
		})
	}
}
