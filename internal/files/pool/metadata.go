package pool

import (
	"context"
	"errors"
	"fmt"
	"io"
	"path"
	"strings"

	"symkeep/internal/files/container"
)

const (
	maxMetadata = 16 << 20 // bytes of a control file or of .PKGINFO
	maxFields   = 1000     // with different names
	sampleSize  = 64 << 10 // bytes at each end of compressed data that a fingerprint covers; the end has the checksum
)

// errFound ends a walk early.
var errFound = errors.New("found the member")

// readMember returns the first member of an archive whose path is wanted.
func readMember(ctx context.Context, archive container.Source, isWanted func(path string) bool) (content []byte, _ error) {
	budget := container.NewBudget(container.DefaultLimits(), archive.Size)
	err := container.Walk(ctx, archive, budget, func(m container.Member) (err error) {
		if m.Reader == nil || !isWanted(m.Path) {
			return nil
		}
		if m.Size > maxMetadata {
			return &container.LimitError{What: "bytes in " + m.Path, Max: maxMetadata, Found: m.Size}
		}
		if content, err = io.ReadAll(io.LimitReader(m.Reader, maxMetadata)); err != nil {
			return err
		}
		return errFound
	})
	switch {
	case errors.Is(err, errFound):
		return content, nil
	case err == nil:
		return nil, fmt.Errorf("%s has no package metadata", archive.Name)
	}
	return nil, err
}

// parseFields returns the values in lines such as "Name: value" by their names in lower case. It skips continuation lines, because the
// fields that matter have one line.
func parseFields(text []byte, separator string) map[string]string {
	fields := map[string]string{}
	for line := range strings.Lines(string(text)) {
		name, value, found := strings.Cut(line, separator)
		if found && !strings.ContainsAny(line[:1], " \t#") && len(fields) < maxFields {
			fields[strings.ToLower(strings.TrimSpace(name))] = strings.TrimSpace(value)
		}
	}
	return fields
}

// sample writes the size and both ends of a compressed archive, or all of an uncompressed one.
func sample(archive container.Source, w io.Writer) error {
	fmt.Fprintln(w, archive.Size)
	length := min(archive.Size, sampleSize)
	starts := []int64{0, archive.Size - length}
	if path.Ext(archive.Name) == ".tar" {
		length, starts = archive.Size, []int64{0}
	}
	for _, start := range starts {
		if _, err := io.CopyN(w, io.NewSectionReader(archive, start, length), length); err != nil {
			return err
		}
	}
	return nil
}

func hasMagic(r io.ReaderAt, magic string) bool {
	head := make([]byte, len(magic))
	n, _ := r.ReadAt(head, 0) // the next read reports an error
	return string(head[:n]) == magic
}

func withoutEpoch(version string) string { return version[strings.IndexByte(version, ':')+1:] }
