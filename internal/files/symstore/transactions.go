package symstore

import (
	"bufio"
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"time"

	"symkeep/internal/errmsg"
	"symkeep/internal/render/remedy"
	"symkeep/internal/sys/textfile"
)

// A Transaction is one call of `symstore add` that was not deleted since.
type Transaction struct {
	ID      string // ten digits
	Time    string // date and time on the machine that added the files, as 2016-09-06 10:34:19
	Product string
	Version string // often empty
	Comment string

	Guessed bool // its text is not Unicode, and was read as Windows-1252 because no code page was given
}

// An Entry is one file of a transaction.
type Entry struct {
	Name, ID string // of the key Name/ID/Name
	Source   string // where the file came from
}

// Transactions returns what server.txt lists, or else what history.txt lists. A store without these files has no
// transactions. Lines that cannot be read are passed to bad. The error may wrap ErrCodePage.
func (s *Store) Transactions(bad func(error)) ([]Transaction, error) {
	if s.admin == "" {
		return nil, nil
	}
	list, _, err := s.log("server.txt", bad)
	if !errors.Is(err, fs.ErrNotExist) {
		return list, err
	}
	list, deleted, err := s.log("history.txt", bad) // that has both what was added and what was deleted
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	var left []Transaction
	for _, t := range list {
		if !deleted[t.ID] {
			left = append(left, t)
		}
	}
	return left, err
}

func (s *Store) log(name string, bad func(error)) (list []Transaction, deleted map[string]bool, err error) {
	f, err := s.open(name)
	if err != nil {
		return nil, nil, err
	}
	defer f.Close()
	deleted = map[string]bool{}
	lines := s.newLines(f)
	for no := 1; ; no++ {
		line, converted, err := lines.next()
		if err != nil {
			if errors.Is(err, io.EOF) {
				err = nil
			}
			return list, deleted, err
		}
		id, rest, _ := strings.Cut(line, ",")
		kind, rest, _ := strings.Cut(rest, ",")
		switch {
		case isBlank(line):
		case isID(id) && strings.EqualFold(kind, "del"):
			of, _, _ := strings.Cut(rest, ",")
			deleted[strings.TrimSpace(of)] = true
		case isID(id) && strings.EqualFold(kind, "add"):
			t := parseAdd(id, rest)
			if converted {
				if err := cmp.Or(s.page.check(t.Product), s.page.check(t.Version), s.page.check(t.Comment)); err != nil {
					return nil, nil, fmt.Errorf("%s line %d: %w", f.Name(), no, err)
				}
				t.Guessed = s.page == CodePage{}
			}
			list = append(list, t)
		default:
			bad(fmt.Errorf("%s line %d: found %.80q, expected a transaction", f.Name(), no, line))
		}
	}
}

// open opens a file of the folder of transactions, whatever its letter case.
func (s *Store) open(name string) (*os.File, error) {
	f, err := os.Open(filepath.Join(s.admin, name))
	if !errors.Is(err, fs.ErrNotExist) {
		return f, err
	}
	entries, readErr := os.ReadDir(s.admin)
	if readErr != nil {
		return nil, readErr
	}
	for _, e := range entries {
		if strings.EqualFold(e.Name(), name) {
			return os.Open(filepath.Join(s.admin, e.Name()))
		}
	}
	return nil, err
}

// isBlank reports whether a line has only spaces, or the Ctrl-Z that the command copy appends to a text file.
func isBlank(line string) bool { return strings.Trim(line, " \t\x1a") == "" }

func isID(s string) bool { return s != "" && strings.Trim(s, "0123456789") == "" }

// parseAdd reads what follows the id and "add": file|ptr, date, time, product, version, comment.
func parseAdd(id, rest string) Transaction {
	_, rest, _ = strings.Cut(rest, ",")
	date, rest, _ := strings.Cut(rest, ",")
	clock, rest, _ := strings.Cut(rest, ",")
	t := Transaction{ID: id, Time: parseTime(date, clock)}
	for _, field := range []*string{&t.Product, &t.Version, &t.Comment} {
		*field, rest = cutField(rest)
	}
	return t
}

