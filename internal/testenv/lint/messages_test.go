package lint_test

import (
	"go/ast"
	"go/importer"
	"go/parser"
	"go/token"
	"go/types"
	"io"
	"maps"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// oldTexts is the only file that may look into our own messages.
const oldTexts = "internal/catalog/old_texts.go"

// otherReaders are the functions that look into a text without depending on the wording of our messages, each with its reason.
var otherReaders = map[string]string{
	// Texts of third parties.
	"cmd/symkeep/main.go message":                          "words the error of package context",
	"internal/api/connection.go Error":                     "removes the local port from an error of package net",
	"internal/api/wrong.go refusedTLS":                     "net/http has no type for the error",
	"internal/api/wrong.go speaksOther":                    "net/http has no type for the error",
	"internal/api/wrong.go isOtherPort":                    "net/http has no type for the error",
	"internal/auth/oidc/verify.go Verify":                  "shortens an error of go-oidc",
	"internal/notify/gitlab.go setGitLabStatus":            "reads GitLab's response",
	"internal/notify/status.go setStatus":                  "reads the response of GitHub or GitLab",
	"internal/store/blobstore/quarantine.go Reinstate":     "looks for the operating system's text for EIO",
	"internal/store/bucket/azure_identity.go tokenFailure": "shortens an error of the Azure SDK",
	"internal/webui/find_private.go withoutMessages":       "removes the message of a program that has crashed",
	"internal/webui/find_private.go repeatsMessage":        "finds the message of a program that has crashed",
	"node/internal/cluster/gossip/join.go joinReason":      "shortens an error of memberlist",
	"symhttp/conns/certificate.go parse":                   "explains an error of crypto/tls",

	// Texts of users.
	"internal/notify/render.go IsLink":          "checks whether the URL of a CI job was clipped",
	"internal/webui/audit.go finds":             "searches the audit log for a visitor",
	"internal/webui/manual/words.go splitWords": "searches the manual for a visitor",

	// Values in our messages, whatever the words around them are.
	"agent/text.go reasonKind":                               "ignores numbers when it compares two errors",
	"internal/catalog/finding_message.go Accepting":          "fills in a placeholder",
	"internal/catalog/finding_message.go Parts":              "removes the file name that its caller passes",
	"internal/catalog/finding_message.go RemoveClause":       "removes the clause that its caller has added",
	"node/internal/notifications/packages.go Subject":        "replaces the IDs of nodes with their names",
	"node/internal/push/validation/samekey.go demoteAltered": "adds the release to the path of a file",
	"node/internal/serve/explain/package.go PackageReason":   "replaces the IDs of nodes with their names",
}

// TestNothingParsesMessages keeps decisions independent of the wording of errors, findings, alarms and advice.
func TestNothingParsesMessages(t *testing.T) {
	var dirs []string
	for _, f := range sources(t) {
		if isProduct(f) && !parserCode.MatchString(f.dir()) && mentionsMessage.Match(f.src) && !slices.Contains(dirs, f.dir()) {
			dirs = append(dirs, f.dir())
		}
	}
	loader := newLoader(t, dirs)
	unused := maps.Clone(otherReaders)
	for _, dir := range dirs {
		for _, at := range findMessageParsers(loader.check(t, dir, loader.files[dir]...)) {
			reader := at.Filename + " " + at.function
			delete(unused, reader)
			if at.Filename != oldTexts && otherReaders[reader] == "" {
				t.Errorf("%s:%d: %s parses a message: use a typed field or error, or decode an old text in %s", at.Filename, at.Line, at.function, oldTexts)
			}
		}
	}
	for reader := range unused {
		t.Errorf("%s parses no message: remove it from otherReaders", reader)
	}
}

// TestKindsAreNotInTexts expects that no error is formatted with its kind, which means nothing to a user.
func TestKindsAreNotInTexts(t *testing.T) {
	for _, f := range sources(t) {
		if !isProduct(f) {
			continue
		}
		for _, kind := range findFormattedKinds(f.ast) {
			t.Errorf("%s: the text of an error contains its kind: use errmsg.Errorf(%s, ...)", f.at(kind), types.ExprString(kind))
		}
	}
}

func TestFormattedKindsAreFound(t *testing.T) {
	const src = `package catalog
var _ = []error{
	fmt.Errorf("a: %w", ErrInvalid),
	errmsg.New(api.ErrLost, r, "%w: b", api.ErrRefused),
	errmsg.Errorf(ErrConflict, "c: %w", io.EOF),
	errmsg.New(ErrFull, r, "d"),
}`
	f, err := parser.ParseFile(token.NewFileSet(), "p.go", src, 0)
	if err != nil {
		t.Fatal(err)
	}
	var got []string
	for _, kind := range findFormattedKinds(f) {
		got = append(got, types.ExprString(kind))
	}
	if want := []string{"ErrInvalid", "api.ErrRefused"}; !slices.Equal(got, want) {
		t.Errorf("kinds = %v, want %v", got, want)
	}
}

// kinds are the errors that decide an HTTP status or an exit status.
var kinds = regexp.MustCompile(`^(catalog\.Err(Invalid|NotFound|Conflict|Unavailable|StaleToken|Full)|` +
	`api\.Err(Refused|WrongServer|Elsewhere|Lost|NotLeader)|bucket\.Err(Refused|Unavailable)|agent\.ErrUsage)$`)

// formatArgument has the position of the format for each function that makes an error.
var formatArgument = map[string]int{"fmt.Errorf": 0, "errmsg.Errorf": 1, "errmsg.New": 2}

func findFormattedKinds(f *ast.File) (found []ast.Expr) {
	for n := range ast.Preorder(f) {
		call, ok := n.(*ast.CallExpr)
		if !ok {
			continue
		}
		format, ok := formatArgument[types.ExprString(call.Fun)]
		if !ok {
			continue
		}
		for _, arg := range call.Args[format:] {
			if name := types.ExprString(arg); kinds.MatchString(name) || kinds.MatchString(f.Name.Name+"."+name) {
				found = append(found, arg)
			}
		}
	}
	return found
}

// isProduct reports whether a file is part of the program, and not of a test, a test helper or a benchmark.
func isProduct(f file) bool { return !f.isTest() && !testCode.MatchString(f.dir()) }

var testCode = regexp.MustCompile(`^(e2e|scripts|internal/testenv)(/|$)|test(/|$)`)

// parserCode reads files and crash reports of other programs, which have texts with the same names as our messages.
var parserCode = regexp.MustCompile(`^internal/(symfile|crash/texts|crash/cause)(/|$)`)

func TestMessageParsersAreFound(t *testing.T) {
	const src = `package p
import ("fmt"; "regexp"; "strings"; "symkeep/internal/catalog"; "symkeep/internal/errmsg")
type wrapped struct{ catalog.Finding }
func says(text string) bool { return strings.Contains(text, "x") } // parses
func cuts(line, problem string) bool {
	found, _, _ := strings.Cut(line, ": ") // parses
	return strings.HasPrefix(problem, found) // parses
}
func f(a catalog.Finding, w wrapped, other struct{ Name string }, err error) []bool {
	copied := strings.ToLower(a.Message)
	return []bool{
		strings.HasSuffix(w.Message, "x"), // parses
		regexp.MustCompile("x").MatchString(copied), // parses
		strings.TrimSuffix(err.Error(), ": invalid") == "", // parses
		strings.Contains(fmt.Sprint(err), "x"), // parses
		strings.Contains(errmsg.Line(err), "x"), // parses
		errmsg.RemedyOf(err).Text == "x", // parses
		a.Message[:1] != "x", // parses
		strings.ReplaceAll(a.Message[:9], "\n", " ") == "",
		says(a.Message),
		a.Message == "" || a.Message == w.Message || strings.Contains(other.Name, "x") || fmt.Sprint(a.Message) == "",
	}
}`
	loader := newLoader(t, []string{"internal/validate/causes", "internal/sys/lazyre", "internal/errmsg"})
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

// messageFields are the names of the fields that contain a message for a person.
const messageFields = "Message|Text|Next|Reason|Error|Err|Advice|Hint|Problem|Why|Note|Warning|Found|Summary"

// foreignTexts are the types whose texts come from a program that has crashed.
var foreignTexts = regexp.MustCompile(`/internal/crash/|/internal/api\.(Cause|Trace)$`)

var (
	mentionsMessage  = regexp.MustCompile(`\.(Error\(\)|(` + messageFields + `)\b)|errmsg\.Line|strings\.Cut\(`)
	messageField     = regexp.MustCompile(`^(` + messageFields + `)$`)
	messageParameter = regexp.MustCompile(`^(message|problem|reason|advice|warning)$`) // its callers may be in other packages
	parsingFunction  = regexp.MustCompile(`^(strings\.(Contains$|ContainsAny|Has|Cut|Index|LastIndex|Split|Fields|TrimPrefix|TrimSuffix|Replace|EqualFold|Count)|` +
		`\(\*(regexp\.Regexp|strings\.Replacer)\)\.|regexp\.Match|fmt\.Sscan)`)
)

// A checkedPackage is a package with its types.
type checkedPackage struct {
	fset  *token.FileSet
	files []*ast.File
	info  *types.Info

	tainted map[types.Object]bool // variables and parameters that hold a message, or a part of one
}

// A place is a position in a function.
type place struct {
	token.Position
	function string
}

// findMessageParsers returns where a message is searched or compared with a text, except for line breaks. It follows messages through the variables and
// the function calls of one package.
func findMessageParsers(p *checkedPackage) (found []place) {
	for known := -1; known < len(p.tainted); {
		known = len(p.tainted)
		p.eachNode(p.spread)
	}
	function := ""
	p.eachNode(func(n ast.Node) {
		if declared, ok := n.(*ast.FuncDecl); ok {
			function = declared.Name.Name
		}
		if p.parses(n) {
			found = append(found, place{p.fset.Position(n.Pos()), function})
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
	case *ast.FuncDecl:
		for param := range p.info.Defs[n.Name].(*types.Func).Signature().Params().Variables() {
			if messageParameter.MatchString(param.Name()) && param.Type() == types.Typ[types.String] {
				p.tainted[param] = true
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
		return p.searches(n)
	case *ast.BinaryExpr:
		return n.Op != token.ADD && ((p.isMessage(n.X) && isText(n.Y)) || (p.isMessage(n.Y) && isText(n.X)))
	case *ast.SwitchStmt:
		return n.Tag != nil && p.isMessage(n.Tag)
	}
	return false
}

func (p *checkedPackage) searches(call *ast.CallExpr) bool {
	callee := p.callee(call)
	if callee == nil || !parsingFunction.MatchString(callee.FullName()) {
		return false
	}
	sought := ""
	if len(call.Args) > 1 && p.info.Types[call.Args[1]].Value != nil {
		sought = p.info.Types[call.Args[1]].Value.String()
	}
	splitsClauses := callee.FullName() == "strings.Cut" && (sought == `": "` || sought == `"; "`) // whatever the text is called
	return splitsClauses || sought != `"\n"` && slices.ContainsFunc(call.Args, p.isMessage)
}

func (p *checkedPackage) isMessage(e ast.Expr) bool {
	switch e := ast.Unparen(e).(type) {
	case *ast.Ident:
		return p.tainted[p.info.ObjectOf(e)]
	case *ast.SelectorExpr:
		return p.isMessageField(e)
	case *ast.SliceExpr:
		return p.isMessage(e.X)
	case *ast.BinaryExpr:
		return e.Op == token.ADD && (p.isMessage(e.X) || p.isMessage(e.Y))
	case *ast.CallExpr:
		return p.returnsMessage(e)
	}
	return false
}

// isMessageField reports whether e selects a message of ours.
func (p *checkedPackage) isMessageField(e *ast.SelectorExpr) bool {
	field, ok := p.info.Uses[e.Sel].(*types.Var)
	if !ok || !messageField.MatchString(field.Name()) || field.Type() != types.Typ[types.String] {
		return false
	}
	return within(field.Pkg().Path(), module) && !foreignTexts.MatchString(p.info.TypeOf(e.X).String())
}

func (p *checkedPackage) returnsMessage(call *ast.CallExpr) bool {
	callee := p.callee(call)
	if callee == nil {
		return false
	}
	switch name := callee.FullName(); {
	case strings.HasSuffix(name, ").Error"):
		return true
	case strings.HasPrefix(name, "strings.To"), name == "strings.TrimSpace", name == "cmp.Or":
		return slices.ContainsFunc(call.Args, p.isMessage)
	}
	return p.info.TypeOf(call) == types.Typ[types.String] && slices.ContainsFunc(call.Args, p.isError) // such as errmsg.Line
}

func (p *checkedPackage) isError(e ast.Expr) bool {
	return p.info.TypeOf(e) == types.Universe.Lookup("error").Type()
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
