package walk

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"symkeep/internal/sys/localpath"
)

// This file resolves the symbolic links in an unpacked root file system as the device would. On the build machine, awk -> /usr/bin/gawk
// leads to that machine's own program.

// errNotInImage says that a link would lead from an unpacked image to a file of this machine, or to nothing.
var errNotInImage = errors.New("a symbolic link whose target is not in this root file system")

// maxLinks is the number of links that Linux follows in one path.
const maxLinks = 40

// An imageKind says how much a directory resembles the root of a device.
type imageKind int

const (
	noImage      imageKind = iota
	partialImage           // it has usr, like the DESTDIR of `make install`
	wholeImage
)

// systemDirs are the top-level directories that belong to an operating system rather than to a build.
var systemDirs = []string{"bin", "boot", "dev", "etc", "lib", "lib32", "lib64", "proc", "run", "sbin", "sys", "usr"}

// storeMarks occur in the paths of the stores to which Nix, Guix and Bazel link their outputs.
var storeMarks = []string{"/nix/store/", "/gnu/store/", "/execroot/", "/_bazel_"}

// An imageFinder remembers the kind of each directory that it has inspected. The zero value is ready for use.
type imageFinder struct{ kinds map[string]imageKind }

// target returns the canonical path to which a link leads inside its image. It returns "" if the link has its usual meaning on
// this machine. link is canonical except for its last element, and top is the canonical directory that the user has named.
func (f *imageFinder) target(link, top string) (string, error) {
	root, kind := f.find(link, top)
	onHost, _ := localpath.Real(link)
	inImage, err := resolveBelow(root, link, kind)
	isInStore := slices.ContainsFunc(storeMarks, func(mark string) bool { return strings.Contains(filepath.ToSlash(onHost), mark) })
	switch {
	case err == nil && inImage != onHost:
		return inImage, nil
	case !errors.Is(err, errNotInImage): // this machine finds the same file, or the same error
		return "", nil
	case kind == noImage, isInStore, firstElement(root, onHost) != "":
		return "", nil
	case kind == partialImage && !slices.Contains(systemDirs, firstElement(root, inImage)): // a link to the build directory
		return "", nil
	}
	return "", errNotInImage
}

// find returns the nearest directory above a link that resembles the root of a device, or else top.
func (f *imageFinder) find(link, top string) (string, imageKind) {
	for dir := filepath.Dir(link); dir != filepath.Dir(dir); dir = filepath.Dir(dir) {
		isAboveTop := firstElement(dir, top) != ""
		if isAboveTop && !slices.Contains(systemDirs, firstElement(dir, link)) { // such as a project in a home directory that has usr
			continue
		}
		if kind := f.kindOf(dir); kind != noImage {
			return dir, kind
		}
	}
	return top, noImage
}

func (f *imageFinder) kindOf(dir string) imageKind {
	if f.kinds == nil {
		f.kinds = map[string]imageKind{}
	}
	kind, known := f.kinds[dir]
	if !known {
		kind = inspectDir(dir)
		f.kinds[dir] = kind
	}
	return kind
}

func inspectDir(dir string) imageKind {
	has := func(name string) bool {
		_, err := os.Lstat(filepath.Join(dir, name))
		return err == nil
	}
	switch {
	case has("etc") && (has("usr") || has("dev") || has("proc")):
		return wholeImage
	case has("usr/bin") || has("usr/sbin") || has("usr/lib"):
		return partialImage
	}
	return noImage
}

// firstElement returns the entry of dir that contains path, or "" if path is not below dir.
func firstElement(dir, path string) string {
	rel, err := filepath.Rel(dir, path)
	if err != nil || rel == "." || !filepath.IsLocal(rel) {
		return ""
	}
	first, _, _ := strings.Cut(filepath.ToSlash(rel), "/")
	return first
}

// errLeavesImage says that a link names a place that has no counterpart in the image.
var errLeavesImage = errors.New("the link leaves the directory")

// resolveBelow follows a link as if root were the root directory. If the target is missing, it returns how far it got, and the error
// is errNotInImage provided that the result depends on where the root is.
func resolveBelow(root, link string, kind imageKind) (string, error) {
	at, rest := filepath.Dir(link), []string{filepath.Base(link)}
	missing := fs.ErrNotExist
	for links := 0; len(rest) > 0; {
		name := rest[0]
		rest = rest[1:]
		if name == ".." && at == root {
			if kind != wholeImage {
				return at, errLeavesImage
			}
			missing = errNotInImage
			continue
		}
		next := filepath.Join(at, name)
		info, err := os.Lstat(next)
		if err != nil || links > maxLinks {
			return next, missing
		}
		if !localpath.IsLink(info.Mode()) {
			at = next
			continue
		}
		target, err := os.Readlink(next)
		if err != nil || filepath.VolumeName(target) != "" {
			return next, errLeavesImage
		}
		links++
		if target = filepath.ToSlash(target); strings.HasPrefix(target, "/") {
			at, missing = root, errNotInImage
		}
		rest = append(strings.Split(target, "/"), rest...)
	}
	return at, nil
}
