package texts

import (
	"strings"

	"symkeep/internal/api"
)

// This form is a plain list of addresses, such as the program counter that a device has reported. If the text contains anything else,
// its numbers are not treated as frames.

var _ = register(&form{recognize: IsAddressList, rank: rankUnknown, document: readAddresses})

func isAddressSeparator(r rune) bool { return strings.ContainsRune(" \t\r\n,;", r) }

// IsAddressList reports whether a text has at least one address such as 0x08000068, and nothing else.
func IsAddressList(text string) bool {
	found := false
	for word := range strings.FieldsFuncSeq(text, isAddressSeparator) {
		if found = isAddress(word); !found {
			break
		}
	}
	return found
}

func isAddress(word string) bool {
	const maxDigits = 16
	hasPrefix := strings.HasPrefix(word, "0x") || strings.HasPrefix(word, "0X")
	return hasPrefix && len(word) > 2 && len(word) <= 2+maxDigits && strings.Trim(word[2:], hexCharacters) == ""
}

func readAddresses(t *crashText, p pasted) error {
	for word := range strings.FieldsFuncSeq(p.lines, isAddressSeparator) {
		if t.tooLarge() != nil {
			break
		}
		if len(t.stack(noNumber)) == api.MaxThreadFrames { // a node would cut off the rest
			t.endParagraph()
		}
		kind := likelyExact
		if t.offsets == ReturnOffsets {
			kind = allReturn
		} else if t.frames == 0 {
			kind = exact
		}
		t.addAbsolute(kind, parseHex(word[2:]), "")
		t.last().isList = true
	}
	return nil
}
