package srcindex_test

import (
	"bytes"
	"crypto/sha1"
	"errors"
	"regexp"
	"strings"
	"testing"

	"symkeep/internal/files/srcindex"
	"symkeep/internal/symfile/pdb"
	"symkeep/internal/symfile/symfiletest"
	"symkeep/internal/symid"
)

func TestServerURL(t *testing.T) {
	for text, want := range map[string]string{
		"http://symbols:8480":               "http://symbols:8480",
		"https://_:skt_hidden@symbols/sym/": "https://symbols/sym",
		"https://skd_hidden@symbols":        "https://symbols",
		"https://symbols/t/skd_hidden":      "",
		"https://symbols/t/%53KD_hidden":    "",
		"https://symbols/?token=skd_hidden": "",
		"https://symbols/?":                 "",
		"ftp://_:hidden@symbols":            "",
		"symbols":                           "",
		"http://symbols/\r\nSRCSRVCMD=calc": "",
	} {
		got, err := srcindex.ServerURL(text)
		if got != want || (err == nil) != (want != "") || err != nil && strings.Contains(err.Error(), "hidden") {
			t.Errorf("ServerURL(%q) = %q, %v; want %q", text, got, err, want)
		}
	}
}

// withIndex returns a PDB that names the source file src\a.c. It has no index if index is empty.
func withIndex(t *testing.T, index string) *pdb.File {
	t.Helper()
	b := symfiletest.PDB{GUID: symid.GUID{1}, Age: 1, Modules: []symfiletest.Module{{Name: "a.obj", Symbols: 64, Lines: true}}}.Bytes()
	f, err := pdb.Open(bytes.NewReader(b), int64(len(b)))
	if err == nil && index != "" {
		var out bytes.Buffer
		if err = f.WriteWith(&out, pdb.SourceIndex, []byte(index)); err == nil {
			f, err = pdb.Open(bytes.NewReader(out.Bytes()), int64(out.Len()))
		}
	}
	if err != nil {
		t.Fatal(err)
	}
	return f
}

func pushed(string, string) ([sha1.Size]byte, bool, error) { return [sha1.Size]byte{0xAB}, true, nil }

func TestNew(t *testing.T) {
	const files = "SRCSRV: variables ---\r\nA=b*c\r\nSRCSRV: source files ---\r\n"
	index, err := srcindex.New(withIndex(t, ""), "http://symbols", pushed)
	for _, want := range []string{"\r\nSYMKEEP_SOURCES=http://symbols\r\n", "\r\nsrc\\a.c*a.c/sha1-ab00000000000000000000000000000000000000/a.c\r\n"} {
		if !strings.Contains(string(index), want) {
			t.Errorf("index = %q, %v; want %q in it", index, err, want)
		}
	}
	for old, want := range map[string]error{
		string(index):                          nil,
		files + "SRC\\A.C*1\r\n":               nil,
		files + "src\\a.c*1\r\nsrc\\b.c*2\r\n": srcindex.ErrOwnIndex,
	} {
		if _, err := srcindex.New(withIndex(t, old), "http://symbols", pushed); !errors.Is(err, want) {
			t.Errorf("with the index %q: %v, want %v", old, err, want)
		}
	}
	none := func(string, string) (sum [sha1.Size]byte, ok bool, err error) { return }
	if _, err := srcindex.New(withIndex(t, ""), "http://symbols", none); !errors.Is(err, srcindex.ErrNoSources) {
		t.Errorf("without sources: %v", err)
	}
}

func FuzzOwnIndex(f *testing.F) {
	f.Add("SRCSRV: source files ---\r\nb.c*1\r\nSRCSRV: end ---\r\n")
	f.Fuzz(func(t *testing.T, old string) {
		if _, err := srcindex.New(withIndex(t, old), "http://symbols", pushed); err != nil && !errors.Is(err, srcindex.ErrOwnIndex) {
			t.Error(err)
		}
	})
}

// A srcsrv.ini may put the second field of a line between the double quotes of a command.
func TestFileNamesCannotInjectCommands(t *testing.T) {
	safe := regexp.MustCompile(`^([\w./~$&+=:@-]|%%[0-9A-F]{2})+$`)
	for name, listed := range map[string]bool{ // each is as long as src\a.c
		`" -K ".`: true, `%var1%"`: true, `a&b|c^!`: true, `{a}[1]#`: true, "\uff02 -o ": true,
		`a*" -K `: false, "a\r\nB=c.": false, "SRCSRV:": false, "srcsrv:": false,
	} {
		b := symfiletest.PDB{GUID: symid.GUID{1}, Age: 1, Modules: []symfiletest.Module{{Name: "a.obj", Symbols: 64, Lines: true}}}.Bytes()
		b = bytes.ReplaceAll(b, []byte(`src\a.c`), []byte(name))
		f, err := pdb.Open(bytes.NewReader(b), int64(len(b)))
		if err != nil {
			t.Fatal(err)
		}
		index, err := srcindex.New(f, "http://symbols", pushed)
		if (err == nil) != listed {
			t.Errorf("index for %q: %v, want the file to be listed: %t", name, err, listed)
		}
		for line := range strings.SplitSeq(string(index), "\r\n") {
			if _, key, isFile := strings.Cut(line, "*"); isFile && !safe.MatchString(key) {
				t.Errorf("%q has the unsafe key %q", name, key)
			}
		}
	}
}
