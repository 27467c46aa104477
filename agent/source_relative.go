package agent

import (
	"cmp"
	"context"
	"io"
	"maps"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"symkeep/internal/symfile/dwarf/functions"
	"symkeep/internal/symid"
	"symkeep/internal/validate"
)

// A build with -ffile-prefix-map=$PWD=. records relative paths, which this file resolves against the working directory and the root of the
// checkout. A vendor's library may have the same paths, such as src/config.h, so the existence of a file proves nothing. Each
// compilation unit that names a file is a witness: the file is taken only if one of them confirms it, and none contradicts it.

// A relativeFile is a source file with a relative path that no root applies to.
type relativeFile struct {
	functions.SourceFile
	binary  *File    // the first one that names it, outside archives
	isGo    bool     // it was an argument of `go build`, so its path has no directory
	choices []choice // the most likely first
}

// A choice is a local file that a relativeFile may be.
type choice struct {
	dir, local string
	testimony  testimony // the strongest of all units
}

// A testimony is what one unit says about a choice. Higher values override lower ones.
type testimony int

const (
	silent testimony = iota
	confirmed
	otherUnit     // the unit's own source file is missing or different, so it may have been compiled in another tree
	otherLines    // the file contradicts the positions of its functions
	otherChecksum // the file contradicts its checksum
)

func isRelative(name string) bool {
	_, ok := below(name, ".")
	return ok && !strings.HasPrefix(name, `\`)
}

// noteRelative remembers a file that takeRelative has to decide on, if this machine has one with that path.
func (c *collector) noteRelative(binary *File, source string, s functions.SourceFile, isGoBinary bool) {
	if c.relative[source] != nil || binary.outer != nil || validate.IsToolchainSource(s) {
		return
	}
	r := &relativeFile{SourceFile: s, binary: binary}
	r.isGo = isGoBinary && path.Dir(s.Path) == "." && path.Ext(s.Path) == ".go"
	dirs := c.relativeDirs()
	if r.isGo {
		dirs = c.goMachine.checkout()
	}
	for _, dir := range dirs {
		if local := realFile(dir, s.Path); local != "" {
			r.choices = append(r.choices, choice{dir: dir, local: local})
		}
	}
	if r.choices != nil {
		c.relative[source] = r
	}
}

// takeRelative takes the relative files that are confirmed, and records the reason for the others.
func (c *collector) takeRelative(defined definitions) error {
	maps.DeleteFunc(c.relative, func(source string, _ *relativeFile) bool { return c.wishes[source] == nil }) // an archive had it
	if len(c.relative) == 0 {
		return nil
	}
	w := &witnesses{collector: c, defined: defined, locals: map[[2]string]string{}, files: map[[2]string]testimony{}}
	for _, binary := range c.withRelative {
		if err := w.hear(binary); err != nil {
			return err
		}
	}
	for _, source := range slices.Sorted(maps.Keys(c.relative)) {
		r := c.relative[source]
		local, why := r.choose(defined[source])
		if local != "" {
			why, _ = c.takeLocal(r.binary, r.SourceFile, local)
		}
		if wish := c.wishes[source]; wish != nil {
			wish.why = why
		}
	}
	return nil
}

// choose returns the local file to take, or else the reason why there is none.
func (r *relativeFile) choose(defined map[definition]bool) (local string, why reason) {
	fitting := slices.DeleteFunc(slices.Clone(r.choices), func(ch choice) bool { return ch.testimony != confirmed })
	if r.isGo { // many commands have a main.go, so exactly one must define the same functions
		fitting = slices.DeleteFunc(fitting, func(ch choice) bool { return !definesAll(readText(ch.local), defined) })
		if len(fitting) != 1 {
			return "", unconfirmed
		}
	}
	switch {
	case len(fitting) > 0:
		return fitting[0].local, 0
	case r.choices[0].testimony == otherChecksum:
		return "", changed
	case r.choices[0].testimony == otherLines:
		return "", moved
	}
	return "", unconfirmed
}

// witnesses collects the testimony of units. Its caches matter because each header is named by many units.
type witnesses struct {
	*collector
	defined definitions
	locals  map[[2]string]string    // by directory and recorded name
	files   map[[2]string]testimony // by local path, and by checksum or source path
}

// hear adds the testimony of all units of a binary.
func (w *witnesses) hear(binary *File) error {
	visit := func(s functions.SourceFile) error {
		r := w.relative[symid.CleanSource(s.Path)]
		if r == nil || !isRelative(s.Path) {
			return nil
		}
		for i := range r.choices {
			ch := &r.choices[i]
			if e := w.testimonyOf(s, ch); e != confirmed || binary.outer == nil { // a binary in an archive was built elsewhere
				ch.testimony = max(ch.testimony, e)
			}
		}
		return context.Cause(w.ctx)
	}
	return w.readDebugInfo(binary, func(r *io.SectionReader, common *validate.Common) error {
		return validate.SourceFiles(r, common, binary.Identity.Format, visit)
	})
}

// testimonyOf returns what the unit that names s says about a choice.
func (w *witnesses) testimonyOf(s functions.SourceFile, ch *choice) testimony {
	if w.localIn(ch.dir, s.Path) != ch.local { // ../a.h and a.h have the same path in the package
		return otherUnit
	}
	own := w.compare(ch.local, s.Path, s.Sum)
	if s.Sum != "" || own > confirmed {
		return own
	}
	unit, _, _ := strings.Cut(s.Unit, "/@/") // as in compiledHere
	if unit == "" {
		return silent
	}
	localUnit := w.localIn(ch.dir, unit)
	if localUnit == "" {
		return otherUnit
	}
	ofUnit := w.compare(localUnit, unit, "")
	if ofUnit > confirmed {
		return otherUnit
	}
	return max(own, ofUnit) // a unit may have only data, or only include other files
}

// localIn returns the real path of a recorded name, or "" if dir doesn't have that file.
func (w *witnesses) localIn(dir, name string) string {
	key := [2]string{dir, name}
	local, known := w.locals[key]
	if known {
		return local
	}
	if isRelative(name) && !w.rooted(name) {
		local = realFile(dir, name)
	} else if mapped, found := w.local(name); found && strings.HasPrefix(mapped, dir+string(filepath.Separator)) {
		local = mapped
	}
	w.locals[key] = local
	return local
}

// compare checks a local file against a checksum, or else against the functions that debug info places in the recorded file.
func (w *witnesses) compare(local, name, sum string) testimony {
	key := [2]string{local, cmp.Or(sum, name)}
	e, known := w.files[key]
	if known {
		return e
	}
	source := symid.CleanSource(name)
	text, defined := readText(local), w.defined[source]
	switch {
	case sum != "" && hasSum(text, sum):
		e = confirmed
	case sum != "":
		e = otherChecksum
	case contradicts(source, text, defined):
		e = otherLines
	case countDefined(text, defined) > 0:
		e = confirmed
	}
	w.files[key] = e
	return e
}
