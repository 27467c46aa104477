package symstore_test

import (
	"errors"
	"strings"
	"testing"

	"golang.org/x/text/encoding/htmlindex"

	"symkeep/internal/files/symstore"
)

// readWith reads a store with one transaction, whose 000Admin has an encoding, and returns its product and its file's name.
func readWith(t *testing.T, flag, encoding, product, name string) (got [2]string, err error) {
	t.Helper()
	encode := func(text string) string {
		e, _ := htmlindex.Get(encoding)
		raw, err := e.NewEncoder().String(text)
		if err != nil {
			t.Fatal(err)
		}
		return raw
	}
	root := tree(t, map[string]string{
		"000Admin/server.txt": encode(`1,add,file,03/01/2021,10:00:00,"` + product + `","1.0","",`),
		"000Admin/1":          encode(`"` + name + `\A1","C:\` + name + `"`),
		name + "/A1/" + name:  "",
	})
	var page symstore.CodePage
	if flag != "" {
		if page, err = symstore.ParseCodePage(flag); err != nil {
			t.Fatal(err)
		}
	}
	s, err := symstore.Open(root, page)
	if err != nil {
		t.Fatal(err)
	}
	bad := func(err error) { t.Error(err) }
	list, err := s.Transactions(bad)
	if err != nil {
		return got, err
	}
	_, err = s.Files(list[0], func(e symstore.Entry) error {
		got = [2]string{list[0].Product, e.Name}
		_, err := s.Find(e.Name, e.ID)
		return err
	}, bad)
	return got, err
}

func TestCodePages(t *testing.T) {
	for _, tt := range []struct {
		flag, encoding, product, name string
		needsFlag                     bool
	}{
		{"1252", "windows-1252", "Größe™", "Übung.pdb", false},
		{"1251", "utf-8", "Büro", "描画.pdb", false},
		{"1252", "windows-1252", "Þýðing", "a.pdb", true},
		{"cp1251", "windows-1251", "Клиент", "client.pdb", true},
		{"1250", "windows-1250", "app", "Měření.pdb", true}, // plausible in 1252, but the directory contradicts that
		{"932", "shift_jis", "ゲーム", "表示.pdb", true},         // the second byte of 表 is a backslash
		{"936", "gbk", "客户端", "图.pdb", true},                // 图 is also valid UTF-8
		{"949", "euc-kr", "게임", "a.pdb", true},
		{"Big5", "big5", "遊戲", "a.pdb", true},
	} {
		want := [2]string{tt.product, tt.name}
		if got, err := readWith(t, tt.flag, tt.encoding, tt.product, tt.name); err != nil || got != want {
			t.Errorf("%s with the code page %s = %q, %v, want %q", tt.encoding, tt.flag, got, err, want)
		}
		got, err := readWith(t, "", tt.encoding, tt.product, tt.name)
		if refused := errors.Is(err, symstore.ErrCodePage); refused != tt.needsFlag || !refused && got != want {
			t.Errorf("%q in %s without a code page = %q, %v, want a refusal: %t", want, tt.encoding, got, err, tt.needsFlag)
		}
	}
	if got, err := readWith(t, "1251", "shift_jis", "app", "描画.pdb"); !errors.Is(err, symstore.ErrCodePage) {
		t.Errorf("a store with the wrong code page = %q, %v, want a refusal", got, err)
	}
	for _, flag := range []string{"1200", "utf-16le", "russian", "cp"} {
		if _, err := symstore.ParseCodePage(flag); err == nil {
			t.Errorf("ParseCodePage(%q) succeeds", flag)
		}
	}
}

// TestLineEnds reads records with any line ending, and ignores blank lines.
func TestLineEnds(t *testing.T) {
	for _, end := range []string{"\r", "\n", "\r\r\n", "\r\n \t\r\n", "\r\n\x1a\r\n"} {
		s, _ := open(t, map[string]string{
			"000Admin/server.txt": strings.Repeat(`1,add,file,03/01/2021,10:00:00,"app","1.0","",`+end, 2),
			"000Admin/1":          strings.Repeat(`"a.pdb\A1","C:\a.pdb"`+end, 2),
		})
		bad := func(err error) { t.Errorf("line end %q: %v", end, err) }
		list, err := s.Transactions(bad)
		entries := 0
		_, filesErr := s.Files(symstore.Transaction{ID: "1"}, func(symstore.Entry) error { entries++; return nil }, bad)
		if len(list) != 2 || entries != 2 || err != nil || filesErr != nil {
			t.Errorf("line end %q: found %d transactions and %d files (%v, %v), want 2 of each", end, len(list), entries, err, filesErr)
		}
	}
}
