package openapi

import (
	"bytes"
	"cmp"
	"encoding/json"
	"flag"
	"fmt"
	"go/constant"
	"go/types"
	"maps"
	"os"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"
)

var update = flag.Bool("update", false, "rewrite descriptions.json")

// TestDescriptions generates descriptions.json from the structs that package apiv1 names, and from all types that they contain.
//
// A field is described by its comment, in which the names of other fields and of constants become their JSON forms. A field without
// one gets the text for its name in commonFields, or else the comment of its type. Only the first paragraph of a comment is used.
//
// The values of a field are the constants of its type. A plain string names them with a comment such as "one of the Code constants",
// or "one of: voter, nonvoter".
// If the comment contains the word "empty", the field can also be "".
func TestDescriptions(t *testing.T) {
	g := generator{source: readSource(t, "symkeep/internal/api"), t: t, all: descriptions{}, used: map[string]bool{}}
	for _, name := range append(qualifiedNames(t, "../apiv1"), "api.ErrorBody") {
		pkg, name, _ := strings.Cut(name, ".")
		if g.byName[pkg] == nil {
			continue
		}
		if named, ok := g.byName[pkg].Scope().Lookup(name).(*types.TypeName); ok && (isJSON(named.Type()) || g.constantsOf(elementOf(named.Type())) != nil) {
			g.add(named.Type())
		}
	}
	for name := range commonFields {
		if !g.used[name] {
			t.Errorf("no field needs the text for %s: remove it from commonFields", name)
		}
	}
	want := g.file()
	if *update {
		if err := os.WriteFile("descriptions.json", want, 0o644); err != nil {
			t.Fatal(err)
		}
	} else if !bytes.Equal(generated, want) {
		t.Error("descriptions.json is out of date: run `go test ./symhttp/openapi -update`")
	}
}

type generator struct {
	*source
	t    *testing.T
	all  descriptions
	used map[string]bool // names in commonFields
}

// file has one line for each description, so that changes are easy to review and to merge.
func (g *generator) file() []byte {
	var lines []string
	for _, name := range slices.Sorted(maps.Keys(g.all)) {
		value, err := json.Marshal(g.all[name])
		if err != nil {
			g.t.Fatal(err)
		}
		lines = append(lines, fmt.Sprintf("%q: %s", name, value))
	}
	return []byte("{\n" + strings.Join(lines, ",\n") + "\n}\n")
}

// isJSON reports whether a type is an exported struct with a field in JSON.
func isJSON(t types.Type) bool {
	named, isNamed := types.Unalias(t).(*types.Named)
	s, isStruct := t.Underlying().(*types.Struct)
	if !isNamed || !isStruct || !named.Obj().Exported() {
		return false
	}
	for i := range s.NumFields() {
		if jsonName(s, i) != "" || s.Field(i).Embedded() && isJSON(s.Field(i).Type()) {
			return true
		}
	}
	return false
}

func jsonName(s *types.Struct, i int) string {
	name, _, _ := strings.Cut(reflect.StructTag(s.Tag(i)).Get("json"), ",")
	return strings.TrimPrefix(name, "-")
}

// elementOf returns the named type inside pointers, lists and maps, or nil.
func elementOf(t types.Type) *types.Named {
	for {
		switch inner := types.Unalias(t).(type) {
		case *types.Named:
			return inner
		case interface{ Elem() types.Type }:
			t = inner.Elem()
		default:
			return nil
		}
	}
}

func nameOf(t *types.Named) string { return t.Obj().Pkg().Name() + "." + t.Obj().Name() }

// add describes a type and all that it contains.
func (g *generator) add(t types.Type) {
	named := elementOf(t)
	if named == nil || named.Obj().Pkg() == nil {
		return
	}
	name := nameOf(named)
	if _, isKnown := g.all[name]; isKnown {
		return
	}
	s, isStruct := named.Underlying().(*types.Struct)
	if !isStruct {
		if values := valuesOf(g.constantsOf(named)); values != nil {
			g.all[name] = description{Values: values}
		}
		g.add(named.Underlying())
		return
	}
	g.all[name] = description{Text: g.prose(g.comments[named.Obj().Pos()], named)}
	for i := range s.NumFields() {
		field := s.Field(i)
		if jsonName(s, i) != "" {
			g.all[name+"."+field.Name()] = g.describeField(named, field, jsonName(s, i))
		}
		if jsonName(s, i) != "" || field.Embedded() {
			g.add(field.Type())
		}
	}
}

