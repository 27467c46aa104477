package validate

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"symkeep/internal/catalog"
	"symkeep/internal/symfile"
	"symkeep/internal/symid"
)

// MaxFindings is how many findings of one file are listed; the rest are counted.
const MaxFindings = 100

// A subject is one file under validation: what its headers told, then what its
// checks find. Only one goroutine uses it at a time.
type subject struct {
	File
	Identity        // checks may correct Keys
	name     string // of ServedName
	in       *input // valid during check only
	size     int64
	ignored  bool
	quality  map[catalog.Quality]bool
	facts    any // what the format's check leaves for the checks across the package
	programs []program
	runtime  bool // line information was found, as program.Runtime has it
	coverage catalog.Coverage
	found    []located
	notes    []note // of earlier packages

	sourceSearch catalog.SourceSearch
}

func newSubject(f File) *subject {
	return &subject{File: f, name: ServedName(f.Path, f.SHA256), size: f.Size}
}

// mostMessage is how many bytes of a message are kept, however long the names in a file are:
// nobody reads more, and the catalog refuses some more.
const mostMessage = 4 << 10

// A located finding sorts by where in the file it was made.
type located struct {
	catalog.Finding
	off int64

	dwarf6 bool // the finding says that the DWARF version is too new
}

// add reports a hit of code at offset off (0 where no offset applies) with the
// severity of the codes table. The text says what was found and what was
// expected; the name of the file goes before it and the advice of the code after.
func (s *subject) add(code string, off int64, format string, args ...any) {
	s.addAs(codeByID[code].Severity, code, off, format, args...)
}

// addAs is add with another severity than the table's.
func (s *subject) addAs(sev catalog.Severity, code string, off int64, format string, args ...any) {
	c := codeByID[code] // a code outside the table is a bug that tests find: it panics
	advice := s.advice(code)
	if sev == catalog.Info && c.Severity != catalog.Info { // nothing is to be done
		advice = ""
	}
	s.addWithAdvice(sev, c.ID, off, fmt.Sprintf(format, args...), advice)
}

// addWithAdvice is addAs for a cause that the usual advice for the code would not fix.
func (s *subject) addWithAdvice(sev catalog.Severity, code string, off int64, text, advice string) {
	parts := catalog.MessageParts{Name: s.name, Text: text, Advice: advice}
	if msg := parts.Message(); len(msg) > mostMessage {
		parts = catalog.MessageParts{Text: strings.ToValidUTF8(msg[:mostMessage], "") + "..."}
	}
	s.found = append(s.found, located{Finding: parts.Finding(code, sev), off: off})
}

// NewFinding returns a finding about a file with the severity and the advice of its code.
func NewFinding(code, file, text string) catalog.Finding {
	c := codeByID[code]
	return catalog.MessageParts{Name: symid.BaseName(file), Text: text, Advice: c.Advice}.Finding(code, c.Severity)
}

// linkLast sets the links of the finding that was just added. Names and IDs come from the file, so it omits absurdly long ones.
func (s *subject) linkLast(links catalog.FindingLinks) {
	if len(links.Needs)+len(links.PDBName) <= mostMessage {
		s.last().Links = links
	}
}

// last returns the finding that was just added.
func (s *subject) last() *catalog.Finding { return &s.found[len(s.found)-1].Finding }

// nameDebugFile records which debug file the finding that was just added is about.
func (s *subject) nameDebugFile(name string) {
	if len(name) <= mostMessage {
		s.last().Facts.DebugFile = name
	}
}

// addNoDebugFile reports that the debug file of s is not in the package.
func (s *subject) addNoDebugFile(code string, off int64, format string, args ...any) {
	s.add(code, off, format, args...)
	s.last().Facts.Variant = catalog.VariantNoDebugFile
}

// damaged reports the error of a parser. What is not a *symfile.FormatError came
// from the reader, which the core reports as such, and makes no finding.
func (s *subject) damaged(code string, err error) {
	s.damagedAs(codeByID[code].Severity, code, err)
}

// damagedAs is damaged with another severity than the table's.
func (s *subject) damagedAs(sev catalog.Severity, code string, err error) {
	var fe *symfile.FormatError
	switch {
	case !errors.As(err, &fe):
	case fe.Whole > 0:
		s.addTruncated(sev, code, fe.Off, s.sizeOutOf(fe.Whole, fe.Least), faultText(fe))
	default:
		s.addAs(sev, code, fe.Off, "%s", faultText(fe))
	}
}

// addTruncated reports a truncated file. size is from sizeOutOf, and detail says where the parser reached the end.
func (s *subject) addTruncated(sev catalog.Severity, code string, off int64, size, detail string) {
	s.addAs(sev, code, off, "the file is cut off: %s; %s", size, detail)
	s.last().Facts.Brief = "the file is truncated: " + size
}

// sizeOutOf says how much of a file of whole bytes is there.
func (s *subject) sizeOutOf(whole int64, atLeast bool) string {
	least := ""
	if atLeast {
		least = "at least "
	}
	return fmt.Sprintf("%s of %s%s bytes", grouped(s.size), least, grouped(whole))
}

// grouped writes a number with commas, as people read long ones.
func grouped(n int64) string {
	text := strconv.FormatInt(n, 10)
	for i := len(text) - 3; i > 0; i -= 3 {
		text = text[:i] + "," + text[i:]
	}
	return text
}

// quote puts text from inside a file between quotes, escaped as by %q but for
// backslashes: paths of Windows have those.
func quote(s string) string { return strings.ReplaceAll(strconv.Quote(s), `\\`, `\`) }

// gives notes what a debugger can do with the file.
func (s *subject) gives(q catalog.Quality) {
	if s.quality == nil {
		s.quality = map[catalog.Quality]bool{}
	}
	s.quality[q] = true
}

// qualities lists what gives noted, in the order of the catalog's constants.
func (s *subject) qualities() []catalog.Quality {
	var all []catalog.Quality
	for _, q := range catalog.Qualities {
		if s.quality[q] {
			all = append(all, q)
		}
	}
	return all
}

// failed reports whether an error was found.
func (s *subject) failed() bool {
	return slices.ContainsFunc(s.found, func(l located) bool { return l.Severity == catalog.Error })
}

// findings returns what was found in a stable order: severity, offset, code,
// text; at most MaxFindings and one that counts the others.
func (s *subject) findings() []catalog.Finding {
	slices.SortStableFunc(s.found, func(a, b located) int {
		return cmp.Or(
			cmp.Compare(severityOrder(a.Severity), severityOrder(b.Severity)),
			cmp.Compare(a.off, b.off),
			cmp.Compare(a.Code, b.Code),
			cmp.Compare(a.Message, b.Message))
	})
	if n := len(s.found) - MaxFindings; n > 0 {
		s.found = s.found[:MaxFindings]
		s.add(codeMore, 0, "and %d more findings", n)
	}
	var out []catalog.Finding
	for _, l := range s.found {
		out = append(out, l.Finding)
	}
	return out
}

func severityOrder(s catalog.Severity) int {
	switch s {
	case catalog.Error:
		return 0
	case catalog.Warning:
		return 1
	}
	return 2
}
