package dropin

import (
	"bufio"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"symkeep/agent"
	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/internal/files/container"
	"symkeep/internal/render/remedy"
	"symkeep/internal/symid"
	"symkeep/internal/sys/localpath"
	"symkeep/internal/sys/textfile"
	"symkeep/ops"
)

// A finder collects the files that /f names.
type finder struct {
	*run
	recursive bool
	files     []agent.GivenFile
	paths     map[string]string // of files, with where they are
	linked    []fs.FileInfo     // folders that the current pattern has reached through a link
}

func (r *run) newFinder(o options) *finder {
	r.askedFor = map[string]bool{}
	return &finder{run: r, recursive: o.recursive, paths: map[string]string{}}
}

// find returns the files that /f names: files, folders, names with wildcards, or @ and a file with a list of them.
func (r *run) find(o options) ([]agent.GivenFile, error) {
	f := r.newFinder(o)
	for _, p := range o.files {
		var err error
		if list, ok := strings.CutPrefix(p, "@"); ok {
			err = eachLine(list, f.addListed)
		} else {
			err = f.add(p)
		}
		if err != nil {
			return nil, err
		}
	}
	return f.files, nil
}

// maxListBytes bounds a list of files, which may have as many lines as a package has files.
const maxListBytes = 128 << 20

// eachLine calls f for every line of a text file that is not empty. It refuses a file that is too large before the first call.
func eachLine(file string, f func(string) error) error {
	lines, err := readList(file)
	if err != nil {
		return err
	}
	for _, line := range lines {
		if err := f(container.UTF8Name(line)); err != nil {
			return err
		}
	}
	return nil
}

func readList(file string) (all []string, _ error) {
	in, err := os.Open(here(file))
	if err != nil {
		return nil, &ops.ExitError{Code: ops.ExitUsage, Err: err}
	}
	defer in.Close()
	lines := textfile.NewLineScanner(in)
	no, size := 1, 0
	for ; lines.Scan(); no++ {
		if line := strings.TrimSpace(lines.Text()); strings.Trim(line, `"`) != "" {
			all = append(all, line)
		}
		if size += len(lines.Bytes()) + 1; size > maxListBytes || len(all) > catalog.MaxFiles {
			return nil, errmsg.New(ops.ErrUsage, remedy.Say("split it"), "%s: a list may have at most %d entries and %d MiB", file, catalog.MaxFiles, maxListBytes>>20)
		}
	}
	if errors.Is(lines.Err(), bufio.ErrTooLong) {
		return nil, &ops.ExitError{Code: ops.ExitUsage, Err: fmt.Errorf("%s line %d: longer than the limit of %d bytes, expected one entry per line", file, no, bufio.MaxScanTokenSize)}
	}
	return all, lines.Err()
}

// here returns a path as this system writes it. Scripts for symstore.exe have backslashes.
func here(p string) string {
	if _, err := os.Lstat(p); err == nil {
		return p
	}
	return filepath.FromSlash(strings.ReplaceAll(p, `\`, "/"))
}

// addListed adds the files for a line of a list. As in symstore.exe, the line may name a folder that does not exist,
// and /r does not search for a file that it names.
func (f *finder) addListed(line string) error {
	line = strings.Trim(line, `"`)
	local := here(line)
	if fi, err := os.Stat(local); err == nil && !fi.IsDir() {
		f.askedFor[symid.Lower(filepath.Ext(local))] = true
		return f.file(local, filepath.Base(local))
	}
	if _, err := os.Stat(filepath.Dir(local)); errors.Is(err, fs.ErrNotExist) {
		f.note("No file matches %s", line)
		return nil
	}
	return f.add(line)
}

// add adds the files for one value of /f. As in symstore.exe, the folder has to exist, but no file has to match.
func (f *finder) add(text string) error {
	local := here(text)
	dir, pattern := filepath.Dir(local), filepath.Base(local)
	f.askedFor[symid.Lower(filepath.Ext(pattern))] = true
	switch fi, err := os.Stat(local); {
	case err == nil && fi.IsDir():
		dir, pattern = local, "*"
	case err == nil && !f.recursive:
		return f.file(local, pattern)
	case os.IsPathSeparator(local[len(local)-1]):
		dir = local
	}
	root, err := os.Stat(dir)
	if err != nil || !root.IsDir() {
		if errors.Is(err, fs.ErrPermission) {
			return err
		}
		return ops.Usage("/f %s: directory %s does not exist", text, dir)
	}
	f.linked = nil
	matches, err := f.search(dir, "", newMatcher(pattern), []fs.FileInfo{root})
	if err == nil && matches == 0 {
		f.note("No file matches %s", text)
	}
	return err
}

// newMatcher returns a function that compares names with a pattern as Windows does: in any letter case, and .* at the
// end also matches a name without an extension.
func newMatcher(pattern string) func(name string) bool {
	pattern = strings.NewReplacer("[", `\[`, `\`, `\\`).Replace(symid.Lower(pattern))
	stem := strings.TrimSuffix(pattern, ".*")
	return func(name string) bool {
		name = symid.Lower(name)
		whole, _ := path.Match(pattern, name) // the pattern has no brackets, so it is not malformed
		bare, _ := path.Match(stem, name)
		return whole || bare
	}
}

// search adds the matching files in dir, and with /r those below it, and returns their number. inside is the path of dir in
// the package. parents has dir and the folders above it. Like symstore.exe, search follows links to folders.
func (f *finder) search(dir, inside string, match func(string) bool, parents []fs.FileInfo) (matches int, err error) {
	entries, err := os.ReadDir(dir)
	if err != nil {
		return 0, fmt.Errorf("%w; nothing was stored", err)
	}
	for _, e := range entries {
		var err error
		local, name, n := filepath.Join(dir, e.Name()), filepath.Join(inside, e.Name()), 0
		var fi fs.FileInfo
		if !e.Type().IsRegular() {
			if fi, err = os.Stat(local); err != nil {
				continue // a link to nothing
			}
		}
		switch {
		case (fi == nil || localpath.IsFile(fi)) && match(e.Name()):
			n, err = 1, f.file(local, name)
		case fi != nil && fi.IsDir() && f.recursive && f.enters(e, fi, parents):
			n, err = f.search(local, name, match, append(parents, fi))
		}
		if err != nil {
			return 0, err
		}
		matches += n
	}
	return matches, nil
}

// enters reports whether the search enters a folder. It does not go in a circle, and follows only the first link to a folder.
func (f *finder) enters(e fs.DirEntry, folder fs.FileInfo, parents []fs.FileInfo) bool {
	same := func(other fs.FileInfo) bool { return os.SameFile(folder, other) }
	if e.IsDir() {
		return len(f.linked) == 0 || !slices.ContainsFunc(parents, same)
	}
	if slices.ContainsFunc(parents, same) || slices.ContainsFunc(f.linked, same) {
		return false
	}
	f.linked = append(f.linked, folder)
	return true
}

// file adds a file with its path in the package. If another one has that path, the folders of this one stand before it.
func (f *finder) file(local, inside string) error {
	full, err := filepath.Abs(local)
	if err != nil {
		return err
	}
	name := container.UTF8Name(filepath.ToSlash(inside))
	if other, taken := f.paths[name]; taken && other != full {
		name = container.UTF8Name(strings.Trim(filepath.ToSlash(strings.TrimPrefix(full, filepath.VolumeName(full))), "/"))
	}
	if _, taken := f.paths[name]; taken {
		return nil // named twice
	}
	f.paths[name] = full
	f.files = append(f.files, agent.GivenFile{Path: name, Local: local})
	return nil
}
