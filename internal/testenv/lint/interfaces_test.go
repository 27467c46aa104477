package lint_test

import (
	"go/ast"
	"go/parser"
	"go/token"
	"maps"
	"os/exec"
	"path"
	"slices"
	"strconv"
	"strings"
	"testing"
)

// maxMethods is how many methods an interface may have, including those of embedded interfaces.
const maxMethods = 15

// TestInterfaceSize expects that a large interface is split by the roles of its users. It checks tests, too.
func TestInterfaceSize(t *testing.T) {
	c := newMethodCounter(t, sources(t))
	for _, f := range sources(t) {
		ast.Inspect(f.ast, func(n ast.Node) bool {
			if typ, ok := n.(*ast.InterfaceType); ok {
				if got := len(c.methods(f, typ)); got > maxMethods {
					t.Errorf("%s: interface has %d methods, want at most %d: split it by role", f.at(n), got, maxMethods)
				}
			}
			return true
		})
	}
}

// TestMethodCounter expects that embedded interfaces of this and other packages are counted, and each method only once.
func TestMethodCounter(t *testing.T) {
	const src = `package p
import ("io"; other "symkeep/q")
type all interface { alias; generic[int]; other.Far; io.ReadWriteCloser; error; any; Own() }
type alias = io.Closer
type generic[T ~int | string] interface { Get() T }`
	parse := func(path, src string) file {
		f, err := parser.ParseFile(token.NewFileSet(), path, src, parser.SkipObjectResolution)
		if err != nil {
			t.Fatal(err)
		}
		return file{path: path, ast: f}
	}
	p := parse("p/p.go", src)
	c := newMethodCounter(t, []file{p, parse("q/q.go", "package q\ntype Far interface{ Far() }")})
	want := []string{"Close", "Error", "Far", "Get", "Own", "Read", "Write"}
	if got := slices.Sorted(maps.Keys(c.methods(p, ast.NewIdent("all")))); !slices.Equal(got, want) {
		t.Errorf("methods = %q, want %q", got, want)
	}
}

// A methodCounter finds the methods of interfaces in the source text. Unlike a type checker it compiles nothing, and reads the
// files of all build tags.
type methodCounter struct {
	t        *testing.T
	packages map[string][]file // by directory
}

func newMethodCounter(t *testing.T, files []file) *methodCounter {
	c := &methodCounter{t: t, packages: map[string][]file{}}
	for _, f := range files {
		c.packages[f.dir()] = append(c.packages[f.dir()], f)
	}
	return c
}

// methods returns the names of the methods of a type in f. The result is empty if the type is not an interface.
func (c *methodCounter) methods(f file, typ ast.Expr) map[string]bool {
	switch typ := typ.(type) {
	case *ast.InterfaceType:
		names := map[string]bool{}
		for _, field := range typ.Methods.List {
			if len(field.Names) > 0 {
				names[field.Names[0].Name] = true
			} else {
				maps.Copy(names, c.methods(f, field.Type))
			}
		}
		return names
	case *ast.Ident:
		if typ.Name == "error" {
			return map[string]bool{"Error": true}
		}
		return c.declared(c.packages[f.dir()], f.ast.Name.Name, typ.Name)
	case *ast.SelectorExpr:
		files := c.imported(f, typ.X.(*ast.Ident).Name)
		return c.declared(files, packageName(files), typ.Sel.Name)
	case *ast.IndexExpr:
		return c.methods(f, typ.X)
	case *ast.IndexListExpr:
		return c.methods(f, typ.X)
	}
	return nil
}

// declared returns the methods of a type that one of the files declares in the named package.
func (c *methodCounter) declared(files []file, pkg, name string) (names map[string]bool) {
	for _, f := range files {
		if f.ast.Name.Name != pkg {
			continue
		}
		ast.Inspect(f.ast, func(n ast.Node) bool {
			if spec, ok := n.(*ast.TypeSpec); ok && spec.Name.Name == name && names == nil {
				names = c.methods(f, spec.Type)
			}
			return names == nil
		})
	}
	return names
}

// imported returns the files of the package that f imports under a name.
func (c *methodCounter) imported(f file, name string) []file {
	i := slices.IndexFunc(f.ast.Imports, func(spec *ast.ImportSpec) bool {
		if spec.Name != nil {
			return spec.Name.Name == name
		}
		return path.Base(importPath(spec)) == name
	})
	if i < 0 {
		c.t.Fatalf("%s: cannot tell which import is package %s: give the import this name", f.path, name)
	}
	imp := importPath(f.ast.Imports[i])
	if dir, ours := strings.CutPrefix(imp, module+"/"); ours {
		return c.packages[dir]
	}
	return c.dependency(imp)
}

// dependency returns the files of a package of the standard library or of another module.
func (c *methodCounter) dependency(imp string) []file {
	dir := "dependency/" + imp
	if c.packages[dir] != nil {
		return c.packages[dir]
	}
	list, err := exec.Command("go", "list", "-find", "-f", `{{range .GoFiles}}{{$.Dir}}/{{.}}{{"\n"}}{{end}}`, imp).Output()
	if err != nil {
		c.t.Fatalf("go list %s: %v", imp, err)
	}
	for name := range strings.SplitSeq(strings.TrimSpace(string(list)), "\n") {
		f := file{path: path.Join(dir, path.Base(name)), fset: token.NewFileSet()}
		if f.ast, err = parser.ParseFile(f.fset, name, nil, parser.SkipObjectResolution); err != nil {
			c.t.Fatal(err)
		}
		c.packages[dir] = append(c.packages[dir], f)
	}
	return c.packages[dir]
}

func importPath(spec *ast.ImportSpec) string {
	s, _ := strconv.Unquote(spec.Path.Value)
	return s
}

// packageName returns the name of the package that the files have, apart from external tests.
func packageName(files []file) string { return strings.TrimSuffix(files[0].ast.Name.Name, "_test") }
