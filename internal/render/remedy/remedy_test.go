package remedy

import (
	"strings"
	"testing"
)

func TestArgumentsStayText(t *testing.T) {
	if got, want := fill("{1} and {2}", []string{"{2} %s", "b"}), "{2} %s and b"; got != want {
		t.Errorf("fill = %q, want %q", got, want)
	}
}

func TestPageForms(t *testing.T) {
	for id, entry := range table {
		if strings.Contains(entry.page, " --") || strings.Contains(entry.page, "`--") || strings.Contains(entry.page, "`symkeep ") {
			t.Errorf("the page form of %s names a flag or a command: %s", id, entry.page)
		}
	}
	if got := (Remedy{ID: "of-a-newer-node", Text: "wait"}).Page(); got != "wait" {
		t.Errorf("page form of an unknown ID = %q, want its terminal form", got)
	}
}
