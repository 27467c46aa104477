package yamlfile

import (
	"fmt"
	"reflect"
	"slices"
	"strconv"
	"strings"

	"go.yaml.in/yaml/v4"

	"symkeep/internal/sys/spelling"
)

// maxValues bounds the values of a document, because aliases can multiply them.
const maxValues = 200_000

// Lines has the line of each value in a file. The key is a path of keys and list indexes, such as "trust.0.role".
type Lines map[string]int

// Of returns the line of a value, or that of the closest value around it if the file omits it.
func (l Lines) Of(path string) int {
	for l[path] == 0 && path != "" {
		path = path[:max(0, strings.LastIndexByte(path, '.'))]
	}
	return l[path]
}

// A Problem is a mistake in a line of a file.
type Problem struct {
	Line int
	Text string
}

// Decode stores a document in a struct, and returns all mistakes that it finds. The struct may contain structs, pointers, slices,
// strings, ints, bools and maps of strings, and each field needs a yaml tag.
//
// It is stricter than package yaml, so that an accident can't turn into a default. It rejects unknown keys, keys without a value, and
// empty list entries. A field with the option omitempty must not be an empty text or list. A list of one text may omit its brackets.
func Decode[T any](doc *yaml.Node, into *T) (Lines, []Problem) {
	d := decoder{lines: Lines{}}
	if len(doc.Content) > 0 {
		d.value(doc.Content[0], "", reflect.ValueOf(into).Elem())
	}
	if d.values > maxValues {
		return nil, []Problem{{1, fmt.Sprintf("the file has more than %d values", maxValues)}}
	}
	return d.lines, d.problems
}

type decoder struct {
	lines    Lines
	problems []Problem
	values   int
}

func (d *decoder) fail(n *yaml.Node, path, format string, args ...any) {
	text := fmt.Sprintf(format, args...)
	if name := lastKey(path); name != "" {
		text = name + ": " + text
	}
	d.problems = append(d.problems, Problem{n.Line, text})
}

// lastKey returns the last element of a path that is not a list index.
func lastKey(path string) string {
	for _, element := range slices.Backward(strings.Split(path, ".")) {
		if _, err := strconv.Atoi(element); err != nil {
			return element
		}
	}
	return ""
}

func join(path, element string) string { return strings.TrimPrefix(path+"."+element, ".") }

func resolved(n *yaml.Node) *yaml.Node {
	if n.Kind == yaml.AliasNode {
		return n.Alias
	}
	return n
}

func (d *decoder) value(n *yaml.Node, path string, v reflect.Value) {
	if d.values++; d.values > maxValues {
		return
	}
	if d.lines[path] == 0 {
		d.lines[path] = n.Line
	}
	if v.Kind() == reflect.Pointer {
		v.Set(reflect.New(v.Type().Elem()))
		v = v.Elem()
	}
	switch n = resolved(n); {
	case !strings.HasPrefix(n.ShortTag(), "!!") || n.ShortTag() == "!!binary":
		d.fail(n, path, "put a value that begins with ! in quotes")
	case n.ShortTag() == "!!null" && v.Kind() == reflect.Slice:
		d.fail(n, path, "the list is missing: add its entries, write [] for an empty list, or remove the line")
	case n.ShortTag() == "!!null":
		d.fail(n, path, "the value is missing: add it, or remove the line")
	case v.Kind() == reflect.Struct:
		d.fields(n, path, v)
	case v.Kind() == reflect.Map:
		d.textMap(n, path, v)
	case v.Kind() == reflect.Slice:
		d.list(n, path, v)
	default:
		d.scalar(n, path, v)
	}
}

func (d *decoder) scalar(n *yaml.Node, path string, v reflect.Value) {
	switch {
	case n.Kind != yaml.ScalarNode:
		d.fail(n, path, "expected a single value; put it in quotes if it contains a colon or begins with a bracket")
	case v.Kind() == reflect.String:
		v.SetString(n.Value)
	case v.Kind() == reflect.Bool:
		if n.Decode(v.Addr().Interface()) != nil {
			d.fail(n, path, "expected true or false")
		}
	default:
		number, err := strconv.Atoi(n.Value) // package yaml would truncate 2.5, and read 010 as 8
		if err != nil {
			d.fail(n, path, "expected a whole number")
		}
		v.SetInt(int64(number))
	}
}

