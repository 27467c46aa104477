package raftfsm

import (
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"maps"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"symkeep/internal/catalog"
	"symkeep/raftfsm/schema"
)

// An older node stops at a command or field that it doesn't know, and diverges if a newer one stores a field that it doesn't store. So
// levelsFile lists each of them, and marks those that must wait for the raise.
const levelsFile = "testdata/levels.txt"

// releasedSum is the checksum of the released entries. Update it only for a release.
const releasedSum = "a6d8e2edaabd102c"

// A mark follows a name in levelsFile.
type mark string

const (
	markReleased mark = ""
	markNew      mark = "new"
	markAPI      mark = "api" // only API responses contain the field
)

// storedRows are the types that the catalog stores or that commands return. Results are part of the rolling hash.
var storedRows = []reflect.Type{
	reflect.TypeFor[schema.Head](),
	reflect.TypeFor[schema.Member](),
	reflect.TypeFor[schema.LayoutsRow](),
	reflect.TypeFor[schema.PackageRow](),
	reflect.TypeFor[schema.FileFacts](),
	reflect.TypeFor[schema.NoticeRow](),
	reflect.TypeFor[schema.ProductRow](),
	reflect.TypeFor[schema.RevokedRow](),
	reflect.TypeFor[schema.GapList](),
	reflect.TypeFor[configurationRow](),
	reflect.TypeFor[departedRow](),
	reflect.TypeFor[catalog.PinnedRelease](),
	reflect.TypeFor[catalog.ReleaseCheck](),
	reflect.TypeFor[TickValue](),
	reflect.TypeFor[RetryValue](),
	reflect.TypeFor[AddFilesValue](),
	reflect.TypeFor[CommitValue](),
	reflect.TypeFor[VerdictValue](),
	reflect.TypeFor[ReceiptsValue](),
	reflect.TypeFor[RetireValue](),
	reflect.TypeFor[SweepValue](),
}

func TestEveryCommandAndFieldIsListed(t *testing.T) {
	marks, found := readMarks(t), replicatedNames()
	for _, name := range slices.Sorted(maps.Keys(found)) {
		if _, listed := marks[name]; !listed {
			t.Errorf("%s is new, so it would stop older nodes during a rolling upgrade. Add the line %q to raftfsm/%s. "+
				"Then make needsRaise true for commands that use it, store it only after the raise, and describe it in FORMAT.md",
				name, name+" "+string(markNew), levelsFile)
		}
	}
	released := sha256.New()
	for _, name := range slices.Sorted(maps.Keys(marks)) {
		field, exists := found[name]
		switch {
		case !exists:
			t.Errorf("%s is listed in %s, but no longer exists. Old logs and rows need it, so restore it", name, levelsFile)
		case marks[name] == markNew && field.isAlwaysWritten() && marks[field.owner] != markNew:
			t.Errorf("%s would also be written before the raise. Add omitzero to its JSON tag", name)
		case marks[name] == markReleased:
			fmt.Fprintln(released, name, field.Tag.Get("json"))
		}
	}
	if got := fmt.Sprintf("%x", released.Sum(nil)[:8]); got != releasedSum && !t.Failed() {
		t.Errorf("the released entries have changed (checksum %s). Mark new ones, and keep the JSON tags of old ones", got)
	}
}

// TestNewFieldsWaitForTheRaise sets each new field of each command in turn.
func TestNewFieldsWaitForTheRaise(t *testing.T) {
	marks := readMarks(t)
	for _, zero := range kinds {
		typ := reflect.TypeOf(zero)
		eachFieldPath(typ, nil, func(path []replicatedField) {
			field := path[len(path)-1]
			if marks[field.name()] != markNew {
				return
			}
			c := reflect.New(typ).Elem()
			setNonZero(c, path)
			if CheckAppend(c.Interface().(Command), PreviousFeature) == nil {
				t.Errorf("%s with %s may be appended before the raise. Check the field in its method needsRaise", typ, field.name())
			}
		})
	}
}

// TestCheckAppend tries every kind of command at every level.
func TestCheckAppend(t *testing.T) {
	marks := readMarks(t)
	beforeRaise := []Command{CreateCluster{}, PutMember{}, Tick{}, CheckContents{}, RaiseFeature{}}
	for _, c := range kinds {
		name := reflect.TypeOf(c).String()
		isAlwaysAllowed := slices.ContainsFunc(beforeRaise, func(allowed Command) bool { return kindOf(allowed) == kindOf(c) })
		for level := MinFeature; level <= MaxFeature; level++ {
			var want error
			switch {
			case level < PreviousFeature && !isAlwaysAllowed:
				want = catalog.ErrUnavailable
			case level < MaxFeature && marks[name] == markNew:
				want = catalog.ErrConflict
			}
			if err := CheckAppend(c, level); !errors.Is(err, want) {
				t.Errorf("CheckAppend(%s{}, %d) = %v, want %v", name, level, err, want)
			}
		}
	}
	withShare := PutMember{Member: catalog.Member{Share: true}}
	if err := CheckAppend(withShare, PreviousFeature-1); !errors.Is(err, catalog.ErrUnavailable) {
		t.Errorf("CheckAppend of a member with a share before the raise = %v, want %v", err, catalog.ErrUnavailable)
	}
}

