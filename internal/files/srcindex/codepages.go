package srcindex

import (
	"maps"
	"strings"

	"golang.org/x/text/encoding"
	"golang.org/x/text/encoding/charmap"
	"golang.org/x/text/encoding/japanese"
	"golang.org/x/text/encoding/korean"
	"golang.org/x/text/encoding/simplifiedchinese"
	"golang.org/x/text/encoding/traditionalchinese"

	"symkeep/internal/symid"
)

// codePages are the ANSI code pages of Windows.
var codePages = []encoding.Encoding{
	charmap.Windows874, japanese.ShiftJIS, simplifiedchinese.GBK, korean.EUCKR, traditionalchinese.Big5,
	charmap.Windows1250, charmap.Windows1251, charmap.Windows1252, charmap.Windows1253, charmap.Windows1254,
	charmap.Windows1255, charmap.Windows1256, charmap.Windows1257, charmap.Windows1258,
}

// addSpellings adds the paths beyond ASCII to keys in each code page. PDBs have paths in UTF-8, but srcsrv.dll converts a path to the
// code page of its machine before it searches the index. A spelling that fits two files is left out.
func addSpellings(keys map[string]string) {
	more := map[string]string{}
	for path, key := range keys {
		for _, s := range spellings(path) {
			if other, taken := more[s]; taken && other != key {
				more[s] = ""
			} else if keys[s] == "" {
				more[s] = key
			}
		}
	}
	maps.DeleteFunc(more, func(_, key string) bool { return key == "" })
	maps.Copy(keys, more)
}

// spellings returns a path in the code pages that have all its characters, and in the Western code page with ? for the others.
func spellings(path string) (all []string) {
	if symid.IsASCII(path) {
		return nil
	}
	for _, page := range codePages {
		if s, err := page.NewEncoder().String(path); err == nil {
			all = append(all, s)
		}
	}
	var western strings.Builder
	for _, r := range path {
		b, ok := charmap.Windows1252.EncodeRune(r)
		if !ok {
			b = '?'
		}
		western.WriteByte(b)
	}
	return append(all, western.String())
}
