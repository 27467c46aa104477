package dumps

import (
	"io"

	"symkeep/internal/api"
	"symkeep/internal/crash/paste"
	"symkeep/internal/errmsg"
	"symkeep/internal/render/remedy"
	"symkeep/internal/symfile"
	"symkeep/internal/symid"
	"symkeep/internal/sys/lazyre"
)

// maxStrayText bounds a text among many files, in bytes. The search for frames needs several times that memory.
const maxStrayText = 8 << 20

// ErrLongText is the error about a large file among many that is no dump.
var ErrLongText = errmsg.New(nil, remedy.Say("if it is a log that contains a crash, process it separately"), "not a crash dump, and larger than 8 MiB")

// IsLongText reports whether a file of no known format is too large to search it among many.
func IsLongText(r io.ReaderAt, size int64) bool {
	if size <= maxStrayText {
		return false
	}
	format, err := symfile.Sniff(r, size)
	return err == nil && (format == symfile.Unknown || format == symfile.Markup)
}

// StartsLikeText reports whether a file that was too large to search is worth a warning, unlike a video or a database.
func StartsLikeText(r io.ReaderAt) bool {
	head := make([]byte, symfile.SniffLen)
	n, _ := r.ReadAt(head, 0) // a file that cannot be read is no text
	return symfile.IsText(paste.AsUTF8(head[:n]))
}

// NoteLongText returns the note about the first file that was too large to search, or none if its name is empty.
func NoteLongText(name string) []string {
	if name == "" {
		return nil
	}
	return []string{api.Shorten("large files were skipped, such as " + name + ": " + errmsg.Line(ErrLongText))}
}

// StartsLikeDump reports whether a file has the header of a minidump or a core dump, even if the rest is damaged.
func StartsLikeDump(r io.ReaderAt) bool {
	return startsWith(r, "MDMP") || startsWith(r, "PAGEDU") || startsWith(r, "\x7fELF") && hasCoreType(r)
}

// crashName matches the usual names of dumps and reports, but not the files ._NAME that macOS adds to archives.
var crashName = lazyre.New(`(?i)^(?:[^.].*\.(?:[mh]?dmp|core|ips|crash)|core(?:[-.].*\d)?|tombstone_\d+)(?:\.(?:gz|xz|zst|bz2|lz4))?$`)

// HasCrashName reports whether a file without a crash is damaged, and not just another kind of file.
func HasCrashName(path string) bool { return crashName().MatchString(symid.BaseName(path)) }
