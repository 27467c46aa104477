package dumps

import (
	"errors"
	"io"
	"slices"
	"strings"
	"unicode/utf8"

	"symkeep/internal/api"
	"symkeep/internal/crash/loaded"
	"symkeep/internal/crash/paste"
	"symkeep/internal/crash/texts"
	"symkeep/internal/symid"
	"symkeep/internal/sys/lazyre"
)

// This file finds the keys in logs of debuggers: `!sym noisy` and `lm` of WinDbg, the symbol load information of Visual
// Studio, gdb and debuginfod clients, `image list` of lldb, and `eu-unstrip -n`. It also accepts other texts that contain
// lookup paths, or ids after the words "build id".

// logIDs has the forms of lines with a build id or UUID. Some forms also have the name of the file. A line
// can only match if it contains the mark, in any case. Searching the mark first is much faster, because most
// lines do not contain it.
var logIDs = []struct {
	mark string
	form lazyre.Regexp
}{
	{"@0x", lazyre.New(`(?i)\+0x[0-9a-f]+\s+([0-9a-f]{16,})@0x[0-9a-f]+\s+(?:[.-]\s+)*(?:\S*/)?(\S+)`)}, // eu-unstrip
	{".build-id/", lazyre.New(`(?i)\.build-id/([0-9a-f]{2}/[0-9a-f]{14,})`)},                            // gdb
	{"build", lazyre.New(`(?i)\bbuild[ -]?id(?:\[\w+\])?[:=]?[\s"'‘«]*([0-9a-f]{16,})`)},                // file, readelf
	{"[", lazyre.New(`(?i)\[\s*\d+\]\s+([0-9a-f]{8}-[0-9a-f-]{27,})\s.*?([^/\\]+?)\s*$`)},               // lldb
}

// ErrLongLog is the error about a file of no known format that is larger than texts.MaxSize.
var ErrLongLog = errors.New("not a symbol file or crash dump, and larger than the 64 MiB limit for logs")

// logSubject returns the keys in a log, each once, in the order of the log.
func logSubject(path string, r io.Reader) (s Subject, err error) {
	data, err := io.ReadAll(io.LimitReader(r, texts.MaxSize+1))
	if err == nil && len(data) > texts.MaxSize {
		err = ErrLongLog
	}
	if err != nil {
		return s, &api.FileError{File: path, Err: err}
	}
	return FromText(path, data)
}

// FromText returns the keys in a log or crash report, which may have been pasted from a chat or a web page. name is for errors.
func FromText(name string, data []byte) (s Subject, err error) {
	text := paste.PlainText(data)
	if images := loaded.AppleImages(text); len(images) > 0 {
		return modulesSubject(loaded.AppleModules(images)), nil
	}
	seen := map[string]bool{}
	add := func(queries []api.FindQuery) {
		for _, q := range queries {
			if !seen[q.Q] {
				seen[q.Q] = true
				s.Queries = append(s.Queries, q)
			}
		}
	}
	previous, previousMayHaveID := "", false
	for line := range strings.SplitSeq(paste.ExpandJSON(text), "\n") {
		lineMayHaveID := mayHaveID(line)
		if lineMayHaveID || idMaySpan(previous, line) {
			add(wrappedQueries(previous, line))
			add(queriesOf(line))
			if shown := paste.WithoutMarkup(line); shown != line {
				add(queriesOf(shown))
			}
		} else if previousMayHaveID {
			add(wrappedQueries(previous, line))
		}
		previous, previousMayHaveID = line, lineMayHaveID
	}
	if len(s.Queries) == 0 {
		return s, &api.FileError{File: name, Err: errors.New("not a symbol file, binary or crash dump, and contains no lookup paths or build IDs")}
	}
	return s, nil
}

// minHex is the number of hexadecimal digits in a row that every ID has, even a UUID with dashes.
const minHex = 8

// mayHaveID reports whether a text has minHex digits in a row, apart from the marks of Markdown. Most lines of most texts don't.
func mayHaveID(text string) bool {
	digits := 0
	for i := 0; i < len(text) && digits < minHex; i++ {
		switch c := text[i]; {
		case '0' <= c && c <= '9', 'a' <= c && c <= 'f', 'A' <= c && c <= 'F':
			digits++
		case c != '*' && c != '`' && c != '~':
			digits = 0
		}
	}
	return digits == minHex
}

// idMaySpan reports whether an ID may start at the end of one line and continue in the next.
func idMaySpan(first, second string) bool {
	end := first[max(0, len(first)-minHex):]
	start := second[:len(second)-len(strings.TrimLeft(second, "0123456789abcdefABCDEF*`~"))]
	return mayHaveID(end + start)
}

