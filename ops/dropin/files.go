package dropin

import (
	"bufio"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"strings"

	"symkeep/agent"
	"symkeep/internal/container"
	"symkeep/internal/symfile"
	"symkeep/internal/symid"
	"symkeep/ops"
)

// A finder collects the files that /f names.
type finder struct {
	recursive bool
	files     []agent.GivenFile
	paths     map[string]string // of files, with where they are
}

// find returns the files that patterns name: files, folders, names with wildcards, or @ and a file with a list of them.
func find(patterns []string, recursive bool) ([]agent.GivenFile, error) {
	f := &finder{recursive: recursive, paths: map[string]string{}}
	for _, p := range patterns {
		var err error
		if list, ok := strings.CutPrefix(p, "@"); ok {
			err = eachLine(list, f.add)
		} else {
			err = f.add(p)
		}
		if err != nil {
			return nil, err
		}
	}
	return f.files, nil
}

// eachLine calls f for every line of a text file that is not empty.
func eachLine(file string, f func(string) error) error {
	in, err := os.Open(here(file))
	if err != nil {
		return &ops.ExitError{Code: ops.ExitUsage, Err: err}
	}
	defer in.Close()
	lines := bufio.NewScanner(symfile.NewTextReader(in))
	no := 1
	for ; lines.Scan(); no++ {
		if line := strings.Trim(strings.TrimSpace(lines.Text()), `"`); line != "" {
			if err := f(container.UTF8Name(line)); err != nil {
				return err
			}
		}
	}
	if errors.Is(lines.Err(), bufio.ErrTooLong) {
		return &ops.ExitError{Code: ops.ExitUsage, Err: fmt.Errorf("%s line %d: longer than the limit of %d bytes, wanted one entry on each line", file, no, bufio.MaxScanTokenSize)}
	}
	return lines.Err()
}

// here returns a path as this system writes it. Scripts for symstore.exe have backslashes.
func here(p string) string {
	if _, err := os.Lstat(p); err == nil {
		return p
	}
	return filepath.FromSlash(strings.ReplaceAll(p, `\`, "/"))
}

func (f *finder) add(pattern string) error {
	local := here(pattern)
	fi, err := os.Stat(local)
	switch {
	case err == nil && fi.IsDir():
		return f.folder(local, "*")
	case err == nil:
		return f.file(local, filepath.Base(local))
	case !strings.ContainsAny(filepath.Base(local), "*?"):
		return &ops.ExitError{Code: ops.ExitUsage, Err: err}
	}
	return f.folder(filepath.Dir(local), filepath.Base(local))
}

// folder adds the files in dir, and below it with /r, whose names match the pattern as on Windows: in any letter case,
// and *.* is every name.
func (f *finder) folder(dir, pattern string) error {
	if pattern == "*.*" {
		pattern = "*"
	}
	pattern = strings.NewReplacer("[", `\[`, `\`, `\\`).Replace(symid.Lower(pattern))
	return filepath.WalkDir(dir, func(local string, e fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return fmt.Errorf("%w; nothing was stored", err)
		case e.IsDir() && local != dir && !f.recursive:
			return filepath.SkipDir
		case e.IsDir():
			return nil
		}
		if match, err := path.Match(pattern, symid.Lower(e.Name())); err != nil || !match {
			return err
		}
		if fi, err := os.Stat(local); errors.Is(err, fs.ErrNotExist) || err == nil && !fi.Mode().IsRegular() {
			return nil // a link to nothing or to a folder, or a pipe
		}
		inside, err := filepath.Rel(dir, local)
		if err != nil {
			return err
		}
		return f.file(local, inside)
	})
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