func (d *decoder) list(n *yaml.Node, path string, v reflect.Value) {
	entries := n.Content
	isOneText := n.Kind == yaml.ScalarNode && v.Type().Elem().Kind() == reflect.String && !strings.Contains(n.Value, ",")
	if isOneText {
		entries = []*yaml.Node{n}
	} else if n.Kind != yaml.SequenceNode {
		d.fail(n, path, "expected a list: put each entry on a line that begins with a dash, or write [first, second]")
		return
	}
	v.Set(reflect.MakeSlice(v.Type(), 0, 0))
	for i := 0; i < len(entries) && d.values <= maxValues; i++ {
		entry := reflect.New(v.Type().Elem()).Elem()
		d.nonEmpty(entries[i], join(path, strconv.Itoa(i)), entry)
		v.Set(reflect.Append(v, entry))
	}
}

// nonEmpty is value for a place where an empty text or list is probably left over from an unset variable.
func (d *decoder) nonEmpty(n *yaml.Node, path string, v reflect.Value) {
	before := len(d.problems)
	d.value(n, path, v)
	isEmpty := v.Kind() == reflect.String && strings.TrimSpace(v.String()) == "" || v.Kind() == reflect.Slice && v.Len() == 0
	if isEmpty && len(d.problems) == before {
		d.fail(n, path, "the value is empty: add one, or leave it out")
	}
}

// pairs calls visit for each key of a mapping.
func (d *decoder) pairs(n *yaml.Node, path string, visit func(key, value *yaml.Node)) {
	if n.Kind != yaml.MappingNode {
		d.fail(n, path, "expected lines of the form key: value")
		return
	}
	seen := map[string]int{}
	for i := 0; i+1 < len(n.Content) && d.values <= maxValues; i += 2 {
		d.values++
		key := resolved(n.Content[i])
		if first, twice := seen[key.Value]; twice {
			d.fail(key, path, "the key %.40q is already set in line %d", key.Value, first)
			continue
		}
		seen[key.Value] = key.Line
		d.lines[join(path, key.Value)] = key.Line
		visit(key, n.Content[i+1])
	}
}

func (d *decoder) textMap(n *yaml.Node, path string, v reflect.Value) {
	texts := map[string]string{}
	d.pairs(n, path, func(key, value *yaml.Node) {
		var text string
		d.nonEmpty(value, join(path, key.Value), reflect.ValueOf(&text).Elem())
		if resolved(value).ShortTag() == "!!bool" {
			text = strings.ToLower(text)
		}
		texts[key.Value] = text
	})
	v.Set(reflect.ValueOf(texts))
}

func (d *decoder) fields(n *yaml.Node, path string, v reflect.Value) {
	var names, options []string
	for field := range v.Type().Fields() {
		name, option, _ := strings.Cut(field.Tag.Get("yaml"), ",")
		names, options = append(names, name), append(options, option)
	}
	d.pairs(n, path, func(key, value *yaml.Node) {
		switch i := slices.Index(names, key.Value); {
		case i < 0:
			d.fail(key, path, "unknown key %.40q; %s", key.Value, keyAdvice(key.Value, names))
		case strings.Contains(options[i], "omitempty"):
			d.nonEmpty(value, join(path, key.Value), v.Field(i))
		default:
			d.value(value, join(path, key.Value), v.Field(i))
		}
	})
}

// keyAdvice suggests the key that the author has probably meant, or else lists all valid keys.
func keyAdvice(typed string, names []string) string {
	const maxTyped, maxTypos = 40, 2
	typed = strings.ToLower(typed[:min(len(typed), maxTyped)])
	closest := spelling.Closest(typed, names)
	if len(typed) > 2*maxTypos && spelling.Distance(typed, closest) <= maxTypos {
		return "did you mean " + closest + "?"
	}
	return "the valid keys are " + strings.Join(names, ", ")
}
