package agent

import (
	"bytes"
	"context"
	"io"
	"maps"
	"path"
	"regexp"
	"slices"
	"strings"

	"symkeep/internal/symfile/dwarf/functions"
	"symkeep/internal/symid"
	"symkeep/internal/validate"
)

// gcc and Go record no checksum of a source file, and a file's time says little, because a checkout renews it. But DWARF says where each
// function is defined. This file uses those positions to detect source files that were edited after compilation.

// A definition is the place at which a source file must define a function.
type definition struct {
	line, column uint32 // as in functions.Declaration
	word         string // the part of the function's name that the source code spells out
}

// definitions has the functions of source files, by path of symid.CleanSource.
type definitions map[string]map[definition]bool

// readDefinitions returns the functions of the source files that have no checksum.
func (c *collector) readDefinitions() (definitions, error) {
	wanted := map[string]bool{}
	for source := range c.unchecked {
		wanted[source] = true
	}
	for source, r := range c.relative {
		if r.Sum == "" {
			wanted[source] = true
		}
	}
	defined := definitions{}
	if len(wanted) == 0 {
		return defined, nil
	}
	for _, f := range c.withoutSums {
		if err := c.addDefinitions(defined, f, wanted); err != nil {
			return nil, err
		}
	}
	return defined, nil
}

// dropEdited removes the source files without a checksum whose text contradicts the debug info.
func (c *collector) dropEdited(defined definitions) {
	c.drop(moved, func(f File) bool {
		if defined[f.Source] == nil {
			return false
		}
		text, err := f.text()
		return err != nil || contradicts(f.Source, text, defined[f.Source])
	})
}

// addDefinitions adds the functions of a binary that are defined in the wanted source files.
func (c *collector) addDefinitions(defined definitions, f *File, wanted map[string]bool) error {
	cleaned := map[string]string{}
	visit := func(d functions.Declaration) error {
		source, known := cleaned[d.Path]
		if !known {
			source = symid.CleanSource(d.Path)
			cleaned[d.Path] = source
		}
		if wanted[source] {
			if defined[source] == nil {
				defined[source] = map[definition]bool{}
			}
			defined[source][definition{d.Line, d.Column, spelledName(d.Name)}] = true
		}
		return context.Cause(c.ctx)
	}
	return c.readDebugInfo(f, func(r *io.SectionReader, common *validate.Common) error {
		return validate.Declarations(r, common, f.Identity.Format, visit)
	})
}

// serialNumber matches the end of names such as Go's init.0.
var serialNumber = regexp.MustCompile(`\.\d+$`)

// spelledName returns the last word of a function's name before any template or type arguments, such as Close for
// example.org/pkg.(*File[int]).Close, and vector for ~vector<int>. It may be empty.
func spelledName(name string) string {
	if strings.Contains(name, ".map.init.") { // Go generates it for a variable
		return ""
	}
	if open, end := strings.IndexByte(name, '['), strings.LastIndexByte(name, ']'); open >= 0 && open < end {
		name = name[:open] + name[end+1:]
	}
	name, _, _ = strings.Cut(name, "<")
	name = serialNumber.ReplaceAllString(name, "")
	words := strings.FieldsFunc(name, func(r rune) bool { return r < 0x80 && !isWordByte(byte(r)) })
	switch {
	case len(words) == 0:
		return ""
	case words[0] == "operator":
		return words[0]
	}
	return words[len(words)-1]
}

func isWordByte(b byte) bool {
	return b == '_' || b == '$' || b >= 0x80 || '0' <= b && b <= '9' || 'a' <= b|0x20 && b|0x20 <= 'z'
}

// cExtensions are those of files whose columns the compiler records exactly. Other files may be the input of a code generator.
var cExtensions = []string{".c", ".cc", ".cpp", ".cxx", ".c++", ".h", ".hh", ".hpp", ".hxx", ".h++", ".tcc", ".m", ".mm"}

// renumbers matches what makes the compiler count lines differently: a #line directive, Go's //line, and a CR without an LF. gcc 12 also
// loses a line after an #include of more than about 500 characters.
var renumbers = regexp.MustCompile(`(?m)^[ \t]*#[ \t]*(line[ \t]|\d|include.{250})|^//line |\r[^\n]`)

// contradicts reports whether a text visibly isn't the one in which the functions were defined. One function that is not at its column
// is proof, and so is a Go function at a line that declares none. Otherwise, macros look like mistakes, so most functions must be missing.
func contradicts(name string, text []byte, defined map[definition]bool) bool {
	if isUTF16(text) {
		return false
	}
	lines := bytes.Split(text, []byte("\n"))
	hasExactColumns := slices.Contains(cExtensions, strings.ToLower(path.Ext(name)))
	isGo := path.Ext(name) == ".go"
	missing, proven := 0, false
	for d := range defined {
		var line []byte
		if int(d.line) <= len(lines) {
			line = lines[d.line-1]
		}
		switch {
		case hasWord(line, d.word):
		case isGo && !goGenerated.MatchString(d.word) && !hasWord(line, "func"):
			proven = true
		case hasExactColumns && d.column > 0:
			proven = proven || !startsWord(line, int(d.column)-1) // otherwise a macro may have produced the name
		case len(bytes.TrimSpace(line)) == 0 || isElsewhere(d, lines, text):
			missing++
		}
	}
	return (proven || 2*missing > len(defined)) && !renumbers.Match(text)
}

// countDefined returns how many functions have their name at their line.
func countDefined(text []byte, defined map[definition]bool) (n int) {
	lines := bytes.Split(text, []byte("\n"))
	for d := range defined {
		if int(d.line) <= len(lines) && hasWord(lines[d.line-1], d.word) {
			n++
		}
	}
	return n
}

// goGenerated matches the names that Go gives to closures, wrappers and package initializers.
var goGenerated = regexp.MustCompile(`^(?:|init|fm|(?:func|gowrap|deferwrap|range)\d+)$`)

// definesAll reports whether a Go file has all named functions at their lines.
func definesAll(text []byte, defined map[definition]bool) bool {
	named := maps.Clone(defined)
	maps.DeleteFunc(named, func(d definition, _ bool) bool { return goGenerated.MatchString(d.word) })
	return countDefined(text, named) == len(named)
}

// macroCall matches the beginning of a line that may define a function through a macro.
var macroCall = regexp.MustCompile(`\b[A-Z][A-Z0-9_]+\b|^\s*\w+\s*\(`)

// nameLines is how many lines a declaration may take up to its name.
const nameLines = 3

// isElsewhere reports whether a file names a function, but not near its line. There, part of a word is enough, because Go's linkname
// renames functions.
func isElsewhere(d definition, lines [][]byte, text []byte) bool {
	near := lines[d.line-1 : min(int(d.line)-1+nameLines, len(lines))]
	isNear := slices.ContainsFunc(near, func(line []byte) bool { return bytes.Contains(line, []byte(d.word)) })
	return !isNear && !macroCall.Match(near[0]) && hasWord(text, d.word)
}

func startsWord(line []byte, at int) bool {
	return at < len(line) && isWordByte(line[at]) && (at == 0 || !isWordByte(line[at-1]))
}

// hasWord reports whether a text contains a whole word.
func hasWord(text []byte, word string) bool {
	for from := 0; word != ""; {
		i := bytes.Index(text[from:], []byte(word))
		if i < 0 {
			break
		}
		start, end := from+i, from+i+len(word)
		if startsWord(text, start) && (end == len(text) || !isWordByte(text[end])) {
			return true
		}
		from = end
	}
	return false
}
