package bucketbackup

import (
	"strings"
	"testing"

	"symkeep/internal/store/bucket/repo"
)

// Other nodes recognize this alarm by its prefix, so that their status doesn't report the same problem twice.
func TestFrozenAlarmPrefix(t *testing.T) {
	run(t, "another owner", func(f *fixture) {
		f.noteConflict(repo.ErrOtherOwner)
		if got := f.alarmText(); !strings.HasPrefix(got, "not backing up: ") {
			t.Errorf("alarm = %q, want the frozen prefix", got)
		}
	})
}
