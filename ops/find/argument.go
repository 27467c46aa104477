package find

import (
	"errors"
	"io/fs"
	"os"
	"runtime"
	"slices"
	"strings"
	"syscall"

	"symkeep/internal/api"
	"symkeep/internal/auth/access"
	"symkeep/internal/crash/dumps"
	"symkeep/internal/errmsg"
	"symkeep/internal/files/walk"
	"symkeep/internal/render/remedy"
	"symkeep/internal/symid"
	"symkeep/internal/sys/localpath"
	"symkeep/ops"
)

// subjectOf reads an argument, which may be a key and the path of a file at once, as in a
// symbol cache. A long id makes it a key. Otherwise the file is read, because builds are kept
// in folders such as app/20261222/app, and only if it tells nothing the text is a key.
func subjectOf(arg string) (dumps.Subject, error) {
	query, notQuery := symid.ParseQuery(arg)
	fi, err := os.Stat(arg)
	if err != nil && strings.ContainsAny(arg, "*?[") {
		if files, err := matching(arg); err == nil {
			return subjectOfFiles(arg, files)
		}
	}
	if err == nil && localpath.IsFile(fi) && !hasLongID(query) {
		if s, err := subjectOfFile(arg); err == nil || notQuery != nil {
			return s, err
		}
	}
	if q, ok := dumps.PastedQuery(arg); ok && (notQuery == nil || err != nil) {
		return dumps.Subject{Queries: []api.FindQuery{{Q: access.Redact(q)}}}, nil
	}
	if s, noKey := dumps.FromText("", []byte(arg)); noKey == nil && isMissing(err) { // lines of a log
		return s, nil
	}
	if err != nil && !isMissing(err) && strings.ContainsRune(arg, os.PathSeparator) {
		return dumps.Subject{}, err
	}
	return dumps.Subject{}, ops.Usage("\"%s\": no such file, and it is not a valid key (name/id/name, buildid/HEX/debuginfo) or hexadecimal ID", arg)
}

// matching returns the files that a pattern names, as for push.
func matching(pattern string) ([]walk.File, error) {
	return walk.Files([]string{pattern}, &walk.Exclusion{}, func(string, string) {})
}

// subjectOfFiles joins the keys of the files that a pattern matches. It skips files without keys, unless their names
// are those of symbol files.
func subjectOfFiles(pattern string, files []walk.File) (all dumps.Subject, err error) {
	dumps, others := 0, 0
	for _, f := range files {
		s, err := subjectOfFile(f.Local)
		switch {
		case err != nil && (len(files) == 1 || walk.IsSymbolName(f.Path)):
			return all, err
		case err != nil:
			continue
		case s.Modules != nil:
			dumps++
		default:
			others++
		}
		all.Queries, all.Modules = append(all.Queries, s.Queries...), append(all.Modules, s.Modules...)
	}
	switch {
	case dumps > 0 && others > 0:
		return all, errmsg.New(ops.ErrUsage, remedy.Say("use a pattern that matches only one kind"), "%s matches both crash dumps and other files", pattern)
	case dumps+others == 0:
		return all, ops.Usage("%s: none of the matching files contains a symbol key", pattern)
	}
	return all, nil
}

func subjectOfFile(path string) (dumps.Subject, error) {
	f, err := os.Open(path)
	if err != nil {
		return dumps.Subject{}, err
	}
	defer f.Close()
	fi, err := f.Stat()
	if err != nil {
		return dumps.Subject{}, err
	}
	return dumps.ReadToCompare(f, fi.Size(), path)
}

// hasLongID reports whether a query is a lookup path whose id is too long to be a date or a
// number: a GUID, a UUID or a build id.
func hasLongID(q symid.Query) bool {
	return len(q.IDs) == 0 && slices.ContainsFunc(q.Keys, func(k symid.Key) bool { return k.Kind != symid.KindStore && len(k.ID) >= 16 })
}

// isMissing reports whether there is no such file. A key has one of its parts as a folder, and
// beside a file of that name the system says that it is not a directory. Windows refuses the colons
// and quotes of a URL or a line of a log as ERROR_INVALID_NAME.
func isMissing(err error) bool {
	return errors.Is(err, fs.ErrNotExist) || errors.Is(err, syscall.ENOTDIR) || errors.Is(err, syscall.ENAMETOOLONG) ||
		runtime.GOOS == "windows" && errors.Is(err, syscall.Errno(123))
}
