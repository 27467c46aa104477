package agent

import (
	"cmp"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"symkeep/internal/render"
	"symkeep/internal/sys/localpath"
)

// If none of a build's own source files was found, the compiler has usually recorded other paths than this machine has. This file searches
// for a SourceRoot that fixes that. It is only suggested, because the user must decide which directory may be uploaded.

const (
	maxSampledNames = 30  // missing files that vote for a root
	maxSearchedDirs = 200 // local directories in which they are looked up
	maxTriedRoots   = 3   // each attempt reads all debug info again
)

// installedDirs are parts of the paths of headers that come with a compiler or a system.
var installedDirs = []string{
	"/usr/include/", "/usr/local/include/", "/usr/lib/", "/usr/lib64/", "/lib/clang/", "/lib/gcc/", "/lib/gcc-cross/", "/include/c++/",
	"/program files/", "/program files (x86)/", "/windows kits/",
}

func isInstalledHeader(source string) bool {
	source = strings.ToLower(source)
	return slices.ContainsFunc(installedDirs, func(dir string) bool { return strings.Contains(source, dir) })
}

// countOwn returns how many of the build's own source files were taken.
func (c *collector) countOwn() (n int) {
	for _, f := range c.files {
		if c.own[f.Source] {
			n++
		}
	}
	return n
}

// flag returns r as it is typed in a shell.
func (r SourceRoot) flag() string {
	return "--source-root " + render.CommandLine(r.From) + "=" + render.CommandLine(r.To)
}

// findRoot returns a root with which a collector takes some of the build's own source files, or nil.
func (c *collector) findRoot(files []File) (*SourceRoot, error) {
	candidates := candidateRoots(c.sampleMissing(), searchedDirs(files))
	for _, root := range candidates[:min(len(candidates), maxTriedRoots)] {
		trial := newCollector(c.ctx, files, append([]SourceRoot{root}, c.roots...))
		err := trial.collectAll(files)
		if err == nil {
			err = trial.verify()
		}
		trial.common.Close()
		if err != nil {
			return nil, err
		}
		if trial.countOwn() > 0 {
			return &root, nil
		}
	}
	return nil, nil
}

// sampleMissing returns some names of missing files, from all parts of the source tree.
func (c *collector) sampleMissing() (sample []string) {
	var names []string
	for _, source := range slices.Sorted(maps.Keys(c.wishes)) {
		if w := c.wishes[source]; c.own[source] && w.why != confidential {
			names = append(names, w.name)
		}
	}
	for i := 0; i < len(names); i += 1 + len(names)/maxSampledNames {
		sample = append(sample, names[i])
	}
	return sample
}

// searchedDirs returns the directories that may contain a checkout, the most likely first: the working directory, those of the pushed
// files, their parents, and the children of the working directory.
func searchedDirs(files []File) (dirs []string) {
	add := func(dir string) {
		if len(dirs) < maxSearchedDirs && !slices.Contains(dirs, dir) {
			dirs = append(dirs, dir)
		}
	}
	addWithParents := func(dir string) {
		for ; dir != filepath.Dir(dir); dir = filepath.Dir(dir) {
			add(dir)
		}
	}
	workDir, err := os.Getwd()
	if err != nil {
		return nil
	}
	addWithParents(workDir)
	for i := range files {
		if files[i].Ignored || len(dirs) >= maxSearchedDirs/2 {
			continue
		}
		if local, err := filepath.Abs(files[i].onDisk().Local); err == nil {
			addWithParents(filepath.Dir(local))
		}
	}
	children, _ := os.ReadDir(workDir) // they are optional
	for _, child := range children {
		if child.IsDir() && !strings.HasPrefix(child.Name(), ".") {
			add(filepath.Join(workDir, child.Name()))
		}
	}
	return dirs
}

// candidateRoots returns the roots that map some of the names to existing files. The one that maps the most comes first.
func candidateRoots(names, dirs []string) (roots []SourceRoot) {
	votes := map[SourceRoot]int{}
	for _, dir := range dirs {
		for _, name := range names {
			from, found := prefixToReplace(name, dir)
			root := SourceRoot{from, dir}
			canBeTyped := !strings.Contains(from, "=") && render.CleanLine(from+dir) == from+dir
			if !found || !canBeTyped {
				continue
			}
			if votes[root] == 0 {
				roots = append(roots, root)
			}
			votes[root]++
		}
	}
	slices.SortStableFunc(roots, func(a, b SourceRoot) int { return cmp.Compare(votes[b], votes[a]) })
	return roots
}

// prefixToReplace returns the shortest prefix of a name in debug info whose remainder is a file in dir.
func prefixToReplace(name, dir string) (prefix string, found bool) {
	exists := func(rest string) bool {
		fi, err := os.Stat(dir + "/" + strings.ReplaceAll(rest, `\`, "/"))
		return err == nil && localpath.IsFile(fi)
	}
	if isRelative(name) && exists(name) {
		return ".", true
	}
	for i, char := range name {
		if (char == '/' || char == '\\') && exists(name[i+1:]) {
			return name[:max(i, 1)], true
		}
	}
	return "", false
}
