package agent

import (
	"bytes"
	"cmp"
	"crypto/md5"
	"crypto/sha1"
	"crypto/sha256"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"symkeep/internal/catalog"
	"symkeep/internal/symfile/dwarf/functions"
	"symkeep/internal/symid"
	"symkeep/internal/sys/localpath"
)

// textHead is how much of a source file is looked at to see that it is text.
const textHead = 8 << 10

// permit reports whether a source file that f names may be taken from this machine, and if not,
// why. One below a root may. Without a root, this machine has to be the one that compiled f:
// a file that came in an archive, or code whose own source is not here, was compiled elsewhere, and
// a header under the same path, such as /usr/include/stdio.h, is another one there. A checksum
// is proof enough.
func (c *collector) permit(f *File, s functions.SourceFile) (reason, bool) {
	switch {
	case c.rooted(s.Path):
		return 0, true
	case f.outer != nil:
		return notPacked, false
	case s.Sum == "" && !c.compiledHere(s.Unit):
		return foreign, false
	}
	return 0, true
}

// compiledHere reports whether the source of a unit is on this machine. It is true as well where
// the name of the unit is that of no file: Go has the path of a package there.
func (c *collector) compiledHere(unit string) bool {
	if unit == "" { // PDBs name no units
		return true
	}
	if unit != c.unit {
		name, _, _ := strings.Cut(unit, "/@/") // rustc adds the name of the part that it compiled
		_, _, placed := c.mapped(name)
		_, found := c.local(name)
		base := symid.BaseName(name)
		c.unit, c.unitHere = unit, found || !placed || !strings.Contains(base, ".") || strings.HasPrefix(base, "<")
	}
	return c.unitHere
}

// evidence tells apart the cases in which permit may answer differently for one name.
func (c *collector) evidence(f *File, s functions.SourceFile) string {
	switch {
	case f.outer != nil:
		return "archived "
	case c.compiledHere(s.Unit):
		return "here "
	}
	return "elsewhere "
}

// hasNamedRoot reports whether a root other than the one for all relative names says where a source file is.
func (c *collector) hasNamedRoot(name string) bool {
	return slices.ContainsFunc(c.roots, func(r SourceRoot) bool {
		_, fits := r.cut(name)
		return fits && r.From != "."
	})
}

// rooted reports whether a root says where a source file is.
func (c *collector) rooted(name string) bool {
	_, found, _ := c.mapped(name)
	return found
}

// local returns where a source file may be on this machine, by its true path; false if
// it can be nowhere.
func (c *collector) local(name string) (string, bool) {
	path, _, ok := c.mapped(name)
	if !ok {
		return "", false
	}
	path, err := localpath.Real(path)
	return path, err == nil
}

// mapped applies the longest root that fits a name as the compiler wrote it, or as
// findings show it. Without one, rooted is false, and only a name that begins at a root of this
// machine will do.
func (c *collector) mapped(name string) (path string, rooted, ok bool) {
	best, at := -1, ""
	for i, r := range c.roots {
		rest, ok := r.cut(name)
		if ok && (best < 0 || len(r.From) > len(c.roots[best].From)) {
			best, at = i, rest
		}
	}
	if best < 0 {
		return name, false, filepath.IsAbs(name)
	}
	// filepath.Join would take .. behind a symbolic link for the folder that holds the link.
	return strings.TrimSuffix(c.roots[best].To+"/"+at, "/"), true, true
}

// cut returns the part of a name that follows r.From.
func (r SourceRoot) cut(name string) (rest string, ok bool) {
	rest, ok = below(name, r.From)
	if from := symid.CleanSource(r.From); !ok && from != "/" {
		return below(symid.CleanSource(name), from)
	}
	return rest, ok
}

// below returns what of name follows the folder from. Names may be those of Windows, which ignores letter case.
func below(name, from string) (string, bool) {
	anyCase := hasDrive(strings.TrimPrefix(name, "/")) || strings.Contains(name, `\`)
	name, from = strings.ReplaceAll(name, `\`, "/"), strings.ReplaceAll(from, `\`, "/")
	if from == "." {
		return name, !strings.HasPrefix(name, "/") && !hasDrive(name)
	}
	rest, ok := strings.CutPrefix(name, from)
	if anyCase && len(name) >= len(from) && strings.EqualFold(name[:len(from)], from) {
		rest, ok = name[len(from):], true
	}
	return rest, ok && (rest == "" || strings.HasSuffix(from, "/") || strings.HasPrefix(rest, "/"))
}

func hasDrive(name string) bool { return len(name) > 1 && name[1] == ':' }

// onDisk returns f, or the archive on this machine that it came in.
func (f *File) onDisk() *File { return cmp.Or(f.outer, f) }

// text reads a source file whose size is known.
func (f *File) text() ([]byte, error) {
	file, err := f.open()
	if err != nil {
		return nil, err
	}
	defer file.Close()
	text, err := io.ReadAll(io.LimitReader(file, catalog.MaxSourceFile+1))
	if err == nil && int64(len(text)) != f.Size {
		err = ErrChanged
	}
	return text, err
}

// readText returns the contents of a regular file that is not too large for a source file, or nil.
func readText(local string) []byte {
	fi, err := os.Stat(local)
	if err != nil || !localpath.IsFile(fi) || fi.Size() > catalog.MaxSourceFile {
		return nil
	}
	text, _ := os.ReadFile(local) // an unreadable file matches nothing
	return text
}

// admit hashes the text of a source file, unless it is none to be taken. sum is the checksum of what
// the compiler read, as in functions.SourceFile.
func (f *File) admit(text []byte, sum string) (reason, bool) {
	if bytes.IndexByte(text[:min(len(text), textHead)], 0) >= 0 && !isUTF16(text) {
		return unfit, false
	}
	if !hasSum(text, sum) {
		return changed, false
	}
	f.SHA256 = sha256.Sum256(text)
	return 0, true
}

// isUTF16 reports whether text begins with a byte order mark of UTF-16, as Visual Studio saves some.
func isUTF16(text []byte) bool {
	return bytes.HasPrefix(text, []byte("\xff\xfe")) || bytes.HasPrefix(text, []byte("\xfe\xff"))
}

// hasSum reports whether sum is a checksum of text, or empty.
func hasSum(text []byte, sum string) bool {
	switch len(sum) {
	case md5.Size:
		have := md5.Sum(text)
		return sum == string(have[:])
	case sha1.Size:
		have := sha1.Sum(text)
		return sum == string(have[:])
	case sha256.Size:
		have := sha256.Sum256(text)
		return sum == string(have[:])
	}
	return true
}
