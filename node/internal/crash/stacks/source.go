package stacks

import (
	"bytes"
	"cmp"
	"context"
	"slices"
	"strings"
	"time"
	"unicode/utf8"

	"golang.org/x/text/encoding/charmap"

	"symkeep/internal/api"
)

// Limits of the excerpts in one answer. Later frames get none.
const (
	maxExcerpts     = 2000
	maxExcerptBytes = 4 << 20 // of JSON
	maxSourceLine   = 500     // bytes; longer lines are cut
	sourceTime      = 10 * time.Second
)

// noteFewerExcerpts tells the user that one of these limits was reached.
const noteFewerExcerpts = "some frames are shown without source code, because the limit is 2,000 frames, 4 MiB or 10 seconds"

// excerpts collects the places that need an excerpt, so that each source file is read once, and only one is in memory.
type excerpts struct {
	files  []sourceFile // in the order of their first frame
	places map[sourceFile][]*api.Place
	count  int // includes the places beyond maxExcerpts
}

type sourceFile struct {
	module Module
	path   string
}

// add adds the places of a frame in a module.
func (e *excerpts) add(m Module, f *api.Frame) {
	for i := range f.Inlines {
		e.addPlace(m, &f.Inlines[i])
	}
	e.addPlace(m, &f.Place)
}

func (e *excerpts) addPlace(m Module, p *api.Place) {
	if m == nil || p.File == "" || p.Line == 0 {
		return
	}
	e.count++
	if e.count > maxExcerpts {
		return
	}
	if e.places == nil {
		e.places = map[sourceFile][]*api.Place{}
	}
	file := sourceFile{m, p.File}
	if e.places[file] == nil {
		e.files = append(e.files, file)
	}
	e.places[file] = append(e.places[file], p)
}

// fill gives each place its line with some lines before and after it. It skips files that it cannot read, because the stacks are
// useful without them. It reports whether it has reached a limit after finding some source code.
func (e *excerpts) fill(ctx context.Context, around int) (reachedLimit bool) {
	ctx, cancel := context.WithTimeout(ctx, sourceTime)
	defer cancel()
	bytesLeft := maxExcerptBytes
	for _, file := range e.files {
		if ctx.Err() != nil {
			break
		}
		text, err := file.module.Source(ctx, file.path)
		if err != nil {
			continue
		}
		r, places := lineReader{text, 1}, e.places[file]
		slices.SortFunc(places, func(a, b *api.Place) int { return cmp.Compare(a.Line, b.Line) })
		for _, p := range places {
			source := r.excerpt(int64(p.Line), int64(around))
			if source == nil {
				break
			}
			if bytesLeft -= textSize(source.Lines...); bytesLeft < 0 {
				return true
			}
			p.Source = source
		}
	}
	foundSource := bytesLeft < maxExcerptBytes
	return foundSource && (e.count > maxExcerpts || ctx.Err() != nil)
}

// A lineReader reads a text whose lines end as on Unix, Windows or classic Mac OS.
type lineReader struct {
	rest   []byte
	number int64 // of the first line of rest
}

// excerpt returns a line and its neighbours, or nil if the text has no such line. Callers ask for lines in ascending order.
func (r *lineReader) excerpt(line, around int64) *api.Excerpt {
	for r.number < line-around && len(r.rest) > 0 {
		r.next()
	}
	e, ahead := &api.Excerpt{First: uint32(r.number)}, *r
	for ahead.number <= line+around && len(ahead.rest) > 0 {
		e.Lines = append(e.Lines, shownLine(ahead.next()))
	}
	if ahead.number <= line {
		return nil
	}
	return e
}

func (r *lineReader) next() (line []byte) {
	end := bytes.IndexAny(r.rest, "\r\n")
	if end < 0 {
		end = len(r.rest)
	}
	line, r.rest = r.rest[:end], bytes.TrimPrefix(bytes.TrimPrefix(r.rest[end:], []byte("\r")), []byte("\n"))
	r.number++
	return line
}

// shownLine cuts a long line. If the line is not UTF-8, it is read as Windows-1252.
func shownLine(line []byte) string {
	rest := ""
	if len(line) > maxSourceLine {
		end := maxSourceLine
		for end > maxSourceLine-utf8.UTFMax && !utf8.RuneStart(line[end]) {
			end--
		}
		line, rest = line[:end], "…"
	}
	if utf8.Valid(line) {
		return string(line) + rest
	}
	var b strings.Builder
	for _, c := range line {
		b.WriteRune(charmap.Windows1252.DecodeByte(c))
	}
	return b.String() + rest
}
