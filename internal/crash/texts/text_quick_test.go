package texts_test

import (
	"math/rand/v2"
	"strings"
	"testing"

	"symkeep/internal/crash/paste/pastetest"
	"symkeep/internal/crash/texts"
)

// TestQuickTestMissesNothing tries every sample after every kind of paste, and every few of its lines on their own.
func TestQuickTestMissesNothing(t *testing.T) {
	for name, s := range crashTexts {
		for _, changes := range []map[string]pastetest.Change{pastetest.Pastes, pastetest.LogPastes} {
			for paste, change := range changes {
				if texts.QuickTestMisses(change(s.text)) {
					t.Errorf("%s is missed after the paste %q", name, paste)
				}
			}
		}
		lines := strings.SplitAfter(s.text, "\n")
		for i := range lines {
			for _, n := range []int{1, 4} {
				if part := strings.Join(lines[i:min(i+n, len(lines))], ""); texts.QuickTestMisses(part) {
					t.Errorf("this part of %s is missed:\n%s", name, part)
				}
			}
		}
	}
}

// A log may have binary data anywhere, also at its start.
func TestCrashAmongOtherData(t *testing.T) {
	random := make([]byte, 8<<10)
	rand.NewChaCha8([32]byte{}).Read(random)
	for kind, other := range map[string]string{
		"random bytes": "\x89PNG" + string(random), "zeros": "log\n" + strings.Repeat("\x00", 8<<10), "text": strings.Repeat("a request was served\n", 400),
	} {
		for name, s := range crashTexts {
			alone, err := texts.CrashFromText("log", []byte(s.text), texts.ExactOffsets)
			isDocument := strings.HasPrefix(strings.TrimSpace(s.text), "{")
			if err != nil || isDocument {
				continue
			}
			among, err := texts.CrashFromText("log", []byte(other+"\n"+s.text+"\n"+other), texts.ExactOffsets)
			if err != nil || len(among.Modules) != len(alone.Modules) {
				t.Errorf("%s among %s: %d modules, %v; want %d", name, kind, len(among.Modules), err, len(alone.Modules))
			}
		}
	}
}

// Source code is the most common text beside binaries, so its operators must not look like WinDbg's app!main.
func TestExcerptSkipsSourceCode(t *testing.T) {
	const code = "if err := f.Close(); err != nil {\nif (p.size > 0 && !p.done && n != 2) {\n"
	if got := texts.Excerpt(code); got != "" {
		t.Errorf("the excerpt is %q, want none", got)
	}
	const frame = "00 != 1 app!main != \n"
	if got := texts.Excerpt(code + frame); got != frame {
		t.Errorf("the excerpt is %q, want %q", got, frame)
	}
}
