package pool

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/sassoftware/go-rpmutils"

	"symkeep/internal/files/container"
	"symkeep/internal/sys/lazyre"
)

// sourceRPM splits the file name of a source package into its name and VERSION-RELEASE.
var sourceRPM = lazyre.New(`^(.+)-([^-]+-[^-]+)\.(?:no)?src\.rpm$`)

// readRPM reads an RPM package, and writes its main header to fingerprint. That header has the digests of all files, and no signatures.
func readRPM(rpm container.Source, fingerprint io.Writer) (Package, error) {
	header, err := rpmutils.ReadHeader(bufio.NewReader(io.NewSectionReader(rpm, 0, rpm.Size)))
	if err != nil {
		return Package{}, err
	}
	name, nameErr := header.GetString(rpmutils.NAME)
	version, versionErr := header.GetString(rpmutils.VERSION)
	release, releaseErr := header.GetString(rpmutils.RELEASE)
	arch, archErr := header.GetString(rpmutils.ARCH)
	if err := errors.Join(nameErr, versionErr, releaseErr, archErr); err != nil {
		return Package{}, err
	}
	p := Package{Source: name, Version: version + "-" + release, Arch: arch}
	p.FileName = fmt.Sprintf("%s-%s.%s.rpm", name, p.Version, arch)

	// Only rpmbuild is sure to write the other tags.
	source, _ := header.GetString(rpmutils.SOURCERPM)
	if m := sourceRPM().FindStringSubmatch(source); m != nil {
		p.Source, p.Version = m[1], m[2]
	}
	if built, _ := header.GetUint32s(rpmutils.BUILDTIME); len(built) > 0 {
		p.Built = realDate(time.Unix(int64(built[0]), 0))
	}
	main := header.GetRange()
	_, err = io.Copy(fingerprint, io.NewSectionReader(rpm, int64(main.Start), int64(main.End-main.Start)))
	return p, err
}
