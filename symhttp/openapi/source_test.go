package openapi

import (
	"cmp"
	"errors"
	"go/ast"
	"go/build"
	"go/constant"
	"go/parser"
	"go/token"
	"go/types"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// A source has the declarations of a package, and of the packages of this module that it imports. It leaves out other modules and
// the standard library, which would take seconds to load.
type source struct {
	byName   map[string]*types.Package
	files    *token.FileSet
	comments map[token.Pos]string // by the position of a declared name, in one line
	grouped  map[token.Pos]bool   // the names that are declared in parentheses

	t      *testing.T
	byPath map[string]*types.Package
}

func readSource(t *testing.T, path string) *source {
	s := &source{
		t: t, files: token.NewFileSet(), comments: map[token.Pos]string{}, grouped: map[token.Pos]bool{},
		byName: map[string]*types.Package{}, byPath: map[string]*types.Package{},
	}
	if _, err := s.Import(path); err != nil {
		t.Fatal(err)
	}
	return s
}

// qualifiedNames returns all names of the form api.Token in a package.
func qualifiedNames(t *testing.T, dir string) (names []string) {
	files, err := filepath.Glob(filepath.Join(dir, "*.go"))
	if err != nil {
		t.Fatal(err)
	}
	for _, file := range files {
		text, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		names = append(names, identifier.FindAllString(string(text), -1)...)
	}
	return names
}

// Import implements types.Importer.
func (s *source) Import(path string) (*types.Package, error) {
	dir, isOurs := strings.CutPrefix(path, "symkeep/")
	if !isOurs {
		return nil, errors.New("not loaded")
	}
	if s.byPath[path] != nil {
		return s.byPath[path], nil
	}
	listed, err := build.ImportDir(filepath.Join("..", "..", dir), 0)
	if err != nil {
		s.t.Fatal(err)
	}
	var files []*ast.File
	for _, name := range listed.GoFiles {
		f, err := parser.ParseFile(s.files, filepath.Join(listed.Dir, name), nil, parser.ParseComments|parser.SkipObjectResolution)
		if err != nil {
			s.t.Fatal(err)
		}
		ast.Inspect(f, s.collectComments)
		files = append(files, f)
	}
	config := types.Config{Importer: s, IgnoreFuncBodies: true, Error: func(error) {}}
	pkg, _ := config.Check(path, s.files, files, nil) // the omitted imports cause errors
	s.byPath[path], s.byName[pkg.Name()] = pkg, pkg
	return pkg, nil
}

func (s *source) collectComments(n ast.Node) bool {
	switch n := n.(type) {
	case *ast.FuncDecl:
		return false
	case *ast.GenDecl:
		var doc *ast.CommentGroup
		if !n.Lparen.IsValid() {
			doc = n.Doc
		}
		for _, spec := range n.Specs {
			switch spec := spec.(type) {
			case *ast.TypeSpec:
				s.setComment([]*ast.Ident{spec.Name}, cmp.Or(spec.Doc, doc), spec.Comment)
			case *ast.ValueSpec:
				s.setComment(spec.Names, cmp.Or(spec.Doc, doc), spec.Comment)
				s.grouped[spec.Pos()] = n.Lparen.IsValid()
			}
		}
	case *ast.StructType:
		s.collectFields(n.Fields.List)
	}
	return true
}

// collectFields also gives a comment to the following fields that it names, as in "From and To are ...".
func (s *source) collectFields(fields []*ast.Field) {
	var shared *ast.CommentGroup
	for _, f := range fields {
		shared = cmp.Or(f.Doc, shared)
		doc := f.Doc
		if doc == nil && f.Comment == nil && len(f.Names) > 0 && slices.Contains(identifier.FindAllString(shared.Text(), -1), f.Names[0].Name) {
			doc = shared
		}
		s.setComment(f.Names, doc, f.Comment)
	}
}

// setComment prefers the comment beside a name, because the one above may be the heading of a group.
func (s *source) setComment(names []*ast.Ident, above, beside *ast.CommentGroup) {
	for _, name := range names {
		first, _, _ := strings.Cut(cmp.Or(beside, above).Text(), "\n\n")
		s.comments[name.Pos()] = strings.Join(strings.Fields(first), " ")
	}
}

// constantsOf returns the string constants of a type, which may be nil.
func (s *source) constantsOf(t *types.Named) []*types.Const {
	if t == nil || t.Obj().Pkg() == nil {
		return nil
	}
	return stringConstants(t.Obj().Pkg(), func(c *types.Const) bool { return types.Identical(c.Type(), t) })
}

// constantsNamed returns the grouped, untyped string constants whose names have a prefix.
func (s *source) constantsNamed(pkg *types.Package, prefix string) []*types.Const {
	return stringConstants(pkg, func(c *types.Const) bool {
		return s.grouped[c.Pos()] && strings.HasPrefix(c.Name(), prefix) && c.Type() == types.Typ[types.UntypedString]
	})
}

// stringConstants returns the selected constants in the order of their declarations.
func stringConstants(pkg *types.Package, selects func(*types.Const) bool) (list []*types.Const) {
	for _, name := range pkg.Scope().Names() {
		if c, ok := pkg.Scope().Lookup(name).(*types.Const); ok && c.Val().Kind() == constant.String && selects(c) {
			list = append(list, c)
		}
	}
	slices.SortFunc(list, func(a, b *types.Const) int { return cmp.Compare(a.Pos(), b.Pos()) })
	return list
}
