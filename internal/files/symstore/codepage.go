package symstore

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"unicode"
	"unicode/utf8"

	"golang.org/x/text/encoding"
	"golang.org/x/text/encoding/charmap"
	"golang.org/x/text/encoding/htmlindex"

	"symkeep/internal/files/container"
	"symkeep/internal/symid"
)

// ErrCodePage says that the text of a store is in another code page than the one that it was opened with.
var ErrCodePage = errors.New("the store seems to use another code page")

// A CodePage is the encoding of a store's text that is not Unicode. symstore.exe writes that of its machine, and doesn't record it.
// The zero value assumes Windows-1252, and refuses text that is implausible in it.
type CodePage struct{ encoding encoding.Encoding }

// pageLabels are the names of the code pages that aren't called windows-NUMBER.
var pageLabels = map[string]string{"866": "ibm866", "932": "shift_jis", "936": "gbk", "949": "euc-kr", "950": "big5", "65001": "utf-8"}

// ParseCodePage parses the number of a Windows code page, such as 1251 or cp932, or the name of an encoding, such as shift_jis.
func ParseCodePage(text string) (CodePage, error) {
	label := text
	if number := strings.TrimPrefix(strings.ToLower(text), "cp"); isID(number) {
		label = cmp.Or(pageLabels[number], "windows-"+number)
	}
	found, err := htmlindex.Get(label)
	if err != nil || !keepsASCII(found) {
		return CodePage{}, fmt.Errorf("unknown code page %q: expected a Windows code page such as 1251 or 932", text)
	}
	return CodePage{found}, nil
}

func keepsASCII(e encoding.Encoding) bool { return CodePage{e}.convert("0,add") == "0,add" }

// AsWestern returns what text becomes if it is written in the code page, and read as Windows-1252.
func (c CodePage) AsWestern(text string) string {
	if raw, ok := c.encode(text); ok {
		return container.UTF8Name(raw)
	}
	return text
}

func (c CodePage) orDefault() encoding.Encoding {
	return cmp.Or[encoding.Encoding](c.encoding, charmap.Windows1252)
}

func (c CodePage) encode(text string) (raw string, ok bool) {
	raw, err := c.orDefault().NewEncoder().String(text)
	return raw, err == nil
}

func (c CodePage) convert(raw string) string {
	text, _ := c.orDefault().NewDecoder().String(raw) // invalid bytes become U+FFFD
	return text
}

// decode returns text in UTF-8. It keeps UTF-8 as it is, because other tools than symstore.exe may have written to the same store.
func (c CodePage) decode(raw string) string {
	if symid.IsASCII(raw) {
		return raw
	}
	converted := c.convert(raw)
	if !utf8.ValidString(raw) {
		return converted
	}
	// A short text in a double-byte code page can be valid UTF-8 by chance. It then stands for characters that the code page lacks.
	isDoubleByte := utf8.RuneCountInString(converted) < len(raw) && !strings.ContainsRune(converted, utf8.RuneError)
	if _, exists := c.encode(raw); isDoubleByte && !exists {
		return converted
	}
	return raw
}

// check returns an error that wraps ErrCodePage if text that was converted from the code page is evidently garbled.
func (c CodePage) check(text string) error {
	if strings.ContainsRune(text, utf8.RuneError) || c.encoding == nil && !looksWestern(text) {
		return fmt.Errorf("%.80q looks garbled: %w", text, ErrCodePage)
	}
	return nil
}

// looksWestern reports whether text could be in a language of Windows-1252. Other scripts turn into runs of accented letters, or into
// rare symbols.
func looksWestern(text string) bool {
	const commonSymbols, longestRun = "\u00a0©®™€£°§±²³´·×«»‘’‚“”„–—…¡¿", 2
	run := 0
	for _, r := range text {
		switch {
		case r < utf8.RuneSelf:
			run = 0
		case r == 'ƒ', !unicode.IsLetter(r) && !strings.ContainsRune(commonSymbols, r): // ƒ begins each katakana in code page 932
			return false
		default:
			if run++; run > longestRun {
				return false
			}
		}
	}
	return true
}

// checkName is CodePage.check for the name of an entry. It also fails if the store has the entry's ID only under another name.
func (s *Store) checkName(e Entry) error {
	if symid.IsASCII(e.Name) {
		return nil
	}
	if err := s.page.check(e.Name); err != nil || s.page.encoding == charmap.Windows1252 { // the user has confirmed the default
		return err
	}
	if _, err := s.Find(e.Name, e.ID); !errors.Is(err, ErrAbsent) {
		return nil
	}
	for _, dir := range s.nonASCIIFolders() {
		name := s.page.decode(filepath.Base(dir))
		if _, err := s.Find(name, e.ID); err == nil {
			return fmt.Errorf("it lists %q, but the file is called %q: %w", e.Name, name, ErrCodePage)
		}
	}
	return nil
}

// findNonASCIIFolders returns the folders of names, in one or two tiers, that depend on a code page.
func (s *Store) findNonASCIIFolders() (found []string) {
	for _, spelled := range s.names {
		for _, name := range spelled {
			dir := filepath.Join(s.root, name)
			if !symid.IsASCII(name) {
				found = append(found, dir)
			}
			if utf8.RuneCountInString(s.page.decode(name)) > 2 {
				continue
			}
			inTier, _ := os.ReadDir(dir) // Walk reports errors
			for _, e := range inTier {
				if !symid.IsASCII(e.Name()) {
					found = append(found, filepath.Join(dir, e.Name()))
				}
			}
		}
	}
	return found
}
