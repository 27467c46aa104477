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
}

func TestSayKeepsPageForms(t *testing.T) {
	got := Say("%s, or %s", "wait", RerunOrIgnore.With("%s"))
	want := Remedy{Text: "wait, or rerun the job or use `--ignore %s`", OnPage: "wait, or rerun the job", ID: RerunOrIgnore}
	if got != want {
		t.Errorf("Say = %#v, want %#v", got, want)
	}
	if plain := Say("wait"); plain.Page() != "wait" || plain.OnPage != "" {
		t.Errorf("Say = %#v, want one form for both", plain)
	}
}

func TestJoinSkipsZeroValues(t *testing.T) {
	got := Join("; ", Remedy{}, Say("wait"), Remedy{}, ClearProducts.With())
	if got.Text != "wait; remove --product and --branch" || got.Page() != "wait; clear the Products and Branches fields" {
		t.Errorf("Join = %#v, want both forms of two parts", got)
	}
}
