package dumps_test

import (
	"math/rand/v2"
	"net/url"
	"slices"
	"strings"
	"testing"

	"symkeep/internal/crash/dumps"
	"symkeep/internal/crash/paste/pastetest"
	"symkeep/internal/symid"
	"symkeep/internal/testenv/fulltest"
)

// keysIn returns the queries for a text with their names.
func keysIn(text string) (keys []string) {
	s, _ := dumps.FromText("log", []byte(text))
	for _, q := range s.Queries {
		keys = append(keys, strings.TrimSpace(q.Q+" "+q.Name))
	}
	return keys
}

func TestPastedTexts(t *testing.T) {
	for text, keys := range map[string]int{pastetest.PlainLog: 7, pastetest.PlainReport: 3, pastetest.PlainIPS: 3} {
		want := keysIn(text)
		if len(want) != keys {
			t.Fatalf("keys of %q = %q, want %d", text, want, keys)
		}
		check := func(changes map[string]pastetest.Change) {
			for name, change := range changes {
				if got := keysIn(change(text)); !slices.Equal(got, want) {
					t.Errorf("%s: keys of %q = %q, want %q", name, change(text), got, want)
				}
			}
		}
		if check(pastetest.Pastes); text == pastetest.PlainLog {
			check(pastetest.LogPastes)
		}
	}
}

// A text may pass through several programs.
func TestPastedSeveralTimes(t *testing.T) {
	steps := []string{"quoted", "typography", "no-break spaces", "code block", "entities", "zero-width spaces", "line separators", "mail"}
	want, rnd := keysIn(pastetest.PlainLog), rand.New(rand.NewPCG(1, 2))
	for range fulltest.Rounds(50, 500) {
		text, used := pastetest.PlainLog, []string{}
		for _, step := range steps {
			if rnd.IntN(2) == 0 && (step != "zero-width spaces" || !slices.Contains(used, "entities")) { // nothing inserts them into an entity
				text, used = pastetest.Pastes[step](text), append(used, step)
			}
		}
		if got := keysIn(text); !slices.Equal(got, want) {
			t.Fatalf("after %q: keys = %q, want %q", used, got, want)
		}
	}
}

func TestKeyInSentence(t *testing.T) {
	for _, around := range []string{
		"I need KEY.", "KEY!", "_KEY_", "~KEY~", "‘KEY’", "«KEY»", "•KEY…", "{{KEY}}", "path=KEY&x=1", "找不到KEY文件", "「KEY」",
		"<https://symbols/KEY|the PDB>", "[the PDB](https://symbols/KEY)", `<a href="https://symbols/KEY">https://symbols/app…</a>`,
		"https://filter.example/?url=" + url.QueryEscape("https://symbols/"+pastetest.AppKey) + "&data=1",
	} {
		text := strings.ReplaceAll(around, "KEY", pastetest.AppKey)
		if got := keysIn(text); !slices.Equal(got, []string{pastetest.AppKey}) {
			t.Errorf("keys of %q = %q, want %s", text, got, pastetest.AppKey)
		}
	}
}

// Names may look like the result of a paste.
func TestNamesStay(t *testing.T) {
	for _, name := range []string{"_app.pdb", "Bob’s – copy.pdb", "R&copy.pdb", "C#.pdb", "a=a.pdb", "新しい\u3000アプリ.pdb", "می\u200cرود.pdb", "ＡＢ.pdb", "café.pdb", "{x}.pdb"} {
		want := name + "/" + pastetest.GUID + "/" + name
		if got := keysIn(`UNC: C:\sym\` + strings.ReplaceAll(want, "/", `\`) + " - path not found"); !slices.Equal(got, []string{want}) {
			t.Errorf("keys = %q, want %q", got, want)
		}
		if got, ok := dumps.PastedQuery(want); got != want || !ok {
			t.Errorf("PastedQuery(%q) = %q, %t, want the same text", want, got, ok)
		}
	}
}

func TestPastedQuery(t *testing.T) {
	for text, want := range map[string]string{
		"“" + pastetest.BuildID + "”\u200b":        pastetest.BuildID,
		"`" + pastetest.AppKey + "`.":              pastetest.AppKey,
		"<https://s/" + pastetest.AppKey + ">":     "https://s/" + pastetest.AppKey,
		"a\u00a0b/" + pastetest.GUID + "/a\u00a0b": "a b/" + pastetest.GUID + "/a b",
		"11111111–2222–3333–4444–555555555555":     "11111111-2222-3333-4444-555555555555",
		"app.pdb": "",
		pastetest.AppKey + "\n/" + pastetest.AppKey: "",
	} {
		if got, ok := dumps.PastedQuery(text); ok != (want != "") || ok && got != want {
			t.Errorf("PastedQuery(%q) = %q, %t, want %q", text, got, ok, want)
		}
	}
}

// FuzzFromText checks that the server accepts every query of a pasted text.
func FuzzFromText(f *testing.F) {
	for _, name := range []string{"HTML", "mail", "RTF", "colors", "UTF-32"} {
		f.Add([]byte(pastetest.Pastes[name](pastetest.PlainLog)))
	}
	f.Add([]byte(pastetest.LogPastes["JSON"](pastetest.PlainLog)))
	f.Fuzz(func(t *testing.T, text []byte) {
		dumps.PastedQuery(string(text))
		s, _ := dumps.FromText("log", text)
		for _, q := range s.Queries {
			if _, err := symid.ParseQuery(q.Q); err != nil {
				t.Errorf("query %+v: %v", q, err)
			}
		}
	})
}
