// Package cmdline splits the command line of Windows into arguments. Windows passes a program one string, and cmd.exe
// leaves the quotes in it.
//
// Source: Microsoft C++, "Parsing C command-line arguments".
package cmdline

import "strings"

// Split returns the arguments of a command line, beginning with the name of the program. It follows the rules of the C
// runtime, with two exceptions for lines that people write:
//
//   - A path in quotes may end in a backslash, as "$(OutDir)" and "%~dp0" do. The C runtime reads \" as a quote inside
//     the argument. Split does so only if a later quote ends the argument, as in "say \"hi\"".
//   - Single quotes enclose an argument, or a value after an equals sign, as in other shells.
func Split(line string) (args []string) {
	for {
		if line = strings.TrimLeft(line, blanks); line == "" {
			return args
		}
		var arg string
		arg, line = cutArgument(line)
		args = append(args, arg)
	}
}

const blanks = " \t"

// cutArgument returns the argument at the start of s, and the rest of s.
func cutArgument(s string) (arg, rest string) {
	var b strings.Builder
	quoted := false    // between double quotes
	escapes := false   // \" is known to stand for a quote, up to the end of these quotes
	mayEnclose := true // a single quote may open here
	for s != "" && (quoted || !endsArgument(s)) {
		if mayEnclose {
			if text, after, ok := cutSingleQuotes(s); ok {
				return b.String() + text, after
			}
		}
		mayEnclose = !quoted && s[0] == '='
		afterSlashes := strings.TrimLeft(s, `\`)
		slashes := s[:len(s)-len(afterSlashes)]
		afterQuote, isQuote := strings.CutPrefix(afterSlashes, `"`)
		switch {
		case !isQuote:
			n := max(len(slashes), 1)
			b.WriteString(s[:n])
			s = s[n:]
			continue
		case len(slashes)%2 == 0:
			b.WriteString(slashes[:len(slashes)/2])
			if quoted && strings.HasPrefix(afterQuote, `"`) { // as in Go and the C runtime before 2008
				b.WriteByte('"')
				afterQuote = afterQuote[1:]
			}
			quoted, escapes = !quoted, false
		case !quoted || escapes || closesArgument(afterQuote):
			b.WriteString(slashes[:len(slashes)/2] + `"`)
			escapes = quoted
		default:
			b.WriteString(slashes)
			quoted = false
		}
		s = afterQuote
	}
	return b.String(), s
}

// endsArgument reports whether an argument ends in front of s.
func endsArgument(s string) bool { return s == "" || strings.IndexByte(blanks, s[0]) >= 0 }

// closesArgument reports whether the first quote in s that is not escaped is the end of an argument.
func closesArgument(s string) bool {
	for i := 0; i < len(s); i++ {
		switch s[i] {
		case '\\':
			i++
		case '"':
			return endsArgument(s[i+1:])
		}
	}
	return false
}

// cutSingleQuotes returns the text between the single quotes at the start of s, if they enclose the rest of an argument.
// Otherwise they are apostrophes.
func cutSingleQuotes(s string) (text, rest string, ok bool) {
	if s, ok = strings.CutPrefix(s, "'"); !ok {
		return "", "", false
	}
	text, rest, ok = strings.Cut(s, "'")
	return text, rest, ok && endsArgument(rest) && !strings.Contains(text, `"`)
}
