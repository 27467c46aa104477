package pool

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"strings"
	"time"

	"symkeep/internal/files/container"
)

// readDeb reads a Debian package, and writes what identifies its build to fingerprint. Sources: deb(5) and deb-control(5).
func readDeb(ctx context.Context, deb container.Source, fingerprint io.Writer) (Package, error) {
	fields, built, err := readDebControl(ctx, deb, fingerprint)
	return describeControl(fields, built, "deb"), err
}

// readDebControl returns the fields of the control file, and the date of the build.
func readDebControl(ctx context.Context, deb container.Source, fingerprint io.Writer) (map[string]string, time.Time, error) {
	metadata, metadataErr := container.FindDebPart(deb, "control")
	data, dataErr := container.FindDebPart(deb, "data")
	if err := cmp.Or(metadataErr, dataErr); err != nil {
		return nil, time.Time{}, err
	}
	if err := cmp.Or(sample(metadata.Source, fingerprint), sample(data.Source, fingerprint)); err != nil {
		return nil, time.Time{}, err
	}
	fields, err := readControl(ctx, metadata.Source)
	return fields, metadata.Modified, err
}

// readControl returns the fields of the control file by their names in lower case.
func readControl(ctx context.Context, metadata container.Source) (map[string]string, error) {
	text, err := readMember(ctx, metadata, func(path string) bool { return path == "control" })
	return parseFields(text, ":"), err
}

func describeControl(fields map[string]string, built time.Time, extension string) Package {
	name, version, arch := fields["package"], fields["version"], fields["architecture"]
	source, sourceVersion, _ := strings.Cut(fields["source"], "(") // the version is given only if it differs
	source = strings.TrimSpace(source)
	if !fieldForm().MatchString(source) { // it may be a URL or a path, and Yocto then names its recipe in another field
		source, sourceVersion = name, ""
		if fields["source"] != "" {
			source = cmp.Or(fields["oe"], name)
		}
	}
	return Package{
		Source: source, Version: cmp.Or(strings.Trim(sourceVersion, " )"), version), Arch: arch, Built: realDate(built),
		FileName: fmt.Sprintf("%s_%s_%s.%s", name, withoutEpoch(version), arch, extension),
	}
}
