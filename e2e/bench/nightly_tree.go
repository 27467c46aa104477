//go:build linux

package main

import (
	"bytes"
	"crypto/sha256"
	"fmt"
	"io/fs"
	"math"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"

	"symkeep/internal/symid"
)

// A buildTree is the output of a simulated nightly build, made from glibc's debug files and sources.
type buildTree struct {
	inputs, dir       string
	binaries, sources []string        // paths
	ids               []symid.BuildID // of the binaries
	version           int
	random            *rand.Rand
}

// moduleSource is compiled into each of glibc's character set modules.
const moduleSource = "/iconv/skeleton.c"

func newBuildTree(inputs, dir string) *buildTree {
	return &buildTree{inputs: inputs, dir: dir, random: rand.New(rand.NewPCG(1, 1))}
}

func (t *buildTree) pushArgs(n *node) []string {
	args := []string{"push", "--server", n.url(), "--product", "bench", "--version", fmt.Sprint(t.version), filepath.Join(t.dir, "debug")}
	if len(t.sources) > 0 {
		args = append(args, "--source-root", ".="+filepath.Join(t.dir, "source"))
	}
	return args
}

// addLibc adds the debug file of libc itself, which refers to several thousand source files.
func (t *buildTree) addLibc() error {
	return t.addBinaries(1, func(data []byte) bool { return len(data) > 5<<20 })
}

// addModules adds the debug files of character set modules, which have about 30 kB each.
func (t *buildTree) addModules(count int) error {
	return t.addBinaries(count, func(data []byte) bool {
		return len(data) < 64<<10 && bytes.Contains(data, []byte(filepath.Base(moduleSource)))
	})
}

// addBinaries adds count matching debug files. If there are too few, it reuses them with different build IDs.
func (t *buildTree) addBinaries(count int, match func(data []byte) bool) error {
	var contents [][]byte
	paths, _ := filepath.Glob(filepath.Join(t.inputs, "debug", "*"))
	for _, path := range paths {
		data, err := os.ReadFile(path)
		if err != nil {
			return err
		}
		if match(data) {
			contents = append(contents, data)
		}
	}
	if len(contents) == 0 {
		return fmt.Errorf("%s has no suitable debug file", t.inputs)
	}
	if err := makeDirs(filepath.Join(t.dir, "debug")); err != nil {
		return err
	}
	t.ids = make([]symid.BuildID, count)
	for i := range count {
		t.binaries = append(t.binaries, filepath.Join(t.dir, "debug", fmt.Sprintf("libmodule%d.so.debug", i)))
		if err := os.WriteFile(t.binaries[i], contents[i%len(contents)], 0o644); err != nil {
			return err
		}
		if err := t.relink(i); err != nil {
			return err
		}
	}
	return nil
}

// addSources copies the source tree. A push includes only the files that the binaries refer to.
func (t *buildTree) addSources() error {
	inputs := os.DirFS(t.inputs)
	return fs.WalkDir(inputs, "source", func(name string, entry fs.DirEntry, err error) error {
		path := filepath.Join(t.dir, name)
		switch {
		case err != nil:
			return err
		case entry.IsDir():
			return makeDirs(path)
		case !slices.Contains([]string{".c", ".h", ".S"}, filepath.Ext(name)):
			return nil
		}
		data, err := fs.ReadFile(inputs, name)
		if err != nil {
			return err
		}
		t.sources = append(t.sources, path)
		return os.WriteFile(path, data, 0o644)
	})
}

// rebuild changes a random 5% of the binaries and of the source files, rounded up.
func (t *buildTree) rebuild() error {
	t.version++
	for _, i := range t.pickChanged(len(t.binaries)) {
		if err := t.relink(i); err != nil {
			return err
		}
	}
	for _, i := range t.pickChanged(len(t.sources)) {
		data, err := os.ReadFile(t.sources[i])
		if err != nil {
			return err
		}
		data = fmt.Appendf(data, "/* build %d */\n", t.version)
		if err := os.WriteFile(t.sources[i], data, 0o644); err != nil {
			return err
		}
	}
	return nil
}

// pickChanged returns the indexes of the files that the next build modifies: a random changedShare of the given number of files,
// rounded up.
func (t *buildTree) pickChanged(files int) []int {
	count := int(math.Ceil(changedShare * float64(files)))
	return t.random.Perm(files)[:count]
}

// relink gives a binary a build ID that is unique to the current version.
func (t *buildTree) relink(i int) error {
	sum := sha256.Sum256(fmt.Append(nil, i, t.version))
	return editBuildID(t.binaries[i], func(id []byte) {
		copy(id, sum[:])
		t.ids[i] = symid.BuildID(id)
	})
}
