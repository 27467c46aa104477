package quietlog_test

import (
	"bytes"
	"fmt"
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"symkeep/internal/sys/quietlog"
)

// TestOmit: a warning that goes on for hours is written less and less often.
func TestOmit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var out bytes.Buffer
		log := quietlog.Omit(slog.New(slog.NewTextHandler(&out, nil)))
		for i := range 4 * 3600 / 2 {
			log.Warn("refused", "err", fmt.Sprintf("peer 10.0.0.1:%d: is of another cluster", 1024+i))
			time.Sleep(2 * time.Second)
		}
		log.Warn("refused", "err", "peer 10.0.0.2:1024: is of another cluster")
		for i := range 2 {
			log.Warn("not reached", "err", fmt.Sprintf("blob %064x: timeout", i))
		}
		log.Info("refused")
		log.Info("refused")
		// After 0, 1, 3, 7, 15, 31, 63, 123, 183 minutes; and four others.
		if n := strings.Count(out.String(), "\n"); n != 9+4 || !strings.Contains(out.String(), "times=29\n") {
			t.Errorf("4 hours of refusals make %d lines, want 13 with how often it was left out:\n%s", n, out.String())
		}
		time.Sleep(10 * time.Minute)
		before := strings.Count(out.String(), "\n")
		for range 90 / 2 {
			log.Warn("refused", "err", "peer 10.0.0.1:1024: is of another cluster")
			time.Sleep(2 * time.Second)
		}
		if n := strings.Count(out.String(), "\n") - before; n != 2 {
			t.Errorf("when it begins anew, 90 seconds of it make %d lines, want 2", n)
		}
	})
}
