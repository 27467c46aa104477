package tools

import (
	"path/filepath"
	"strings"

	"symkeep/internal/sys/defuse"
	"symkeep/internal/sys/lazyre"
)

// A Shell selects the syntax and quoting rules for printed commands.
type Shell int

// Shells.
const (
	Sh Shell = iota
	PowerShell
)

// A step runs one program.
type step struct {
	env  []string // NAME=VALUE
	args []string // the first needs no quotes
	dir  string   // working directory; empty for the current one. Only the last step may have one
}

func singleStep(args ...string) []step { return []step{{args: args}} }

// line returns a command line that runs the steps in order and stops if one fails.
func (sh Shell) line(steps []step) string {
	var words []string
	for _, variable := range steps[0].env {
		name, value, _ := strings.Cut(variable, "=")
		if sh == PowerShell {
			words = append(words, "$env:"+name+"="+sh.quote(value)+";")
		} else {
			words = append(words, name+"="+sh.Word(value))
		}
	}
	for _, arg := range steps[0].args {
		words = append(words, sh.Word(arg))
	}
	first := strings.Join(words, " ")
	switch dir := steps[0].dir; {
	case dir != "" && sh == PowerShell:
		return "Push-Location -LiteralPath " + sh.quote(dir) + "; " + first + "; Pop-Location"
	case dir != "":
		return "(cd " + sh.Word(dir) + " && " + first + ")"
	case len(steps) == 1:
		return first
	case sh == PowerShell: // version 5 has no &&
		return first + "; if ($?) { " + sh.line(steps[1:]) + " }"
	}
	return first + " && " + sh.line(steps[1:])
}

// bareWords matches the arguments that need no quotes in each shell.
var bareWords = [...]lazyre.Regexp{Sh: lazyre.New(`^[\w/.:@-][\w/.:@=+,-]*$`), PowerShell: lazyre.New(`^-*[a-zA-Z][\w-]*$`)}

// Word quotes text if necessary, so that the shell passes it unchanged as a single argument.
func (sh Shell) Word(text string) string {
	if bareWords[sh]().MatchString(text) {
		return text
	}
	return sh.quote(text)
}

// Export returns the command that sets an environment variable for all later commands.
func (sh Shell) Export(name, value string) string {
	if sh == PowerShell {
		return "$env:" + name + "=" + sh.quote(value)
	}
	return "export " + name + "=" + sh.Word(value)
}

func (sh Shell) quote(text string) string {
	if sh == PowerShell { // typographic quotes also end its strings
		return "'" + strings.NewReplacer("'", "''", "‘", "‘‘", "’", "’’", "‚", "‚‚", "‛", "‛‛").Replace(text) + "'"
	}
	return "'" + strings.ReplaceAll(text, "'", `'\''`) + "'"
}

// IsPrintable reports whether a path reaches every tool unchanged in a printed command. Quotes for the shell are not enough:
// lldb evaluates backticks in its arguments, PowerShell 5 drops double quotes, and render.Guard changes some characters.
func IsPrintable(file string) bool {
	return !strings.ContainsAny(filepath.ToSlash(file), "`\"\\\n\t") && defuse.Text(file) == file
}

// quotedPath quotes a path for use in a gdb or lldb command, or in LLVM options.
func quotedPath(file string) string {
	return `"` + strings.NewReplacer(`\`, `\\`, `"`, `\"`, "`", "\\`").Replace(filepath.ToSlash(file)) + `"`
}
