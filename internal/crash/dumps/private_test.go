package dumps

import (
	"strings"
	"testing"

	"symkeep/internal/api"
)

func TestBlankMessages(t *testing.T) {
	const code, frame = "1\x10\x40\x00\x00\x00\x00\x00", "\x08\x70\x00\x00\x00\x00\x00\x00"
	for _, tt := range []struct{ name, message, stack, want string }{
		{"whole", "card 4711 refused", "a\x00card 4711 refused\x00b", "a\x00#################\x00b"},
		{"short", "no tea", "no tea\x00no", "######\x00no"},
		{"too short", "n", "n\x00", "n\x00"},
		{"shortened", "card 4711…", "card 4711\nof Ann", "################"},
		{"start overwritten", "card 4711 refused", code + "1 refused", code + "#########"},
		{"return address continues the text", "card 4711 refused", "card 471" + code, "########" + code},
		{"frame pointer follows", "card 4711 refused", "card 471" + frame, "########" + frame},
		{"UTF-16", "card", "c\x00a\x00r\x00d\x00\x00\x00b", "########\x00\x00b"},
	} {
		c := api.Crash{System: api.SystemInfo{CPU: "amd64"}, Modules: []api.CrashModule{{Base: 0x400000, Size: 0x2000}}, Threads: []api.CrashThread{
			{StackAt: 0x7000, Stack: []byte(tt.stack)},
			{Exceptions: []api.StackException{{Cause: api.Cause{Message: tt.message}}}},
		}}
		blankMessages(&c)
		if got := strings.ReplaceAll(string(c.Threads[0].Stack), "\xfe", "#"); got != tt.want {
			t.Errorf("%s: stack = %q, want %q", tt.name, got, tt.want)
		}
	}
}
