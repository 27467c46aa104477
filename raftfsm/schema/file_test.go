package schema_test

import (
	"strings"
	"testing"

	"symkeep/raftfsm/schema"
)

func TestPeekPathReturnsTheStoredPath(t *testing.T) {
	for _, path := range []string{"", "bin/app.pdb", `a "b" <&>\c`, "größe/日本語.so", `{"path":"other"}`, strings.Repeat("long/", 800)} {
		row := schema.FileRow{FileFacts: schema.FileFacts{Path: path, Source: "/src/main.c"}}
		copy(row.Digest[:], `{"path":"digest"`)
		if got, err := schema.PeekPath(row.Encode()); got != path || err != nil {
			t.Errorf("PeekPath = %q, %v; want %q", got, err, path)
		}
	}
}

func TestPeekPathRefusesACutRow(t *testing.T) {
	row := (&schema.FileRow{FileFacts: schema.FileFacts{Path: "bin/app.pdb"}}).Encode()
	for n := schema.FileHeadLen; n < len(row)-len(`}`); n++ {
		if got, err := schema.PeekPath(row[:n]); err == nil {
			t.Errorf("PeekPath of %d of %d bytes = %q, want an error", n, len(row), got)
		}
	}
}
