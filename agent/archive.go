package agent

import (
	"context"
	"errors"
	"io"
	"os"
	"slices"
	"sync/atomic"

	"symkeep/internal/errmsg"
	"symkeep/internal/files/container"
	"symkeep/internal/files/extract"
	"symkeep/internal/render/remedy"
	"symkeep/internal/symid"
	"symkeep/internal/sys/durable"
	"symkeep/internal/validate"
)

// opens reports whether the scan looks into f.
func opens(f *File) bool {
	return validate.Opened(symid.BaseName(f.Path), f.Identity) && container.Opens(f.Identity.Format)
}

// expand returns the members of the archive that is file no, whose bytes r reads. What is
// wrong with the archive itself is left in its Archive.
func (s *scanner) expand(ctx context.Context, r io.ReaderAt, no int) ([]File, error) {
	f := &s.files[no]
	expand := s.dir.Expand
	if f.singleFile {
		expand = s.dir.ExpandBundle
	}
	progress := &scanReader{r: r, s: s, f: f}
	defer progress.undo()
	in := extract.Input{ReaderAt: progress, Size: f.Size, Path: f.Path, Local: f.Local}
	found, err := expand(ctx, in, func(path string) bool {
		return s.exclude.HasMember(s.found[no], path)
	})
	switch {
	case errors.Is(err, validate.ErrNoSymbols), container.Faulty(err):
		f.Archive = err
	case err != nil:
		return nil, explainNoSpace(err)
	}
	outer := *f
	files := make([]File, 0, len(found)) // not nil, or the archive stands for itself
	e := Event{Event: EventUnpacked, Path: f.Path}
	for _, m := range found {
		file := File{Path: m.Path, Local: m.Local, Size: m.Size, SHA256: m.SHA256, Ignored: m.Ignored, Identity: m.Identity, Archive: m.Archive, Findings: m.Findings, outer: &outer, inside: m.Inside}
		if f.singleFile { // unlike an archive, it was probably built here, so its sources are on this machine
			file.outer, file.from = nil, f.Local
		}
		if m.Ignored {
			e.Ignored++
		} else {
			e.Files++
			e.Bytes += m.Size
		}
		if m.Local != "" {
			fi, err := os.Stat(m.Local)
			if err != nil {
				return nil, err
			}
			file.ModTime = fi.ModTime()
		}
		files = append(files, file)
	}
	if f.Archive == nil {
		s.report.Report(e)
		reportImages(found, s.report)
	}
	return files, nil
}

// explainNoSpace adds a remedy to an error if the temporary directory is full.
func explainNoSpace(err error) error {
	if !durable.IsNoSpace(err) {
		return err
	}
	return errmsg.New(nil, remedy.Say("set TMPDIR (TEMP on Windows) to a directory with more free space"),
		"not enough disk space to extract the archive: %w", err)
}

// A scanReader reports the reads of an archive as the progress of the scan.
type scanReader struct {
	r    io.ReaderAt
	s    *scanner
	f    *File
	read atomic.Int64 // at most the size of the file
}

// ReadAt implements io.ReaderAt.
func (p *scanReader) ReadAt(b []byte, offset int64) (int, error) {
	n, err := p.r.ReadAt(b, offset)
	if added := min(int64(n), p.f.Size-p.read.Load()); added > 0 {
		p.s.reportRead(p.f, p.read.Add(added), added)
	}
	return n, err
}

// undo takes the progress back, because the scan counts the whole file next.
func (p *scanReader) undo() { p.s.done.Add(-p.read.Load()) }

// replaceArchives puts the members of archives in their place, and nothing in that of
// skipped files. An archive of which nothing came stays, before its ignored members.
func (s *scanner) replaceArchives() {
	count := len(s.files)
	for i := range s.files {
		count += len(s.members[i])
	}
	files := make([]File, 0, count) // append would copy a long list many times
	for i, f := range s.files {
		stays := s.members[i] == nil || f.singleFile
		if s.skipped[i] == "" && stays || f.Archive != nil {
			files = append(files, f)
		}
		files = append(files, s.members[i]...)
	}
	s.files = slices.Clip(files)
}
