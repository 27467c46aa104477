package directory

import (
	"errors"
	"io/fs"
	"os"
	"path"
	"slices"
	"strings"
)

// pageSize bounds the work of one request, so that a long listing is no stall.
const pageSize = 1000

var errPageFull = errors.New("the page is full")

func (o operation) list() (Response, error) {
	folder, namePrefix := path.Split(o.Key)
	l := listing{root: o.root}
	err := l.addFolder(folder, namePrefix, strings.TrimPrefix(o.After, folder))
	more := errors.Is(err, errPageFull)
	if err != nil && !more {
		return Response{}, err
	}
	return Response{Files: l.files, More: more}, o.confirmAbsence()
}

// A listing collects files depth first, in the order of their names.
type listing struct {
	root  *os.Root
	files []File
}

// addFolder adds the files below the entries of a folder that begin with namePrefix. folder is empty or ends with a slash. after is the
// last file of the previous page, relative to folder, or empty.
func (l *listing) addFolder(folder, namePrefix, after string) error {
	dir, err := l.root.OpenRoot(folder + ".")
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	defer dir.Close()
	names, err := sortedNames(dir)
	if err != nil {
		return err
	}
	lastName, belowLast, _ := strings.Cut(after, "/")
	for _, name := range names {
		if name < lastName || !strings.HasPrefix(name, namePrefix) || belongsToSystem(name) {
			continue
		}
		switch info, statErr := dir.Lstat(name); {
		case errors.Is(statErr, fs.ErrNotExist): // it was just deleted
		case statErr != nil:
			err = statErr
		case info.IsDir() && name == lastName:
			err = l.addFolder(folder+name+"/", "", belowLast)
		case info.IsDir():
			err = l.addFolder(folder+name+"/", "", "")
		case name == lastName:
		case len(l.files) == pageSize:
			err = errPageFull
		default:
			l.files = append(l.files, File{folder + name, info.Size(), info.ModTime()})
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func sortedNames(dir *os.Root) ([]string, error) {
	f, err := dir.Open(".")
	if err != nil {
		return nil, err
	}
	defer f.Close()
	names, err := f.Readdirnames(0)
	slices.Sort(names)
	return names, err
}

// belongsToSystem reports whether a name stands for temporary files, snapshots or the like. No key has such a part.
func belongsToSystem(name string) bool {
	return strings.ContainsAny(name[:1], ".@#$") || name == "lost+found" || name == "System Volume Information"
}