// parseTime returns the text as it is if it has another form.
func parseTime(date, clock string) string {
	for _, layout := range []string{"1/2/2006 15:04:05", "1/2/06 15:04:05"} {
		if t, err := time.Parse(layout, date+" "+clock); err == nil {
			return t.Format(time.DateTime)
		}
	}
	return strings.TrimSpace(date + " " + clock)
}

// cutField cuts off the first field, which may be in quotes: then it may hold commas.
func cutField(s string) (field, rest string) {
	inside, quoted := strings.CutPrefix(s, `"`)
	if !quoted {
		field, rest, _ = strings.Cut(s, ",")
		return field, rest
	}
	field, rest, found := strings.Cut(inside, `",`)
	if !found {
		field = strings.TrimSuffix(field, `"`)
	}
	return field, rest
}

// Files calls visit for every file of a transaction. It returns a hash of the transaction and its files, which is
// the same in every copy of the store and differs from that of all other transactions. Lines that cannot be read are
// passed to bad. Errors of visit are returned as they are. Others may wrap ErrCodePage, or fs.ErrNotExist if the list is gone.
func (s *Store) Files(t Transaction, visit func(Entry) error, bad func(error)) (hash string, err error) {
	f, err := s.open(t.ID)
	if err != nil {
		return "", err
	}
	defer f.Close()
	sum := sha256.New()
	fmt.Fprintf(sum, "%q\n", []string{t.ID, t.Time, t.Product, t.Version, t.Comment})
	lines := s.newLines(f)
	for no := 1; ; no++ {
		line, converted, err := lines.next()
		if errors.Is(err, io.EOF) {
			return hex.EncodeToString(sum.Sum(nil)[:16]), nil
		}
		if err != nil {
			return "", err
		}
		if line == "" {
			continue
		}
		fmt.Fprintln(sum, line)
		if isBlank(line) { // but part of the hash, which clusters have stored
			continue
		}
		e, ok := parseEntry(line)
		if !ok {
			bad(fmt.Errorf("%s line %d: found %.80q, expected name\\id and a path", f.Name(), no, line))
			continue
		}
		if converted {
			if err := s.checkName(e); err != nil {
				return "", fmt.Errorf("%s line %d: %w", f.Name(), no, err)
			}
		}
		if err := visit(e); err != nil {
			return "", err
		}
	}
}

// parseEntry reads "name\id","path", and "tier\name\id","path" of a store with two tiers. Old lines have no quotes, and
// some tools leave out the quote after the id.
func parseEntry(line string) (Entry, bool) {
	line, quoted := strings.CutPrefix(line, `"`)
	name, rest, found := strings.Cut(line, `\`)
	notInName := `",`
	if quoted {
		notInName = `"`
	}
	if inner, after, ok := strings.Cut(rest, `\`); ok && isTier(name, inner) && !strings.ContainsAny(inner, notInName) {
		name, rest = inner, after
	}
	end := strings.IndexAny(rest, `",`)
	if end < 0 {
		end = len(rest)
	}
	e := Entry{Name: name, ID: rest[:end], Source: strings.Trim(rest[end:], `",`)}
	return e, found && name != "" && e.ID != ""
}

// maxLine bounds a line, in bytes: it has two paths at most.
const maxLine = 256 << 10

// lines reads a text file of a store line by line.
type lines struct {
	in   *bufio.Scanner
	name string
	page CodePage
}

func (s *Store) newLines(f *os.File) lines {
	in := textfile.NewLineScanner(f)
	in.Buffer(nil, maxLine)
	return lines{in, f.Name(), s.page}
}

// next returns a line in UTF-8 without its end, or io.EOF. It also reports whether it has converted the line from the code page.
func (l lines) next() (line string, converted bool, err error) {
	if l.in.Scan() {
		line = l.page.decode(l.in.Text())
		return line, line != l.in.Text(), nil
	}
	if err := l.in.Err(); errors.Is(err, bufio.ErrTooLong) {
		return "", false, errmsg.New(nil, remedy.Say("restore the file or remove that line"), "%s: the file is corrupt (a line exceeds %d bytes)", l.name, maxLine)
	} else if err != nil {
		return "", false, err
	}
	return "", false, io.EOF
}