var (
	constantGroup = regexp.MustCompile(`[;:,]? ?\b[Oo]ne of the (\w+) constants\.?`)
	valueList     = regexp.MustCompile(`; one of: ([a-z, -]+)$`)
	mayBeEmpty    = regexp.MustCompile(`\b[Ee]mpty\b`)
)

func (g *generator) describeField(owner *types.Named, field *types.Var, name string) (d description) {
	comment := g.comments[field.Pos()]
	element := elementOf(field.Type())
	constants := g.constantsOf(element)
	if m := constantGroup.FindStringSubmatch(comment); m != nil {
		comment, constants = strings.Replace(comment, m[0], "", 1), g.constantsNamed(owner.Obj().Pkg(), m[1])
		if constants == nil {
			g.t.Errorf("%s.%s: there are no %s constants", nameOf(owner), field.Name(), m[1])
		}
	}
	d.Values = valuesOf(constants)
	if m := valueList.FindStringSubmatch(comment); m != nil {
		comment, d.Values = strings.TrimSuffix(comment, m[0]), strings.Split(m[1], ", ")
	}
	own := g.prose(withoutSubject(comment, field.Name()), owner)
	ofType := g.typeText(element, field.Type())
	needsBoth := element != nil && slices.Contains(explainedTypes, nameOf(element))
	if own == "" && commonFields[name] != "" {
		own, g.used[name] = commonFields[name], true
	}
	switch {
	case own == "" && (ofType == "" || needsBoth):
		g.t.Errorf("%s: add a comment to %s.%s", g.files.Position(field.Pos()), nameOf(owner), field.Name())
	case own == "":
		d.Text = ofType
	case needsBoth:
		d.Text = own + " " + ofType
	default:
		d.Text = own
	}
	if _, isMap := field.Type().Underlying().(*types.Map); isMap {
		return description{Text: d.Text}
	}
	d.Text += g.listValues(constants, owner)
	if d.Values != nil && mayBeEmpty.MatchString(comment) && !slices.Contains(d.Values, "") {
		d.Values = append(d.Values, "")
	}
	return d
}

// explainedTypes are numbers whose comment explains only their unit or their form. It follows the text of each field.
var explainedTypes = []string{"catalog.ClusterTime", "api.Hex"}

// typeText returns the comment of t for a field that contains it. For a struct, that is only the first sentence.
func (g *generator) typeText(t *types.Named, field types.Type) string {
	if t == nil {
		return ""
	}
	comment := g.comments[t.Obj().Pos()]
	predicate, hasSubject := cutSubject(comment, t.Obj().Name())
	if _, isList := field.(*types.Slice); isList && hasSubject {
		comment = "Each entry " + predicate
	}
	text := g.prose(withoutSubject(comment, t.Obj().Name()), t)
	if first, _, hasMore := strings.Cut(text, ". "); hasMore && isJSON(t) {
		return first + "."
	}
	return text
}

// listValues returns a Markdown list of the constants that have a comment.
func (g *generator) listValues(constants []*types.Const, owner *types.Named) (list string) {
	for _, c := range constants {
		if text := g.prose(withoutSubject(g.comments[c.Pos()], c.Name()), cmp.Or(elementOf(c.Type()), owner)); text != "" {
			list += fmt.Sprintf("\n- %s: %s", literal(c), text)
		}
	}
	if list != "" {
		return "\n" + list
	}
	return ""
}

func valuesOf(constants []*types.Const) (values []string) {
	for _, c := range constants {
		if value := constant.StringVal(c.Val()); !slices.Contains(values, value) {
			values = append(values, value)
		}
	}
	return values
}

func literal(c *types.Const) string {
	if c.Val().Kind() == constant.String && constant.StringVal(c.Val()) != "" {
		return "`" + constant.StringVal(c.Val()) + "`"
	}
	return c.Val().String()
}

