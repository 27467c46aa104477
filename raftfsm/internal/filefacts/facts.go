// Package filefacts implements the binary encoding of a file's path and validation report, which replaces JSON in file rows and log
// entries from feature level 16 on. Each encoded value is self-contained, and decodes to the same result as its JSON form.
//
// "Compact file rows" in ../../FORMAT.md specifies the format. Any change to the encoded bytes requires a new feature level.
package filefacts

import (
	"errors"
	"math"

	"symkeep/internal/catalog"
	"symkeep/internal/symid"
)

// Facts has the same fields as schema.FileFacts. The findings of the report are not encoded, because they have their own rows.
type Facts struct {
	Path   string
	Source string
	Token  uint64
	Report *catalog.FileReport
	Since  uint64
}

// The first byte of an encoded value.
const (
	withoutReport = 1
	withReport    = 2
	extended      = 3 // a report with systems and a search for source code; from feature level 21 on, and only if it has one of them
)

var errMalformed = errors.New("truncated or malformed compact row")

// IsCompact reports whether data is in this encoding, as opposed to JSON.
func IsCompact(data []byte) bool {
	return len(data) > 0 && data[0] >= withoutReport && data[0] <= extended
}

// Append appends the encoded facts to dst. The fields that catalog scans need come first.
func Append(dst []byte, f Facts) []byte {
	e := encoder{data: dst}
	switch {
	case f.Report == nil:
		e.number(withoutReport)
	case f.Report.IsExtended():
		e.number(extended)
		e.summary(f.Report, true)
	default:
		e.number(withReport)
		e.summary(f.Report, false)
	}
	e.text(f.Path)
	e.history.addPath(validUTF8(f.Path))
	e.text(f.Source)
	e.number(f.Token)
	e.number(f.Since)
	if f.Report != nil {
		e.details(f.Report)
	}
	return e.data
}

// Decode decodes one value, which must fill data exactly.
func Decode(data []byte) (Facts, error) {
	f, rest, err := Cut(data)
	if len(rest) > 0 {
		return Facts{}, errMalformed
	}
	return f, err
}

// Cut decodes the value at the start of data, and returns the bytes after it.
func Cut(data []byte) (f Facts, rest []byte, err error) {
	d := decoder{data: data}
	if d.hasReport() {
		f.Report = new(d.summary())
	}
	f.Path, f.Source = d.paths()
	f.Token = d.number()
	f.Since = d.number()
	if f.Report != nil {
		d.details(f.Report)
	}
	return f, d.data, d.err
}

// Summary decodes only the Kind, Arch, Quality, IDs and SourceSearch of the report. They are empty if there is no report.
func Summary(data []byte) (r catalog.FileReport, err error) {
	d := decoder{data: data}
	if d.hasReport() {
		r = d.summary()
	}
	return r, d.err
}

// Paths decodes only Path and Source.
func Paths(data []byte) (path, source string, err error) {
	d := decoder{data: data}
	if d.hasReport() {
		d.summary()
	}
	path, source = d.paths()
	return path, source, d.err
}

// hasReport consumes the format marker, and reports whether a file report is included. Any other format sets d.err.
func (d *decoder) hasReport() bool {
	if !IsCompact(d.data) {
		d.fail()
	}
	format := d.number()
	d.isExtended = format == extended
	return format == withReport || d.isExtended
}

// paths reads the file's path and source path.
func (d *decoder) paths() (path, source string) {
	path = d.text()
	d.history.addPath(path)
	return path, d.text()
}

// summary appends the kind, architecture, qualities, IDs and source search of r.
func (e *encoder) summary(r *catalog.FileReport, isExtended bool) {
	e.text(string(r.Kind))
	e.text(r.Arch)
	e.number(uint64(len(r.Quality)))
	for _, q := range r.Quality {
		e.text(string(q))
	}
	e.number(uint64(len(r.IDs)))
	for _, ids := range r.IDs {
		e.text(ids.Arch)
		e.text(ids.BuildID)
		e.text(ids.DebugID)
		e.text(ids.CodeID)
		if isExtended {
			e.text(ids.System)
		}
	}
	if isExtended {
		e.search(r.SourceSearch)
	}
}

// summary reads a report's kind, architecture, qualities, IDs and source search.
func (d *decoder) summary() (r catalog.FileReport) {
	r.Kind = catalog.FileKind(d.text())
	r.Arch = d.text()
	r.Quality = makeList[catalog.Quality](d)
	for i := range r.Quality {
		r.Quality[i] = catalog.Quality(d.text())
	}
	r.IDs = makeList[catalog.IDs](d)
	for i := range r.IDs {
		ids := &r.IDs[i]
		ids.Arch = d.text()
		ids.BuildID = d.text()
		ids.DebugID = d.text()
		ids.CodeID = d.text()
		if d.isExtended {
			ids.System = d.text()
		}
	}
	if d.isExtended {
		r.SourceSearch = d.search()
	}
	return r
}

// search appends twice the version of a search, plus one if it has found source code.
func (e *encoder) search(s catalog.SourceSearch) {
	n := 2 * uint64(s.Version)
	if s.Found {
		n++
	}
	e.number(n)
}

// search reads the result of a search for source code.
func (d *decoder) search() catalog.SourceSearch {
	n := d.number()
	if n/2 > math.MaxUint8 {
		d.fail()
		return catalog.SourceSearch{}
	}
	return catalog.SourceSearch{Version: uint8(n / 2), Found: n%2 == 1}
}

// details appends the file number, coverage and keys of r.
func (e *encoder) details(r *catalog.FileReport) {
	e.number(uint64(r.No))
	e.number(r.Coverage.Code)
	e.number(r.Coverage.Lines)
	e.number(uint64(len(r.Keys)))
	for _, k := range r.Keys {
		e.number(uint64(k.Key.Kind))
		e.number(uint64(k.Key.Artifact))
		e.number(uint64(k.Rank))
		e.bytes(k.Key.ID)
		e.text(k.Key.Name)
	}
}

// details reads the file number, coverage and keys into r. An invalid key sets d.err.
func (d *decoder) details(r *catalog.FileReport) {
	r.No = int(d.number())
	r.Coverage.Code = d.number()
	r.Coverage.Lines = d.number()
	r.Keys = makeList[catalog.RankedKey](d)
	for i := range r.Keys {
		k := &r.Keys[i]
		k.Key.Kind = symid.Kind(d.number())
		k.Key.Artifact = symid.Artifact(d.number())
		k.Rank = int(d.number())
		k.Key.ID = d.bytes()
		k.Key.Name = d.text()
		if k.Key.Valid() != nil { // the methods of a key rely on this, and its JSON decoder checks it too
			d.fail()
			return
		}
	}
}
