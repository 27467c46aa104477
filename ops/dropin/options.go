package dropin

import (
	"slices"
	"strings"

	"symkeep/ops"
)

// options is a command line of symstore.exe. Empty texts were not given.
type options struct {
	verb string // add, query or del

	recursive bool // /r
	pointers  bool // /p
	verbose   bool // /o
	extend    bool // /a
	files     []string
	store     string // /s
	product   string // /t
	version   string // /v
	comment   string // /c
	id        string // /i
	log       string // /d
	share     string // /g
	toIndex   string // /x
	fromIndex string // /y
	noteIndex string // /yi
}

// An option is one of symstore.exe. It sets one of its fields.
type option struct {
	name string // in lower case, without the slash or dash
	on   func(*options) *bool
	text func(*options) *string
	why  string // it is refused, for this reason
}

// known are all options but /f, /compress and /?. An option without a field has no effect here.
var known = []option{
	{name: "r", on: func(o *options) *bool { return &o.recursive }},
	{name: "p", on: func(o *options) *bool { return &o.pointers }},
	{name: "o", on: func(o *options) *bool { return &o.verbose }},
	{name: "a", on: func(o *options) *bool { return &o.extend }},
	{name: "l", on: func(*options) *bool { return new(bool) }},
	{name: ":rel", on: func(*options) *bool { return new(bool) }},
	{name: ":norefs", on: func(*options) *bool { return new(bool) }},
	{name: "s", text: func(o *options) *string { return &o.store }},
	{name: "t", text: func(o *options) *string { return &o.product }},
	{name: "v", text: func(o *options) *string { return &o.version }},
	{name: "c", text: func(o *options) *string { return &o.comment }},
	{name: "i", text: func(o *options) *string { return &o.id }},
	{name: "d", text: func(o *options) *string { return &o.log }},
	{name: "g", text: func(o *options) *string { return &o.share }},
	{name: "x", text: func(o *options) *string { return &o.toIndex }},
	{name: "y", text: func(o *options) *string { return &o.fromIndex }},
	{name: "yi", text: func(o *options) *string { return &o.noteIndex }},
	{name: "m", text: func(*options) *string { return new(string) }},
	{name: "h", why: "if two files have the same key, the cluster serves the one with more debug information: push public symbols to another cluster"},
	{name: "z", why: "the command cannot tell public from private symbols: pass only the files that you want with /f"},
	{name: ":msg", why: "the cluster cannot store a message in place of a file"},
}

// parse reads the arguments after "symstore". Options begin with / or -, in any letter case.
func parse(args []string) (o options, err error) {
	if len(args) == 0 {
		return o, ops.Usage("no command given, wanted add, query or del")
	}
	o.verb = strings.ToLower(args[0])
	if !slices.Contains([]string{"add", "query", "del"}, o.verb) {
		return o, ops.Usage("unknown command %q, wanted add, query or del", args[0])
	}
	for args = args[1:]; len(args) > 0; {
		if args, err = o.take(args); err != nil {
			return o, err
		}
	}
	return o, o.check()
}

// take reads one option and returns what follows it.
func (o *options) take(args []string) ([]string, error) {
	arg, rest := args[0], args[1:]
	if len(arg) < 2 || arg[0] != '/' && arg[0] != '-' {
		return nil, ops.Usage("unexpected argument %q, wanted an option such as /f: put values with spaces in quotes", arg)
	}
	name := strings.ToLower(arg[1:])
	if name == "compress" { // files are always stored compressed
		if len(rest) > 0 && (strings.EqualFold(rest[0], "cab") || strings.EqualFold(rest[0], "zip")) {
			rest = rest[1:]
		}
		return rest, nil
	}
	i := slices.IndexFunc(known, func(k option) bool { return k.name == name })
	switch {
	case i < 0 && name != "f":
		return nil, ops.Usage("unknown option %s", arg)
	case i >= 0 && known[i].why != "":
		return nil, ops.Usage("option %s is not supported: %s", arg, known[i].why)
	case i >= 0 && known[i].on != nil:
		*known[i].on(o) = true
		return rest, nil
	case len(rest) == 0:
		return nil, ops.Usage("option %s has no value", arg)
	case name == "f":
		o.files = append(o.files, rest[0])
	default:
		*known[i].text(o) = rest[0]
	}
	return rest[1:], nil
}

// check refuses a command line that lacks something.
func (o *options) check() error {
	var missing []string
	need := func(name string, given bool) {
		if !given {
			missing = append(missing, name)
		}
	}
	switch o.verb {
	case "add":
		need("/f", len(o.files) > 0 || o.fromIndex != "")
		need("/s", o.store != "" || o.toIndex != "")
		need("/t", o.product != "" || o.toIndex != "")
	case "query":
		need("/f", len(o.files) > 0)
		need("/s", o.store != "")
	case "del":
		need("/i", o.id != "")
		need("/s", o.store != "")
	}
	if len(missing) > 0 {
		return ops.Usage("%s needs the option %s", o.verb, strings.Join(missing, " and "))
	}
	return nil
}
