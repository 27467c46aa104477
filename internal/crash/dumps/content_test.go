package dumps

import (
	"slices"
	"strings"
	"testing"

	"symkeep/internal/api"
	"symkeep/internal/crash/texts"
)

func TestSeveralCrashesGetNote(t *testing.T) {
	const heading, frame = "==7==ERROR: AddressSanitizer: SEGV on unknown address 0x0\n", "    #0 0x55d1c0a1234 (/opt/app+0x1234) (BuildId: 0123abcd0123abcd)\n"
	for text, want := range map[string]bool{heading + heading + frame: false, heading + frame + heading: false, heading + frame + heading + frame: true} {
		c, err := texts.CrashFromText("log", []byte(text), texts.ExactOffsets)
		if err != nil || slices.Contains(c.Notes, api.NoteSeveralCrashes) != want {
			t.Errorf("notes of %q = %q, %v, want several crashes: %t", text, c.Notes, err, want)
		}
	}
}

func TestStartsLikeDump(t *testing.T) {
	elf := "\x7fELF" + strings.Repeat("\x00", 12)
	for start, want := range map[string]bool{"MDMP": true, elf + "\x04\x00": true, elf + "\x03\x00": false, "": false} {
		if got := StartsLikeDump(strings.NewReader(start)); got != want {
			t.Errorf("StartsLikeDump(%q) = %t", start, got)
		}
	}
}
