package validate

import (
	"crypto/sha256"
	"fmt"
	"os"
	"os/exec"
	"strings"
	"testing"
)

func TestChecksVersionIsBuildID(t *testing.T) {
	want, err := exec.CommandContext(t.Context(), "go", "run", "cmd/buildid", os.Args[0]).Output()
	if err != nil {
		t.Fatal(err)
	}
	if got, err := checksVersion(); err != nil || got != strings.TrimSpace(string(want)) {
		t.Errorf("checksVersion() = %q, %v, want %q", got, err, want)
	}
}

func TestProgramVersion(t *testing.T) {
	const id = "zwS2Tzn4uwdsrbwqeVvM/K-DeRAF7Pr3-d9Cq7zLg/m9j8aGZCtEpZnQrflN6n/sEPp9Mpslknk7EmLailj"
	code := strings.Repeat("\xcc", 2*buildIDWithin)
	for name, tt := range map[string]struct {
		program string
		hasID   bool
	}{
		"note of ELF":            {"\x7fELF\x04\x00\x00\x00Go\x00\x00" + id + "\x00" + code, true},
		"text of PE and Mach-O":  {"MZ\xff Go build ID: \"" + id + "\"\n \xff" + code, true},
		"ID of the builder":      {"\x7fELF\x04\x00\x00\x00Go\x00\x00redacted" + code, false},
		"no ID":                  {"\x7fELF" + code, false},
		"ID of an embedded file": {"\x7fELF" + code + "Go\x00\x00" + id, false},
		"short":                  {"MZ", false},
	} {
		want := fmt.Sprintf("%x", sha256.Sum256([]byte(tt.program)))
		if tt.hasID {
			want = id
		}
		if got, err := programVersion(strings.NewReader(tt.program)); err != nil || got != want {
			t.Errorf("%s: programVersion = %q, %v, want %q", name, got, err, want)
		}
	}
}
