package find

import (
	"errors"
	"io/fs"
	"os"
	"slices"
	"strings"
	"syscall"

	"symkeep/internal/access"
	"symkeep/internal/api"
	"symkeep/internal/subject"
	"symkeep/internal/symid"
	"symkeep/ops"
)

// subjectOf reads an argument, which may be a key and the path of a file at once, as in a
// symbol cache. A long id makes it a key. Otherwise the file is read, because builds are kept
// in folders such as app/20261222/app, and only if it tells nothing the text is a key.
func subjectOf(arg string) (subject.Subject, error) {
	query, notQuery := symid.ParseQuery(arg)
	fi, err := os.Stat(arg)
	if err == nil && fi.Mode().IsRegular() && !hasLongID(query) {
		if s, err := subjectOfFile(arg, fi.Size()); err == nil || notQuery != nil {
			return s, err
		}
	}
	if q, ok := subject.PastedQuery(arg); ok && (notQuery == nil || err != nil) {
		return subject.Subject{Queries: []api.FindQuery{{Q: access.Redact(q)}}}, nil
	}
	if s, noKey := subject.FromText("", []byte(arg)); noKey == nil && isMissing(err) { // lines of a log
		return s, nil
	}
	switch {
	case err == nil && fi.IsDir():
		return subject.Subject{}, ops.Usage("%s: a folder, wanted a file, a key or an id", arg)
	case err != nil && !isMissing(err) && strings.ContainsRune(arg, os.PathSeparator):
		return subject.Subject{}, err
	}
	return subject.Subject{}, ops.Usage("\"%s\": no such file, and neither a key (name/id/name, buildid/HEX/debuginfo) nor an id in hex", arg)
}

func subjectOfFile(path string, size int64) (subject.Subject, error) {
	f, err := os.Open(path)
	if err != nil {
		return subject.Subject{}, err
	}
	defer f.Close()
	return subject.Read(f, size, path)
}

// hasLongID reports whether a query is a lookup path whose id is too long to be a date or a
// number: a GUID, a UUID or a build id.
func hasLongID(q symid.Query) bool {
	return len(q.IDs) == 0 && slices.ContainsFunc(q.Keys, func(k symid.Key) bool { return k.Kind != symid.KindStore && len(k.ID) >= 16 })
}

// isMissing reports whether there is no such file. A key has one of its parts as a folder, and
// beside a file of that name the system says that it is not a directory.
func isMissing(err error) bool {
	return errors.Is(err, fs.ErrNotExist) || errors.Is(err, syscall.ENOTDIR) || errors.Is(err, syscall.ENAMETOOLONG)
}
