package fetch

import (
	"errors"
	"os"
	"path"
	"path/filepath"
	"strings"
	"syscall"

	"symkeep/internal/symid"
)

// gdb opens a source file under the path that the compiler recorded, such as /shop/build/../src/main.c. That only works if every
// directory along the way exists, even if it contains no sources.

const (
	// buildDirStandIn replaces one level of the build directory for relative paths such as ../../src/main.c.
	buildDirStandIn = ".build"
	maxBuildDepth   = 8
	maxTraversed    = 20_000 // directories of one module
)

// addTraversedDirs records the directories that a source path leaves with "..", relative to the root of the source tree.
func (m *module) addTraversedDirs(source string) {
	if !strings.Contains(source, "..") || len(source) > symid.MaxSource {
		return
	}
	if m.traversedDirs == nil {
		m.traversedDirs = map[string]bool{}
	}
	source = strings.ReplaceAll(source, `\`, "/")
	depth := strings.Count(path.Clean(source), "../")
	if depth > maxBuildDepth {
		return
	}
	current := "/" + strings.Repeat(buildDirStandIn+"/", depth)
	for name := range strings.SplitSeq(source, "/") {
		if name == ".." && len(m.traversedDirs) < maxTraversed {
			if dir, ok := sourcePlace(path.Clean(current)); ok {
				m.traversedDirs[dir] = true
			}
		}
		current = path.Join(current, name)
	}
}

// createTraversedDirs creates the directories recorded by addTraversedDirs in an input's source tree.
func (f *folder) createTraversedDirs(s *subject) error {
	for _, m := range s.modules {
		if len(m.sources) == 0 {
			continue
		}
		for dir := range m.traversedDirs {
			err := os.MkdirAll(f.path(path.Join(s.byName(), sourceExt, dir)), 0o777)
			if err != nil && !errors.Is(err, syscall.ENOTDIR) { // another module may have a source file at that path
				return err
			}
		}
	}
	return nil
}

// buildDirs returns the stand-ins for the build directory that exist in a source tree, relative to its root.
func buildDirs(root string) (dirs []string) {
	for dir := buildDirStandIn; len(dirs) < maxBuildDepth; dir += "/" + buildDirStandIn {
		if _, err := os.Stat(filepath.Join(root, dir)); err != nil {
			break
		}
		dirs = append(dirs, dir)
	}
	return dirs
}
