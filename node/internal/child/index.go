package child

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"time"

	"symkeep/internal/crash/addrmap/build"
	"symkeep/internal/errmsg"
	"symkeep/internal/symfile/elf"
	"symkeep/internal/symid"
	"symkeep/internal/sys/priority"
)

// maxLink limits the build id of a dwz file, in bytes, because it becomes part of a file name. dwz writes 20 bytes.
const maxLink = 28

// An Index is the job to build the index of a file for symbolication.
type Index struct {
	File  File       `json:"file"`
	Slice symid.GUID `json:"slice,omitzero"` // of a Mach-O file
	DWZ   File       `json:"dwz,omitzero"`
	DWP   File       `json:"dwp,omitzero"`
	// Linked says that the node knows of the link to a dwz file. If DWZ is missing nevertheless, the index lacks some names.
	Linked bool   `json:"linked,omitempty"`
	Out    string `json:"out"` // path of the result; the child also writes temporary files into its directory
}

// An IndexRefusal says why the files of a job give no index. The same job would fail again.
type IndexRefusal struct {
	Reason string `json:"reason"`
	Link   []byte `json:"link,omitempty"` // the build id of the dwz file that the job needs, if that is the reason
}

// Error implements error.
func (r *IndexRefusal) Error() string { return r.Reason }

// An indexAnswer is the result of an Index.
type indexAnswer struct {
	Refusal *IndexRefusal `json:"refusal,omitempty"`
}

// TempBytes estimates the disk space that the job needs: for the unpacked files, their unpacked sections, and their names.
func (x Index) TempBytes() int64 { return 3 * x.bytes() }

func (x Index) bytes() int64 { return x.File.Size + x.DWZ.Size + x.DWP.Size }

// subject describes the job. Only a cabinet is sure to have the name of its file.
func (x Index) subject() string {
	name := "a file"
	if f, err := openPacked(x.File.Packed); err == nil {
		defer f.Close()
		name = cmp.Or(f.Info().Name, name)
	}
	return fmt.Sprintf("indexing %s (%d MiB, blob %.12s)", name, x.File.Size>>20, x.File.SHA256)
}

// BuildIndex writes the index in a child process with a low priority. It does not sync the file. If the files are the reason for an
// error, it is an *IndexRefusal.
func (r Runner) BuildIndex(ctx context.Context, x Index) error {
	j := job{
		subject:   x.subject(),
		request:   []requestLine{{Index: &x, End: true}},
		timeout:   timeBase + time.Duration(x.bytes()>>20)*10*timePerMiB, // other processes come first
		maxAnswer: answerBase,
		receive:   func(answerLine) error { return nil },
	}
	newJob := func() job { return j }
	last, err := r.runWithinBudget(ctx, newJob)
	if errors.As(err, new(signalError)) { // an operator or a lack of memory is a more likely reason than the files
		last, err = r.runWithinBudget(ctx, newJob)
	}
	switch d, died := errors.AsType[*death](err); {
	case errors.As(err, new(signalError)):
		return &IndexRefusal{Reason: "the indexing process was killed twice: check whether the node is low on memory"}
	case died && ctx.Err() == nil:
		return &IndexRefusal{Reason: errmsg.RemedyOf(err).After("the indexing process died: " + d.summary())}
	case err != nil:
		return err
	case last.Index == nil:
		return errNoResult
	case last.Index.Refusal != nil:
		return last.Index.Refusal
	}
	return nil
}

// answerIndex runs one Index in the child, or all those of an Indexer.
func answerIndex(ctx context.Context, first requestLine, r request, a *answer) (lastAnswer, error) {
	runtime.GOMAXPROCS(1) // otherwise the garbage collector takes the processors that the node has kept free for debuggers
	priority.Lower()
	if !first.End {
		return answerIndexes(ctx, *first.Index, r, a)
	}
	ctx, cancel := r.untilClosed(ctx)
	defer cancel()
	result, err := first.Index.answer(ctx)
	return lastAnswer{Index: result}, err
}

// answer runs the job until ctx ends. After an error, the child must exit.
func (x Index) answer(ctx context.Context) (*indexAnswer, error) {
	done := make(chan error, 1)
	go func() { done <- x.run() }() // ends with the process, because the readers cannot be cancelled
	select {
	case <-ctx.Done():
		return nil, ctx.Err()
	case err := <-done:
		if refusal, ok := errors.AsType[*IndexRefusal](err); ok {
			return &indexAnswer{Refusal: refusal}, nil
		}
		return &indexAnswer{}, err
	}
}

func (x Index) run() error {
	in := build.Input{UUID: x.Slice, TempDir: filepath.Dir(x.Out)}
	var files []*unpackedFile
	for to, f := range map[**io.SectionReader]File{&in.File: x.File, &in.Dwz: x.DWZ, &in.Dwp: x.DWP} {
		if f.Packed == "" {
			continue
		}
		u, err := unpackLazily(f, in.TempDir)
		if err != nil {
			return err
		}
		defer u.Close()
		*to, files = io.NewSectionReader(u, 0, f.Size), append(files, u)
	}
	err := x.write(in)
	for _, u := range files { // the readers skip a part that they cannot read, but the index must not lack it for ever
		if failed := u.failure(); failed != nil {
			return failed
		}
	}
	if err == nil || errors.As(err, new(*fs.PathError)) || errors.As(err, new(*IndexRefusal)) {
		return err
	}
	return &IndexRefusal{Reason: errmsg.Line(err)}
}

func (x Index) write(in build.Input) error {
	if link := dwzLink(in.File); link != "" && !x.Linked {
		return &IndexRefusal{Reason: fmt.Sprintf("it requires the dwz file with build ID %s", link), Link: []byte(link)}
	}
	out, err := os.Create(x.Out)
	if err != nil {
		return err
	}
	defer out.Close()
	w := bufio.NewWriterSize(out, int(min(x.bytes(), 1<<20)))
	if err := build.Index(in, w); err != nil {
		return err
	}
	return errors.Join(w.Flush(), out.Close())
}

// dwzLink returns the build id of the dwz file that the debug information of an ELF file refers to. It is empty for other files.
func dwzLink(r *io.SectionReader) symid.BuildID {
	f, err := elf.Parse(r, r.Size())
	if err != nil || f.DebugInfo() == nil { // strip leaves the link in images
		return ""
	}
	if link, _ := f.AltLink(); link != nil && len(link.BuildID) <= maxLink && strings.Trim(string(link.BuildID), "\x00") != "" {
		return link.BuildID
	}
	return ""
}
