package functions

import (
	"cmp"
	"path"
	"slices"
	"strings"
)

// maxWaitingHeaders bounds the headers that a unitGuesser stores.
const maxWaitingHeaders = 1 << 10

// A unitGuesser sets SourceFile.Unit for the files of one line table whose unit names no file. A header gets the first file of
// the table that is no header, and every other file is its own unit.
type unitGuesser struct {
	visit   func(SourceFile) error
	unit    string
	waiting []SourceFile // clang may list headers first
}

func (g *unitGuesser) add(f SourceFile) error {
	if isHeader(f.Path) {
		if g.waiting = append(g.waiting, f); g.unit == "" && len(g.waiting) < maxWaitingHeaders {
			return nil
		}
		return g.flush()
	}
	f.Unit, g.unit = f.Path, cmp.Or(g.unit, f.Path)
	return g.visit(f)
}

// flush visits the waiting headers. If the table has only headers, each is its own unit.
func (g *unitGuesser) flush() error {
	for _, f := range g.waiting {
		f.Unit = cmp.Or(g.unit, f.Path)
		if err := g.visit(f); err != nil {
			return err
		}
	}
	g.waiting = g.waiting[:0]
	return nil
}

// isHeader reports whether a file has the name of one that is included. The headers of the C++ library have no extension.
func isHeader(name string) bool {
	ext := strings.ToLower(path.Ext(strings.ReplaceAll(name, `\`, "/")))
	return slices.Contains([]string{"", ".h", ".hh", ".hpp", ".hxx", ".h++", ".inc", ".inl", ".ipp", ".tcc", ".tpp", ".def"}, ext)
}
