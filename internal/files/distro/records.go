package distro

import (
	"iter"
	"os"
	"strings"
)

// maxText is the size above which a text file of a database is ignored. The status file of a full desktop has 5 MiB.
const maxText = 64 << 20

// readText returns a file of the database, or "" if there is none.
func (db Database) readText(path string) (string, error) {
	local, ok := db[path]
	if !ok {
		return "", nil
	}
	if info, err := os.Stat(local); err != nil || info.Size() > maxText {
		return "", err
	}
	text, err := os.ReadFile(local)
	return string(text), err
}

// A record describes one package. It has the values of each field, in order.
type record map[string][]string

func (r record) get(field string) string {
	if values := r[field]; len(values) > 0 {
		return values[0]
	}
	return ""
}

// records reads the format that dpkg and apk share: lines of NAME:VALUE, with an empty line after each package. It skips the
// continuation lines of dpkg, which writes the fields that matter here on one line.
func records(text string) iter.Seq[record] {
	return func(yield func(record) bool) {
		for paragraph := range strings.SplitSeq(text, "\n\n") {
			r := record{}
			for line := range strings.Lines(paragraph) {
				if field, value, ok := strings.Cut(line, ":"); ok && !strings.HasPrefix(line, " ") {
					r[field] = append(r[field], strings.TrimSpace(value))
				}
			}
			if len(r) > 0 && !yield(r) {
				return
			}
		}
	}
}
