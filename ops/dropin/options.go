package dropin

import (
	"slices"
	"strings"

	"github.com/spf13/pflag"

	"symkeep/internal/errmsg"
	"symkeep/internal/render/remedy"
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
	only      string // /z: pub or pri
	prefer    string // /h: pub or pri
}

// switchOf returns the field for an option without a value, or nil. The name is in lower case, without the slash or dash.
func (o *options) switchOf(name string) *bool {
	switch name {
	case "3", "k", "l", "q", ":rel", ":norefs", ":noforcecopy": // about the folders of a store, pointers and the form of an index
		return new(bool)
	}
	return map[string]*bool{"r": &o.recursive, "p": &o.pointers, "o": &o.verbose, "a": &o.extend}[name]
}

// textOf returns the field for an option with a value, or nil.
func (o *options) textOf(name string) *string {
	switch name {
	case "m", ":msg": // about pointers
		return new(string)
	case "f":
		o.files = append(o.files, "")
		return &o.files[len(o.files)-1]
	}
	return map[string]*string{
		"s": &o.store, "t": &o.product, "v": &o.version, "c": &o.comment, "i": &o.id, "d": &o.log, "g": &o.share,
		"x": &o.toIndex, "y": &o.fromIndex, "yi": &o.noteIndex, "z": &o.only, "h": &o.prefer,
	}[name]
}

// parse reads the arguments after "symstore". Options begin with / or -, in any letter case. Flags of this program begin
// with two dashes, and parse sets them in flags. Cobra would take -f and its like for flags, too.
func parse(args []string, flags *pflag.FlagSet) (o options, err error) {
	for len(args) > 0 && err == nil {
		switch arg := args[0]; {
		case strings.HasPrefix(arg, "--"):
			args, err = takeFlag(args, flags)
		case arg == "/?", arg == "-?", len(args) == 1 && (arg == "/h" || arg == "-h"):
			args, err = args[1:], flags.Set("help", "true")
		case o.verb != "":
			args, err = o.take(args, flags)
		case slices.Contains([]string{"add", "query", "del"}, strings.ToLower(arg)):
			o.verb, args = strings.ToLower(arg), args[1:]
		default:
			err = ops.Usage("unknown command %q: expected add, query or del", arg)
		}
	}
	o.only, o.prefer = strings.ToLower(o.only), strings.ToLower(o.prefer)
	if len(o.files) == 0 && o.fromIndex == "" {
		o.fromIndex = o.noteIndex // /yi also stands for /y
	}
	return o, err
}

// takeFlag sets one flag and returns the arguments that follow it.
func takeFlag(args []string, flags *pflag.FlagSet) ([]string, error) {
	arg, rest := args[0], args[1:]
	name, value, hasValue := strings.Cut(arg[2:], "=")
	f := flags.Lookup(name)
	switch {
	case f == nil:
		return nil, ops.Usage("unknown flag: %s", arg)
	case hasValue:
	case f.NoOptDefVal != "":
		value = f.NoOptDefVal
	case len(rest) == 0:
		return nil, ops.Usage("flag needs an argument: %s", arg)
	default:
		value, rest = rest[0], rest[1:]
	}
	if err := flags.Set(name, value); err != nil {
		return nil, ops.Usage("%v", err)
	}
	return rest, nil
}

// isSwitch reports whether arg is an option or flag that needs no value. If any other one is mistaken for a value, its own value
// causes an error.
func isSwitch(arg string, flags *pflag.FlagSet) bool {
	if name, ok := strings.CutPrefix(arg, "--"); ok {
		f := flags.Lookup(name)
		return f != nil && f.NoOptDefVal != ""
	}
	if !strings.HasPrefix(arg, "/") && !strings.HasPrefix(arg, "-") {
		return false
	}
	name := strings.ToLower(arg[1:])
	return name == "compress" || new(options).switchOf(name) != nil
}

// take reads one option and returns what follows it.
func (o *options) take(args []string, flags *pflag.FlagSet) ([]string, error) {
	arg, rest := args[0], args[1:]
	if len(arg) < 2 || arg[0] != '/' && arg[0] != '-' {
		return nil, errmsg.New(ops.ErrUsage, remedy.Say("put quotes around values that contain spaces"), "unexpected argument %q: expected an option such as /f", arg)
	}
	name := strings.ToLower(arg[1:])
	if name == "compress" { // files are always stored compressed
		if len(rest) > 0 && (strings.EqualFold(rest[0], "cab") || strings.EqualFold(rest[0], "zip")) {
			rest = rest[1:]
		}
		return rest, nil
	}
	if on := o.switchOf(name); on != nil {
		*on = true
		return rest, nil
	}
	text := o.textOf(name)
	switch {
	case text == nil:
		return nil, ops.Usage("unknown option %s", arg)
	case len(rest) == 0:
		return nil, ops.Usage("option %s requires a value", arg)
	case isSwitch(rest[0], flags):
		return nil, errmsg.New(ops.ErrUsage, remedy.Say("check for an empty variable"), "option %s requires a value, but is followed by %s", arg, rest[0])
	case (name == "z" || name == "h") && !strings.EqualFold(rest[0], public) && !strings.EqualFold(rest[0], private):
		return nil, ops.Usage("option %s has the invalid value %q: expected pub or pri", arg, rest[0])
	case name == "f" && strings.TrimSpace(rest[0]) == "":
		return nil, ops.Usage("option %s is empty: expected a file or directory", arg)
	}
	*text = rest[0]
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
	case "":
		return ops.Usage("no command given: expected add, query or del")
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
