package addrmap

import (
	"bytes"
	"errors"
	"testing"

	"symkeep/internal/symfile"
)

func TestDirectoryWithTooManyPages(t *testing.T) {
	const claimed = 1000
	directory := append(appendNumbers(nil, 0, 0, 0, claimed), make([]byte, claimed)...)
	x := new(Index)
	if ok := x.decodeDirectory(string(directory), int64(len(magic))); ok || len(x.tables[codeTable]) > 0 {
		t.Errorf("decodeDirectory() = %v with %d pages, want false with none", ok, len(x.tables[codeTable]))
	}
}

// FuzzIndex passes its input to the decoders behind the checksums, which a fuzzer could not get past.
func FuzzIndex(f *testing.F) {
	code := "\x01\x11\x20\x00\x00\x00\x01\x00\x01\x02\x14\x20\x02\x07\x03\x02\x06\x42\x02"
	f.Add("\x00\x03\x00\x01\x80\x20\x10\x00\x00\x00\x00", code, "\x03\x01\x01\x04\x03\x03maina.cadd", uint64(8))
	f.Fuzz(func(t *testing.T, directory, code, texts string, offset uint64) {
		x := &Index{r: bytes.NewReader(nil), cache: NewCache(1 << 30)}
		x.decodeDirectory(directory, 24)
		for table, plain := range []string{codeTable: code, textTable: texts, nameTable: code, ruleTable: code, siteTable: code} {
			first := uint64(table % 2)
			if p := decodePage(plain, first); p != nil {
				x.tables[table] = []slot{{first: first}}
				x.cache.add(&x.tables[table][0], p)
			}
		}
		at, lookupErr := x.Lookup(offset)
		_, ruleErr := x.Rule(offset)
		_, nameErr := x.Candidates(texts, offset)
		_, siteErr := x.Sites(symfile.RangeAt(offset, siteBlock))
		for _, err := range []error{lookupErr, ruleErr, nameErr, siteErr} {
			if err != nil && !errors.Is(err, ErrDamaged) {
				t.Errorf("error = %v, want ErrDamaged", err)
			}
		}
		if at.Entry > offset {
			t.Errorf("Lookup(%#x) has the entry %#x", offset, at.Entry)
		}
	})
}
