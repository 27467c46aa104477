package pool

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"path"
	"strings"

	"pault.ag/go/debian/control"

	"symkeep/internal/files/container"
)

const (
	maxControl = 16 << 20 // bytes of the control file
	sampleSize = 64 << 10 // bytes at each end of compressed data that a fingerprint covers; the end has the checksum
)

// readDeb reads a Debian package, and writes what identifies its build to fingerprint. Sources: deb(5) and deb-control(5).
func readDeb(ctx context.Context, deb container.Source, fingerprint io.Writer) (Package, error) {
	metadata, err := container.FindDebPart(deb, "control")
	if err != nil {
		return Package{}, err
	}
	data, err := container.FindDebPart(deb, "data")
	if err != nil {
		return Package{}, err
	}
	if err := cmp.Or(sample(metadata, fingerprint), sample(data, fingerprint)); err != nil {
		return Package{}, err
	}
	fields, err := readControl(ctx, metadata.Source)
	if err != nil {
		return Package{}, err
	}
	name, version, arch := fields["package"], fields["version"], fields["architecture"]
	source, sourceVersion, _ := strings.Cut(fields["source"], "(") // the version is given only if it differs
	withoutEpoch := version[strings.IndexByte(version, ':')+1:]
	return Package{
		Source: cmp.Or(strings.TrimSpace(source), name), Version: cmp.Or(strings.Trim(sourceVersion, " )"), version),
		Arch: arch, Built: realDate(metadata.Modified), FileName: fmt.Sprintf("%s_%s_%s.deb", name, withoutEpoch, arch),
	}, nil
}

// sample writes the size and both ends of a compressed member, or all of an uncompressed one.
func sample(member container.DebPart, w io.Writer) error {
	fmt.Fprintln(w, member.Size)
	length := min(member.Size, sampleSize)
	starts := []int64{0, member.Size - length}
	if path.Ext(member.Name) == ".tar" {
		length, starts = member.Size, []int64{0}
	}
	for _, start := range starts {
		if _, err := io.CopyN(w, io.NewSectionReader(member, start, length), length); err != nil {
			return err
		}
	}
	return nil
}

// readControl returns the fields of the control file by their names in lower case.
func readControl(ctx context.Context, metadata container.Source) (map[string]string, error) {
	fields := map[string]string{}
	budget := container.NewBudget(container.DefaultLimits(), metadata.Size)
	return fields, container.Walk(ctx, metadata, budget, func(m container.Member) error {
		if m.Path != "control" || m.Reader == nil {
			return nil
		}
		paragraphs, err := control.NewParagraphReader(io.LimitReader(m.Reader, maxControl), nil)
		if err != nil {
			return err
		}
		paragraph, err := paragraphs.Next()
		if err != nil {
			return err
		}
		for _, name := range paragraph.Order {
			fields[strings.ToLower(name)] = strings.TrimSpace(paragraph.Values[name])
		}
		return nil
	})
}
