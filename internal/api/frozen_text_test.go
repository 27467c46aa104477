package api_test

import (
	"testing"

	"symkeep/internal/api"
)

// TestFrozenText pins text that released nodes and clients compare or parse. It must not be reworded.
func TestFrozenText(t *testing.T) {
	backupAlarm := api.NeedsTakeOver("reason").String()
	for _, tt := range []struct{ name, got, want string }{
		{"ErrRefused", api.NewError(api.ErrRefused, "").Message, "refused: authentication or permission"},
		{"start of the backup alarm", backupAlarm[:len(api.NotBackingUpPrefix)], "not backing up: "},
		{"EndsEarly", api.EndsEarly, "the stack ends before the start of its thread"},
		{"LastException", api.LastException, "Last Exception Backtrace"},
		{"UnnamedProgram", api.UnnamedProgram, "unnamed-program"},
		{"NoFileOfName", api.NoFileOfName, "no good package has a file with its name"},
		{"NoteSeveralCrashes", api.NoteSeveralCrashes, "the text has several crashes: the reason and the signature are those of the first, " +
			"and the others appear as threads; `symkeep symbolicate --group` groups them"},
	} {
		if tt.got != tt.want {
			t.Errorf("%s = %q, want %q", tt.name, tt.got, tt.want)
		}
	}
}