// TestStoredRowsAreListed keeps storedRows complete.
func TestStoredRowsAreListed(t *testing.T) {
	found := replicatedNames()
	files, _ := filepath.Glob("*.go")
	inSchema, _ := filepath.Glob("schema/*.go")
	for _, name := range slices.Concat(files, inSchema) {
		if strings.HasSuffix(name, "_test.go") {
			continue
		}
		f, err := parser.ParseFile(token.NewFileSet(), name, nil, parser.SkipObjectResolution)
		if err != nil {
			t.Fatal(err)
		}
		for node := range ast.Preorder(f) {
			spec, ok := node.(*ast.TypeSpec)
			if !ok || !hasJSONTag(spec) {
				continue
			}
			typ := f.Name.Name + "." + spec.Name.Name
			if _, listed := found[typ]; !listed && !slices.Contains(localTypes, typ) {
				t.Errorf("%s has JSON tags. If the catalog stores it or a command returns it, add it to storedRows, and otherwise to localTypes", typ)
			}
		}
	}
}

// localTypes have JSON tags, but are not replicated.
var localTypes = []string{"raftfsm.Result"}

func hasJSONTag(spec *ast.TypeSpec) bool {
	s, ok := spec.Type.(*ast.StructType)
	return ok && slices.ContainsFunc(s.Fields.List, func(f *ast.Field) bool { return f.Tag != nil && strings.Contains(f.Tag.Value, "json:") })
}

func readMarks(t *testing.T) map[string]mark {
	t.Helper()
	text, err := os.ReadFile(levelsFile)
	if err != nil {
		t.Fatal(err)
	}
	marks := map[string]mark{}
	for line := range strings.Lines(string(text)) {
		name, rest, _ := strings.Cut(strings.TrimSpace(line), " ")
		if name == "" || name == "#" {
			continue
		}
		marks[name] = mark(rest)
		if !slices.Contains([]mark{markReleased, markNew, markAPI}, marks[name]) {
			t.Fatalf("%s: line %q: expected a name, and optionally new or api", levelsFile, line)
		}
	}
	return marks
}

// A replicatedField is a field of a command or row. For the type itself, it is the zero value.
type replicatedField struct {
	reflect.StructField
	owner string
}

func (f replicatedField) name() string { return f.owner + "." + f.Name }

func (f replicatedField) isAlwaysWritten() bool {
	tag := f.Tag.Get("json")
	if f.Anonymous && tag == "" { // its fields are written in its place
		isWritten := func(inner reflect.StructField) bool { return replicatedField{inner, f.Type.String()}.isAlwaysWritten() }
		return slices.ContainsFunc(slices.Collect(f.Type.Fields()), isWritten)
	}
	omitted := strings.Contains(tag, ",omitzero") || (strings.Contains(tag, ",omitempty") && f.Type.Kind() != reflect.Struct)
	return f.owner != "" && !omitted
}

// replicatedNames returns the Go names of all commands and rows, of the structs in them, and of their fields.
func replicatedNames() map[string]replicatedField {
	roots := slices.Clone(storedRows)
	for _, c := range kinds {
		roots = append(roots, reflect.TypeOf(c))
	}
	names := map[string]replicatedField{}
	for _, root := range roots {
		names[root.String()] = replicatedField{}
		eachFieldPath(root, nil, func(path []replicatedField) {
			field := path[len(path)-1]
			names[field.owner], names[field.name()] = replicatedField{}, field
		})
	}
	return names
}

// eachFieldPath visits every encoded field below a type, with the fields that lead to it.
func eachFieldPath(typ reflect.Type, path []replicatedField, visit func([]replicatedField)) {
	for slices.Contains([]reflect.Kind{reflect.Pointer, reflect.Slice, reflect.Array, reflect.Map}, typ.Kind()) {
		typ = typ.Elem()
	}
	isOwnAncestor := slices.ContainsFunc(path, func(f replicatedField) bool { return f.owner == typ.String() })
	if typ.Kind() != reflect.Struct || typ == reflect.TypeFor[time.Time]() || isOwnAncestor {
		return
	}
	for field := range typ.Fields() {
		if (field.IsExported() || field.Anonymous) && field.Tag.Get("json") != "-" {
			next := append(slices.Clone(path), replicatedField{field, typ.String()})
			visit(next)
			eachFieldPath(field.Type, next, visit)
		}
	}
}

// setNonZero sets the field at the end of a path, and creates the values that lead to it.
func setNonZero(v reflect.Value, path []replicatedField) {
	switch v.Kind() {
	case reflect.Pointer:
		v.Set(reflect.New(v.Type().Elem()))
		setNonZero(v.Elem(), path)
	case reflect.Slice:
		v.Set(reflect.MakeSlice(v.Type(), 1, 1))
		setNonZero(v.Index(0), path)
	case reflect.Array:
		setNonZero(v.Index(0), path)
	case reflect.Map:
		value := reflect.New(v.Type().Elem()).Elem()
		setNonZero(value, path)
		v.Set(reflect.MakeMap(v.Type()))
		v.SetMapIndex(reflect.Zero(v.Type().Key()), value)
	case reflect.Struct:
		switch {
		case len(path) > 0:
			setNonZero(v.FieldByIndex(path[0].Index), path[1:])
		case v.Type() == reflect.TypeFor[time.Time]():
			v.Set(reflect.ValueOf(time.Unix(1, 0)))
		default:
			setNonZero(v.Field(0), nil)
		}
	default:
		for _, text := range []string{`1`, `"x"`, `true`} {
			if json.Unmarshal([]byte(text), v.Addr().Interface()) == nil {
				return
			}
		}
		panic(fmt.Sprintf("cannot set a %s", v.Type()))
	}
}
