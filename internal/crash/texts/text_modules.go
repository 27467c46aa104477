package texts

import (
	"strings"

	"symkeep/internal/crash/loaded"
	"symkeep/internal/symid"
)

// This file has the ways to name a module that several forms share.

// namedModule returns the index of a module of which only a path or name is known.
func (t *crashText) namedModule(path string) int {
	return t.moduleIndex(loaded.Module{Name: symid.BaseName(path), Path: path, Vendor: loaded.IsVendorModule(path)}, 0, 0)
}

// elfModule returns the module with a path and a build id, which may be empty.
func elfModule(path, buildID string) loaded.Module {
	name := symid.BaseName(path)
	if _, library, ok := strings.Cut(name, ".apk!"); ok {
		name = library
	}
	m := loaded.Module{Name: name, Path: path, Vendor: loaded.IsVendorModule(path)}
	if id, err := symid.ParseBuildID(buildID); err == nil {
		m.AddBuildID(id)
	}
	return m
}

// cutBuildID splits a line of a tombstone or a sanitizer in front of its build id, which may be missing.
func cutBuildID(line string) (frame, id string) {
	frame, id, _ = strings.Cut(line, "(BuildId: ")
	id, _, _ = strings.Cut(id, ")")
	return strings.TrimSpace(frame), id
}

// lastPath returns the path or file name at the end of a text. Only a path may contain blanks.
func lastPath(text string) string {
	if m := noPath.match(text); m != nil {
		text = text[len(m[0]):]
	}
	if first := strings.IndexAny(text, `/\`); first >= 0 {
		if later := strings.LastIndex(text, " /"); later >= 0 {
			return text[later+1:]
		}
		return text[strings.LastIndexAny(text[:first], wordMarks)+1:]
	}
	return text[strings.LastIndexAny(text, wordMarks+":")+1:]
}

// noPath matches a text up to its last word with a slash that is no path, such as a date.
var noPath = newForm("/", `^(?:[^/\\]*?\b(?:\d+(?:/\d+)+|n/a)[\]):]* )+`)

// wordMarks has the characters that may stand in front of a file name.
const wordMarks = " \t\"'`*([<=,"