// cutSubject removes the name with which a Go comment begins.
func cutSubject(comment, name string) (predicate string, found bool) {
	for _, article := range []string{"", "A ", "An ", "The "} {
		rest, found := strings.CutPrefix(comment, article+name+" ")
		if found && !strings.HasPrefix(rest, "and ") && !strings.HasPrefix(rest, "of ") {
			return rest, true
		}
	}
	return comment, false
}

func withoutSubject(comment, name string) string {
	predicate, _ := cutSubject(comment, name)
	return strings.TrimPrefix(strings.TrimPrefix(predicate, "is "), "are ")
}

var (
	// levelRemark matches remarks about feature levels, which concern only the catalog.
	levelRemark = regexp.MustCompile(`(?i)(^|[;,.] )((it |they )?(exists?|needs?|requires?) )?(since )?feature level \d+(\.|:|$)`)
	identifier  = regexp.MustCompile(`\b([a-z]+\.)?[A-Z]\w*(\.[A-Z]\w*)?`)
	// subject matches the start of a sentence if its first word is an identifier, and not just capitalized.
	subject = regexp.MustCompile(`^\w*([a-z][A-Z]|[A-Z]{2}[a-z]|\.\w)|^\w+(,| (is|are|has|and|must|counts|selects|says)\b)`)
	nilWord = regexp.MustCompile(`\bnil\b`)
)

// prose turns a Go comment into sentences for the users of the API. owner is the type whose fields the comment may name.
func (g *generator) prose(comment string, owner *types.Named) string {
	comment = strings.TrimSpace(levelRemark.ReplaceAllString(comment, "."))
	comment = nilWord.ReplaceAllString(strings.TrimLeft(comment, ". "), "null")
	if comment == "" {
		return ""
	}
	var b strings.Builder
	end := 0
	for _, at := range identifier.FindAllStringIndex(comment, -1) {
		word := comment[at[0]:at[1]]
		beginsSentence := at[0] == 0 || strings.HasSuffix(comment[:at[0]], ". ")
		namesType := strings.HasSuffix(strings.ToLower(comment[:at[0]]), "as in ") && !strings.Contains(word, ".")
		if word != "Go" && !namesType && (!beginsSentence || subject.MatchString(comment[at[0]:])) {
			b.WriteString(comment[end:at[0]] + g.translate(word, owner))
			end = at[1]
		}
	}
	text := b.String() + comment[end:]
	if first, _, _ := strings.Cut(text, " "); !strings.Contains(first, "/") { // a path keeps its case
		text = strings.ToUpper(text[:1]) + text[1:]
	}
	return strings.TrimSuffix(strings.TrimSuffix(text, ":"), ".") + "."
}

// translate returns the JSON name of a field or the value of a constant. It returns other words unchanged.
func (g *generator) translate(word string, owner *types.Named) string {
	pkg, name := owner.Obj().Pkg(), word
	if prefix, rest, _ := strings.Cut(word, "."); g.byName[prefix] != nil {
		pkg, name = g.byName[prefix], rest
	}
	if typeName, field, isField := strings.Cut(name, "."); isField {
		if t := pkg.Scope().Lookup(typeName); t != nil && fieldName(t.Type(), field) != "" {
			return "`" + typeName + "." + fieldName(t.Type(), field) + "`"
		}
		return name
	}
	if field := fieldName(owner, name); field != "" && name != strings.ToUpper(name) && name != owner.Obj().Name() {
		return "`" + field + "`"
	}
	if c, ok := pkg.Scope().Lookup(name).(*types.Const); ok && c.Val().Kind() != constant.Unknown {
		return literal(c)
	}
	return name
}

// fieldName returns the JSON name of a field of a struct or its embedded structs, or "".
func fieldName(t types.Type, name string) string {
	s, isStruct := t.Underlying().(*types.Struct)
	for i := 0; isStruct && i < s.NumFields(); i++ {
		if s.Field(i).Name() == name {
			return jsonName(s, i)
		}
		if s.Field(i).Embedded() && fieldName(s.Field(i).Type(), name) != "" {
			return fieldName(s.Field(i).Type(), name)
		}
	}
	return ""
}
