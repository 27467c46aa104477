package lint_test

import (
	"go/ast"
	"go/importer"
	"go/parser"
	"go/token"
	"go/types"
	"io"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// messageReaders are the only files that may look into the message of a finding. The first decodes older findings, and the second
// splits messages at their punctuation for display.
var messageReaders = []string{"internal/catalog/old_texts.go", "internal/catalog/finding_message.go"}

// TestNothingParsesFindings keeps decisions independent of the wording of findings.
func TestNothingParsesFindings(t *testing.T) {
	var dirs []string
	for _, f := range sources(t) {
		readsMessage := mentionsMessage.Match(f.src) && !f.isTest() && !strings.HasPrefix(f.path, "e2e/") && !strings.HasPrefix(f.path, "internal/crash/")
		if readsMessage && !slices.Contains(dirs, f.dir()) {
			dirs = append(dirs, f.dir())
		}
	}
	loader := newLoader(t, dirs)
	for _, dir := range dirs {
		for _, at := range findMessageParsers(loader.check(t, dir, loader.files[dir]...)) {
			if !slices.Contains(messageReaders, at.Filename) {
				t.Errorf("%s:%d: parses the message of a finding: give the finding a field in catalog.FindingFacts instead", at.Filename, at.Line)
			}
		}
	}
}

func TestMessageParsersAreFound(t *testing.T) {
	const src = `package p
import ("fmt"; "regexp"; "strings"; "symkeep/internal/catalog")
type wrapped struct{ catalog.Finding }
func says(text string) bool { return strings.Contains(text, "x") } // parses
func f(a catalog.Finding, w wrapped, other struct{ Message string }) []bool {
	copied := strings.ToLower(a.Message)
	return []bool{
		strings.HasSuffix(w.Message, "x"), // parses
		regexp.MustCompile("x").MatchString(copied), // parses
		a.Parts("").Text == "x", // parses
		a.Message[:1] != "", // parses
		says(a.Message),
		a.Message == "" || a.Message == w.Message || strings.Contains(other.Message, "x") || fmt.Sprint(a.Message) == "",
	}
}`
	loader := newLoader(t, []string{"internal/validate/causes", "internal/sys/lazyre"})
	loader.sources["p.go"] = []byte(src)
	var got, want []int
	for _, at := range findMessageParsers(loader.check(t, "p", "p.go")) {
		got = append(got, at.Line)
	}
	for i, line := range strings.Split(src, "\n") {
		if strings.HasSuffix(line, "// parses") {
			want = append(want, i+1)
		}
	}
	if !slices.Equal(got, want) {
		t.Errorf("lines = %v, want %v", got, want)
	}
}

var (
	mentionsMessage = regexp.MustCompile(`\.Message\b|Parts\(`)
	parsingFunction = regexp.MustCompile(`^(strings\.(Contains|Has|Cut|Index|LastIndex|Split|Fields|TrimPrefix|TrimSuffix|Replace|EqualFold|Count)|` +
		`\(\*regexp\.Regexp\)\.|regexp\.Match|fmt\.Sscan)`)
)

// A checkedPackage is a package with its types.
type checkedPackage struct {
	fset  *token.FileSet
	files []*ast.File
	info  *types.Info

	tainted map[types.Object]bool // variables and parameters that hold a message, or a part of one
}

// findMessageParsers returns where a message is searched, sliced or compared with a text. It follows messages through the variables and
// the function calls of one package.
func findMessageParsers(p *checkedPackage) (found []token.Position) {
	for known := -1; known < len(p.tainted); {
		known = len(p.tainted)
		p.eachNode(p.spread)
	}
	p.eachNode(func(n ast.Node) {
		if p.parses(n) {
			found = append(found, p.fset.Position(n.Pos()))
		}
	})
	return found
}

func (p *checkedPackage) eachNode(visit func(ast.Node)) {
	for _, f := range p.files {
		for n := range ast.Preorder(f) {
			visit(n)
		}
	}
}

func (p *checkedPackage) spread(n ast.Node) {
	switch n := n.(type) {
	case *ast.AssignStmt:
		for i, value := range n.Rhs {
			if name, ok := n.Lhs[i].(*ast.Ident); ok && p.isMessage(value) {
				p.tainted[p.info.ObjectOf(name)] = true
			}
		}
	case *ast.CallExpr:
		callee := p.callee(n)
		for i, arg := range n.Args {
			if callee != nil && i < callee.Signature().Params().Len() && p.isMessage(arg) {
				p.tainted[callee.Signature().Params().At(i)] = true
			}
		}
	}
}

func (p *checkedPackage) parses(n ast.Node) bool {
	isText := func(e ast.Expr) bool {
		value := p.info.Types[e].Value
		return value != nil && value.String() != `""`
	}
	switch n := n.(type) {
	case *ast.CallExpr:
		callee := p.callee(n)
		return callee != nil && parsingFunction.MatchString(callee.FullName()) && slices.ContainsFunc(n.Args, p.isMessage)
	case *ast.BinaryExpr:
		return n.Op != token.ADD && ((p.isMessage(n.X) && isText(n.Y)) || (p.isMessage(n.Y) && isText(n.X)))
	case *ast.SliceExpr:
		return p.isMessage(n.X)
	case *ast.SwitchStmt:
		return n.Tag != nil && p.isMessage(n.Tag)
	}
	return false
}

func (p *checkedPackage) isMessage(e ast.Expr) bool {
	switch e := ast.Unparen(e).(type) {
	case *ast.Ident:
		return p.tainted[p.info.ObjectOf(e)]
	case *ast.SelectorExpr:
		return p.isFieldOf(e, "Finding", "Message") || p.isFieldOf(e, "MessageParts", "Text")
	case *ast.CallExpr: // such as strings.ToLower
		callee := p.callee(e)
		return callee != nil && strings.HasPrefix(callee.FullName(), "strings.To") && slices.ContainsFunc(e.Args, p.isMessage)
	}
	return false
}

// isFieldOf reports whether e selects a field of a type in package catalog.
func (p *checkedPackage) isFieldOf(e *ast.SelectorExpr, typ, field string) bool {
	selected := p.info.Uses[e.Sel]
	if selected == nil || selected.Name() != field || selected.Pkg().Path() != module+"/internal/catalog" {
		return false
	}
	declared, _, _ := types.LookupFieldOrMethod(selected.Pkg().Scope().Lookup(typ).Type(), false, nil, field)
	return declared == selected
}

func (p *checkedPackage) callee(call *ast.CallExpr) *types.Func {
	name, _ := call.Fun.(*ast.Ident)
	if selector, ok := call.Fun.(*ast.SelectorExpr); ok {
		name = selector.Sel
	}
	callee, _ := p.info.Uses[name].(*types.Func)
	return callee
}

// A loader checks the types of packages. It reads their imports from the build cache, which building symkeep has filled.
type loader struct {
	fset     *token.FileSet
	importer types.Importer
	files    map[string][]string // by directory: the files for this system
	sources  map[string][]byte
}

func newLoader(t *testing.T, dirs []string) *loader {
	t.Helper()
	list := exec.CommandContext(t.Context(), "go", "list", "-export", "-deps", "-f", `{{.ImportPath}}{{"\t"}}{{.Export}}{{"\t"}}{{join .GoFiles " "}}`)
	for _, dir := range dirs {
		list.Args = append(list.Args, "./"+dir)
	}
	list.Dir, list.Stderr = "../../..", os.Stderr
	out, err := list.Output()
	if err != nil {
		t.Fatalf("go list: %v", err)
	}
	l := &loader{fset: token.NewFileSet(), files: map[string][]string{}, sources: map[string][]byte{}}
	exports := map[string]string{}
	for line := range strings.Lines(string(out)) {
		fields := strings.Split(line, "\t")
		exports[fields[0]] = fields[1]
		dir := strings.TrimPrefix(fields[0], module+"/")
		for name := range strings.FieldsSeq(fields[2]) {
			l.files[dir] = append(l.files[dir], dir+"/"+name)
		}
	}
	l.importer = importer.ForCompiler(l.fset, "gc", func(path string) (io.ReadCloser, error) { return os.Open(exports[path]) })
	for _, f := range sources(t) {
		l.sources[f.path] = f.src
	}
	return l
}

func (l *loader) check(t *testing.T, dir string, names ...string) *checkedPackage {
	t.Helper()
	info := &types.Info{Types: map[ast.Expr]types.TypeAndValue{}, Defs: map[*ast.Ident]types.Object{}, Uses: map[*ast.Ident]types.Object{}}
	p := &checkedPackage{fset: l.fset, info: info, tainted: map[types.Object]bool{}}
	for _, name := range names {
		f, err := parser.ParseFile(l.fset, name, l.sources[name], parser.SkipObjectResolution)
		if err != nil {
			t.Fatal(err)
		}
		p.files = append(p.files, f)
	}
	config := types.Config{Importer: l.importer}
	if _, err := config.Check(module+"/"+dir, l.fset, p.files, info); err != nil {
		t.Fatal(err)
	}
	return p
}
