// Package pool recognizes the files in a repository of debs, rpms, ipks, or Arch or Alpine packages, and reads which build a package
// comes from. Package container reads their contents. The functions are safe for concurrent use.
package pool

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"time"

	"symkeep/internal/files/container"
	"symkeep/internal/sys/lazyre"
)

// A Kind is the role of a file in a pool.
type Kind int

// Kinds of files.
const (
	Other   Kind = iota
	Binary       // a package that can be installed
	Source       // a part of a source package, whose binaries are test data and not the result of a build
	Partial      // the temporary file of a copy or a download
)

const binaryExtension = `\.([du]?deb|rpm|ipk|apk|pkg\.tar(\.(gz|bz2|xz|zst|lz4))?)`

var (
	binaryName = lazyre.New(`(?i)` + binaryExtension + `$`)
	sourceName = lazyre.New(`(?i)(\.(no)?src\.rpm|_.*\.(dsc|diff\.gz|(orig(-[^.]+)?|debian)\.tar\.\w+))$`)
	// partialName matches the names that rsync, browsers, WinSCP and scripts use until a file is complete.
	partialName = lazyre.New(`(?i)(^\..+` + binaryExtension + `\.\w+|` + binaryExtension + `\.(part|partial|filepart|crdownload|tmp))$`)
)

// KindOf classifies a local file by its name. Only the extension .apk needs a look at the content, because Android uses it too.
func KindOf(local string) Kind {
	name := filepath.Base(local)
	switch {
	case strings.HasPrefix(name, "._"): // what macOS puts beside a file
		return Other
	case partialName().MatchString(name):
		return Partial
	case sourceName().MatchString(name), isNativeSource(local):
		return Source
	case strings.EqualFold(filepath.Ext(name), ".apk") && !isAlpine(local):
		return Other
	case binaryName().MatchString(name):
		return Binary
	}
	return Other
}

func isAlpine(local string) bool {
	if info, err := os.Stat(local); err != nil || !info.Mode().IsRegular() { // opening a pipe would block
		return false
	}
	f, err := os.Open(local)
	if err != nil {
		return false
	}
	defer f.Close()
	return hasMagic(f, "\x1f\x8b") || hasMagic(f, adbMagic)
}

// isNativeSource reports whether a file is the archive of a native Debian package, which has the name of its .dsc file.
func isNativeSource(local string) bool {
	stem, isTar := strings.CutSuffix(strings.TrimSuffix(local, filepath.Ext(local)), ".tar")
	if !isTar {
		return false
	}
	_, err := os.Stat(stem + ".dsc")
	return err == nil
}

// A Package describes a file of the kind Binary.
type Package struct {
	Source  string    // the name of its source package
	Version string    // of the source package; for an rpm, VERSION-RELEASE
	Arch    string    // as the package format calls it
	Built   time.Time // zero if the package has no real date

	FileName string // the conventional name of the file, whatever it is called in the pool
	// Fingerprint tells two builds with the same FileName apart. It doesn't change when the file is signed. Clusters store it.
	Fingerprint string
}

// Read describes the package in a file of the kind Binary. It reads only a small part of a compressed package, so the rest may still be
// corrupt. container.Faulty tells errors of the content from those of the disk.
func Read(ctx context.Context, local string) (Package, error) {
	f, err := os.Open(local)
	if err != nil {
		return Package{}, err
	}
	defer f.Close()
	fi, err := f.Stat()
	if err != nil {
		return Package{}, err
	}
	src, sum := container.Source{ReaderAt: f, Size: fi.Size(), Name: fi.Name()}, sha256.New()
	var p Package
	switch strings.ToLower(filepath.Ext(local)) {
	case ".deb", ".ddeb", ".udeb":
		p, err = readDeb(ctx, src, sum)
	case ".rpm":
		p, err = readRPM(src, sum)
	case ".ipk":
		p, err = readIpk(ctx, src, sum)
	case ".apk":
		p, err = readAlpine(ctx, src, sum)
	default:
		p, err = readArch(ctx, src, sum)
	}
	switch err = cmp.Or(err, p.check()); {
	case ctx.Err() != nil || container.Faulty(err) || errors.As(err, new(*fs.PathError)):
		return Package{}, cmp.Or(err, ctx.Err())
	case err != nil:
		return Package{}, fmt.Errorf("cannot read the package's name and version: %.200v: %w", err, container.ErrDamaged)
	}
	p.Source = debugSuffix().ReplaceAllString(p.Source, "")
	p.Fingerprint = hex.EncodeToString(sum.Sum(nil)[:6])
	return p, nil
}

var (
	// debugSuffix ends the name of a debug package. Tools such as CPack and nfpm record that name as the source package.
	debugSuffix = lazyre.New(`\b-(dbg|dbgsym|debuginfo)$`)
	fieldForm   = lazyre.New(`^[^\x00-\x20\x7f/\\*]{1,250}$`)
)

func (p Package) check() error {
	for _, field := range []string{p.Source, p.Version, p.Arch, p.FileName} {
		if !fieldForm().MatchString(field) {
			return fmt.Errorf("found %.80q, expected a name, a version or an architecture", field)
		}
	}
	return nil
}

// realDate returns a date in UTC, or zero for those of reproducible builds without a real date: 1970, 1980 and 2000.
func realDate(date time.Time) time.Time {
	if year := date.UTC().Year(); year <= 2000 || year > 9999 {
		return time.Time{}
	}
	return date.UTC()
}
