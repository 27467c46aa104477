package subject

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"regexp"
	"slices"
	"strings"

	"symkeep/internal/api"
	"symkeep/internal/symfile"
	"symkeep/internal/symid"
)

// This file finds the keys in logs of debuggers: `!sym noisy` and `lm` of WinDbg, the symbol load information of Visual
// Studio, gdb and debuginfod clients, `image list` of lldb, and `eu-unstrip -n`. It also accepts other texts that contain
// lookup paths, or ids after the words "build id".

// maxLog bounds a log, in bytes. A larger file is not a log.
const maxLog = 64 << 20

// logIDs has the forms of lines with a build id or UUID. Some forms also have the name of the file. A line
// can only match if it contains the mark, in any case. Searching the mark first is much faster, because most
// lines do not contain it.
var logIDs = []struct {
	mark string
	form *regexp.Regexp
}{
	{"@0x", regexp.MustCompile(`(?i)\+0x[0-9a-f]+ ([0-9a-f]{16,})@0x[0-9a-f]+ (?:[.-] )*(?:\S*/)?(\S+)`)}, // eu-unstrip
	{".build-id/", regexp.MustCompile(`(?i)\.build-id/([0-9a-f]{2}/[0-9a-f]{14,})`)},                      // gdb
	{"build", regexp.MustCompile(`(?i)\bbuild[ -]?id(?:\[\w+\])?[:=]? *([0-9a-f]{16,})`)},                 // file, readelf
	{"[", regexp.MustCompile(`(?i)^\[ *\d+\] ([0-9a-f]{8}-[0-9a-f-]{27,}) .*?([^/\\]+?)\s*$`)},            // lldb
}

// logSubject returns the keys in a log, each once, in the order of the log.
func logSubject(path string, r io.Reader) (s Subject, err error) {
	data, err := io.ReadAll(io.LimitReader(r, maxLog+1))
	if err == nil && len(data) > maxLog {
		err = errors.New("no symbol file or dump, and more than 64 MiB, which is too long for a log")
	}
	if err != nil {
		return s, fmt.Errorf("%s: %w", path, err)
	}
	text := logText(data)
	if images := appleImages(text); len(images) > 0 {
		return modulesSubject(appleModules(images)), nil
	}
	seen := map[string]bool{}
	for line := range strings.Lines(text) {
		for _, q := range queriesOf(line) {
			if !seen[q.Q] {
				seen[q.Q] = true
				s.Queries = append(s.Queries, q)
			}
		}
	}
	if len(s.Queries) == 0 {
		return s, fmt.Errorf("%s: no symbol file, executable or dump, and no log or crash report that names a key", path)
	}
	return s, nil
}

// logText converts a log to UTF-8, with the line ends of Unix and without a byte order mark. PowerShell and
// `.logopen /u` write UTF-16.
func logText(data []byte) string {
	text, _ := io.ReadAll(symfile.NewTextReader(bytes.NewReader(data))) // reading from memory cannot fail
	return strings.NewReplacer("\ufeff", "", "\r\n", "\n", "\r", "\n").Replace(string(text))
}

// queriesOf returns the keys in a line.
func queriesOf(line string) (found []api.FindQuery) {
	parts := strings.FieldsFunc(line, func(r rune) bool { return r == '/' || r == '\\' })
	for i := 1; i+1 < len(parts); i++ {
		if k, ok := storeKey(parts[i-1], parts[i], parts[i+1]); ok {
			found = append(found, api.FindQuery{Q: k.Query()})
		}
	}
	lower := strings.ToLower(line)
	for _, ids := range logIDs {
		if !strings.Contains(lower, ids.mark) {
			continue
		}
		for _, m := range ids.form.FindAllStringSubmatch(line, -1) {
			q := api.FindQuery{Q: strings.ToLower(strings.NewReplacer("/", "", "-", "").Replace(m[1]))}
			if len(m) > 2 && len(m[2]) <= symid.MaxName {
				q.Name = strings.ToValidUTF8(m[2], "")
			}
			found = append(found, q)
		}
	}
	return slices.DeleteFunc(found, func(q api.FindQuery) bool {
		_, err := symid.ParseQuery(q.Q)
		return err != nil
	})
}

const (
	maxWords = 8 // words that a file name in a line may have
	minID    = 9 // digits of the shortest id in a lookup path, which is the id of a PE image
)

// storeKey parses a key of the form name/id/name from three elements of a path in a line. The first element
// may have other words before the name, and the last one other words after it.
func storeKey(before, id, after string) (symid.Key, bool) {
	const ends = " \t\r\n\"'`<>()[]:;,*?|"
	if len(id) < minID || strings.ContainsAny(id, ends) {
		return symid.Key{}, false
	}
	for i, n := len(before), 0; i >= 0 && n < maxWords; n++ {
		i = strings.LastIndexAny(before[:i], ends)
		for j, m := 0, 0; j < len(after) && m < maxWords; m++ {
			next := strings.IndexAny(after[j:], ends)
			if next < 0 {
				next = len(after) - j
			}
			if l, err := symid.ParseLookup(before[i+1:] + "/" + id + "/" + after[:j+next]); err == nil {
				return l.Keys[0], true
			}
			j += next + 1
		}
	}
	return symid.Key{}, false
}
