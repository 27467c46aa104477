package symindex_test

import (
	"encoding/binary"
	"errors"
	"slices"
	"strings"
	"testing"

	"symkeep/internal/symfile"
	"symkeep/internal/symfile/symindex"
)

func TestRead(t *testing.T) {
	const good = `[ {"clientKey":"a.dll/5e67ab1c7f000/a.dll","blobPath":"bin/\u00e4.dll","more":1}, {"clientKey":"b"} ]` + "\r\n"
	wide := func(order binary.AppendByteOrder) string {
		var b []byte
		for _, r := range "\ufeff" + good {
			b = order.AppendUint16(b, uint16(r))
		}
		return string(b)
	}
	for _, in := range []string{good, "\xef\xbb\xbf" + good, wide(binary.LittleEndian), wide(binary.BigEndian)} {
		got, err := symindex.Read(strings.NewReader(in), int64(len(in)))
		want := []symindex.Entry{{0, 80, "a.dll/5e67ab1c7f000/a.dll", "bin/\u00e4.dll"}, {1, 99, "b", ""}}
		if err != nil || !slices.Equal(got, want) {
			t.Errorf("Read(%.20q) = %v, %v, want %v", in, got, err, want)
		}
	}
	if got, err := symindex.Read(strings.NewReader("[]"), 2); err != nil || len(got) != 0 {
		t.Errorf("Read of an empty list = %v, %v", got, err)
	}
	for _, bad := range []string{
		"", "{}", `{"clientKey":"a"}`, "[", `["a/b/a"]`, `[{"clientKey":1}]`, `[{"clientKey":"a"}] x`, `[{"clientKey":"a"},]`, "<html>", `[{"clientKey":"a"`,
	} {
		_, err := symindex.Read(strings.NewReader(bad), int64(len(bad)))
		var format *symfile.FormatError
		if !errors.As(err, &format) || !errors.Is(err, symindex.ErrMalformed) {
			t.Errorf("Read(%q) = %v, want a FormatError", bad, err)
		}
	}
}

func TestReadNamesTheType(t *testing.T) {
	for in, want := range map[string]string{`[5]`: "found a JSON value of type number, expected", `[{"clientKey":true}]`: "found a JSON value of type bool for clientKey, expected"} {
		if _, err := symindex.Read(strings.NewReader(in), int64(len(in))); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("Read(%s) = %v, want %q", in, err, want)
		}
	}
}

func TestNamed(t *testing.T) {
	for name, want := range map[string]bool{"symbol_index.json": true, "a/b/Symbol_Index.JSON": true, "index.json": false, "my_symbol_index.json": false} {
		if got := symindex.Named(name); got != want {
			t.Errorf("Named(%q) = %t, want %t", name, got, want)
		}
	}
}

func FuzzRead(f *testing.F) {
	f.Add([]byte(`[{"clientKey":"a.dll/5e67ab1c7f000/a.dll","blobPath":"bin/a.dll"}]`))
	f.Add([]byte("\xef\xbb\xbf[]"))
	f.Add([]byte("\xff\xfe[\x00]\x00"))
	f.Fuzz(func(t *testing.T, b []byte) {
		entries, err := symindex.Read(strings.NewReader(string(b)), int64(len(b)))
		if err != nil && !errors.Is(err, symindex.ErrMalformed) {
			t.Errorf("Read = %v, which says nothing about the content", err)
		}
		if len(entries) > len(b) {
			t.Errorf("Read of %d bytes = %d entries", len(b), len(entries))
		}
	})
}
