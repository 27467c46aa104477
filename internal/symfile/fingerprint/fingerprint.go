// Package fingerprint tells whether two binaries with the same ID have the same code and data. A build ID doesn't say so, because
// it stays the same if someone patches the file.
//
// A fingerprint covers what a loader maps into memory, and omits what stripping and signing change: symbols, debug information,
// signatures and file offsets. If it cannot prove that a difference is harmless, the result is Unknown.
//
// The package reads ELF, PE and Mach-O headers with the standard library, which is not hardened, so a node calls Read in a child process.
package fingerprint

import (
	"errors"
	"fmt"
	"io"
	"strings"

	"symkeep/internal/symfile"
)

// version begins every fingerprint. Increase it after any change to what is hashed, because clients and nodes may differ.
const version = "1"

// A Fingerprint is a text with the hashes of each architecture in a binary. It is empty if the file has no code that can be compared.
type Fingerprint string

// An image has the hashes of one architecture.
type image struct {
	arch   string // distinguishes the parts of a universal binary
	code   string // of everything that must not differ; empty if the file has no section table
	extra  string // of what may differ either by a patch or by a harmless tool, such as data appended to the file
	strict string // of the loaded bytes including their padding, for ELF files without a section table; may be empty
}

// Read returns the fingerprint of a file. It is empty for debug files and unknown formats.
func Read(r io.ReaderAt, size int64) (f Fingerprint, err error) {
	defer func() {
		if p := recover(); p != nil {
			f, err = "", fmt.Errorf("malformed headers: %v", p)
		}
	}()
	format, err := symfile.Sniff(r, size)
	if err != nil {
		return "", err
	}
	src := newSource(r, size)
	var images []image
	switch format {
	case symfile.ELF:
		images, err = readELF(src)
	case symfile.PE:
		images, err = readPE(src)
	case symfile.MachO:
		images, err = readMachO(src)
	case symfile.FatMachO:
		images, err = readUniversal(src)
	}
	if err = errors.Join(err, src.work.err); err != nil || len(images) == 0 {
		return "", err
	}
	parts := []string{version}
	for _, i := range images {
		parts = append(parts, strings.Join([]string{i.arch, i.code, i.extra, i.strict}, "."))
	}
	return Fingerprint(strings.Join(parts, "/")), nil
}

// images returns nothing if the text is malformed or from another version.
func (f Fingerprint) images() (all []image) {
	parts := strings.Split(string(f), "/")
	if parts[0] != version {
		return nil
	}
	for _, part := range parts[1:] {
		fields := strings.Split(part, ".")
		if len(fields) != 4 {
			return nil
		}
		all = append(all, image{fields[0], fields[1], fields[2], fields[3]})
	}
	return all
}

// A Result is the outcome of Compare.
type Result int

// Results, from the closest match to the worst.
const (
	Same Result = iota
	Unknown
	Different
)

// Compare compares the architectures that two binaries have in common.
func Compare(a, b Fingerprint) Result {
	worst, compared := Same, false
	for _, x := range a.images() {
		for _, y := range b.images() {
			if x.arch == y.arch {
				worst, compared = max(worst, compareImages(x, y)), true
			}
		}
	}
	if !compared {
		return Unknown
	}
	return worst
}

func compareImages(a, b image) Result {
	switch {
	case a.strict != "" && a.strict == b.strict:
		return Same
	case a.code == "" || b.code == "":
		return Unknown
	case a.code != b.code:
		return Different
	case a.extra != b.extra:
		return Unknown
	}
	return Same
}
