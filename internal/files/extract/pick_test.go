package extract_test

import (
	"os"
	"strings"
	"testing"

	"symkeep/internal/files/extract"
)

func TestPick(t *testing.T) {
	inner := tarOf(t, []member{{"d/c.c", "", "inner"}, {"d/none.c", "", "x"}})
	b := tarOf(t, []member{
		{"a.c", "", "first"}, {"./a.c", "", "a"}, {"big.c", "", strings.Repeat("x", 11)}, {"other", "", "shared"}, {"b.c", "other", ""}, {"again.c", "a.c", ""},
		{"lost.c", "missing", ""}, {"in.tar", "", inner}, {"closed.tar", "", inner}, {"cut.tar", "", inner[:700]},
	})
	parent := t.TempDir()
	dir := extract.New(parent, nil)
	files, err := dir.Pick(t.Context(), strings.NewReader(b), int64(len(b)), "p/x.tar", extract.Choice{
		Want: func(archive, inside string) bool {
			return strings.HasSuffix(inside, ".c") && !strings.Contains(inside, "none")
		},
		Opens:   func(path string) bool { return path == "p/x.tar/in.tar" || path == "p/x.tar/cut.tar" },
		Largest: 10,
	})
	if err != nil {
		t.Fatal(err)
	}
	want := map[string]string{"p/x.tar a.c": "a", "p/x.tar b.c": "shared", "p/x.tar again.c": "a", "p/x.tar/in.tar d/c.c": "inner", "p/x.tar/cut.tar d/c.c": "inner"}
	for _, f := range files {
		text, err := os.ReadFile(f.Local)
		if name := f.Archive + " " + f.Inside; err != nil || want[name] != string(text) || f.Size != int64(len(text)) {
			t.Errorf("%s = %q of %d bytes, %v, want %q", name, text, f.Size, err, want[name])
		} else {
			delete(want, name)
		}
	}
	if len(want) > 0 {
		t.Errorf("not picked: %q", want)
	}
	if err := dir.Close(); err != nil {
		t.Error(err)
	}
	if left, _ := os.ReadDir(parent); len(left) > 0 {
		t.Errorf("Close left %v behind", left)
	}
}
