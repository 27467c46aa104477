package wasm_test

import (
	"errors"
	"strings"
	"testing"

	"symkeep/internal/symfile/wasm"
)

func TestCheckNames(t *testing.T) {
	names := func(id byte, content string) string {
		return custom("name", string([]byte{id})+uleb(len(content))+content)
	}
	for _, tt := range []struct{ name, in, want string }{
		{"names", names(1, "\x02\x00\x01f\x01\x01g") + names(7, "\x01\x00\x00") + names(9, "\x01\x00\x01d"), ""},
		{"skipped kinds", names(0, "\x09m") + names(2, "\xff") + names(0xf7, "\xff"), ""},
		{"no names section", custom("other", "\xff\xff"), ""},
		{"name past the end", names(1, "\x01\x01\x05g"), "name at"},
		{"fewer names than announced", names(1, "\x02\x01\x01g"), "name index"},
		{"count cut", names(1, "\x80"), "number of names"},
		{"bytes behind the names", names(1, "\x01\x01\x01g\x00"), "subsection of the name section"},
		{"subsection past the end", custom("name", "\x00\x09m"), "subsection of the name section"},
		{"subsection without a size", custom("name", "\x01"), "subsection of the name section"},
	} {
		m, err := parse(header + tt.in)
		if err != nil {
			t.Fatalf("%s: %v", tt.name, err)
		}
		err = m.CheckNames()
		if (err == nil) != (tt.want == "") || err != nil && (!errors.Is(err, wasm.ErrHeader) || !strings.HasPrefix(err.Error(), tt.want)) {
			t.Errorf("%s: CheckNames = %v, want %q", tt.name, err, tt.want)
		}
	}
}