// wrappedQueries returns the lookup path that a terminal or a mail program has broken into two lines. A path has its name twice, so
// two unrelated lines hardly ever form one.
func wrappedQueries(first, second string) []api.FindQuery {
	from, to := len(first), -1
	for range 3 { // elements of a path
		from = max(0, strings.LastIndexAny(first[:from], separators))
		if next := strings.IndexAny(second[min(to+1, len(second)):], separators); next >= 0 {
			to += 1 + next
		} else {
			to = len(second)
		}
	}
	return pathQueries(first[from:] + second[:to])
}

const separators = `/\`

// pathQueries returns the keys of the lookup paths in a line.
func pathQueries(line string) (found []api.FindQuery) {
	parts := strings.FieldsFunc(line, func(r rune) bool { return r == '/' || r == '\\' })
	for i := 1; i+1 < len(parts); i++ {
		if k, ok := storeKey(parts[i-1], parts[i], parts[i+1]); ok {
			found = append(found, api.FindQuery{Q: k.Query()})
		}
	}
	return slices.DeleteFunc(found, isInvalid)
}

func isInvalid(q api.FindQuery) bool {
	_, err := symid.ParseQuery(q.Q)
	return err != nil
}

// queriesOf returns the keys in a line.
func queriesOf(line string) []api.FindQuery {
	found := pathQueries(line)
	line = paste.PlainDashes(line)
	lower := strings.ToLower(line)
	for _, ids := range logIDs {
		if !strings.Contains(lower, ids.mark) {
			continue
		}
		for _, m := range ids.form().FindAllStringSubmatch(line, -1) {
			q := api.FindQuery{Q: strings.ToLower(strings.NewReplacer("/", "", "-", "").Replace(m[1]))}
			if len(m) > 2 && len(m[2]) <= symid.MaxName {
				q.Name = paste.TrimMarkup(strings.ToValidUTF8(m[2], ""))
			}
			if !isInvalid(q) {
				found = append(found, q)
			}
		}
	}
	return found
}

const (
	maxWords = 8 // words that a file name in a line may have
	minID    = 9 // digits of the shortest id in a lookup path, which is the id of a PE image
)

// storeKey parses a key of the form name/id/name from three elements of a path in a line. The first element
// may have other words before the name, and the last one other words after it.
func storeKey(before, id, after string) (symid.Key, bool) {
	if id = paste.PlainDashes(id); len(id) < minID || strings.ContainsFunc(id, paste.EndsWord) {
		return symid.Key{}, false
	}
	leaves := firstWords(after)
	for _, name := range lastWords(before) {
		for _, leaf := range leaves {
			if l, err := symid.ParseLookup(name + "/" + id + "/" + leaf); err == nil {
				return l.Keys[0], true
			}
		}
	}
	return symid.Key{}, false
}

// lastWords returns the ends of a text that may be a name: the last word, the last two words, and so on. After them come the same
// texts without the decoration in front.
func lastWords(text string) (names []string) {
	text = text[max(0, len(text)-maxNameText):]
	for i := len(text); i > 0 && len(names) < maxWords; {
		r, n := utf8.DecodeLastRuneInString(text[:i])
		if paste.EndsWord(r) && i < len(text) {
			names = append(names, text[i:])
		}
		if i -= n; i == 0 {
			names = append(names, text)
		}
	}
	return appendTrimmed(names, strings.TrimLeftFunc)
}

// firstWords is lastWords for the beginning of a text.
func firstWords(text string) (names []string) {
	text = text[:min(len(text), maxNameText)]
	for i, r := range text + " " {
		if paste.EndsWord(r) && i > 0 {
			if names = append(names, text[:i]); len(names) == maxWords {
				break
			}
		}
	}
	return appendTrimmed(names, strings.TrimRightFunc)
}

// maxNameText bounds a name in a line, in which each byte may be escaped.
const maxNameText = 3 * symid.MaxName

func appendTrimmed(names []string, trim func(string, func(rune) bool) string) []string {
	for _, name := range names {
		if bare := trim(name, paste.IsDecoration); bare != name {
			names = append(names, bare)
		}
	}
	return names
}

// PastedQuery returns the key, id or URL in a text without the quotes and invisible characters that came with it. If the text is
// something else, it returns the text and false.
func PastedQuery(text string) (query string, ok bool) {
	plain := strings.TrimSpace(paste.PlainText([]byte(text)))
	bare := strings.TrimFunc(plain, func(r rune) bool { return paste.EndsWord(r) || r == '.' })
	for _, q := range []string{plain, bare, paste.PlainDashes(bare), text} {
		if _, err := symid.ParseQuery(q); err == nil && !strings.Contains(q, "\n") {
			return q, true
		}
	}
	return text, false
}
