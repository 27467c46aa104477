package webui

import (
	"encoding/json"
	"strings"
	"testing"

	"symkeep/internal/api"
	"symkeep/internal/crash/texts"
)

func TestLinkHasNoMessage(t *testing.T) {
	const frame, token = "./app(+0x1100)[0x55d1c0a01100]\n", "\n   at A.F() in A.dll:token 0x6000001+0x1\n"
	for _, text := range []string{
		"app: a.c:3: pay: Assertion `secret' failed.\n" + frame,
		frame + "app: a.c:3: pay: Assertion `secret' failed.\n" + frame,
		"A.OuterException: secret\n ---> A.InnerException: secret too" + token + "   --- End of inner exception stack trace ---" + token,
	} {
		crash, err := texts.CrashFromText("log", []byte(text), texts.ExactOffsets)
		if err != nil {
			t.Fatal(err)
		}
		l, err := parseLink(linkOf("log", api.FileStacks{Crash: &crash}).encode())
		linked, _ := json.Marshal(l)
		if err != nil || strings.Contains(string(linked), "secret") || !strings.Contains(string(linked), noteNoMessage) {
			t.Errorf("link = %s, %v, want a note instead of the message", linked, err)
		}
		if shown, _ := json.Marshal(crash); !strings.Contains(string(shown), "secret") {
			t.Errorf("crash = %s, want it unchanged", shown)
		}
	}
}
