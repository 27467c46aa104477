package render

import "strings"

// colours has the escape codes for words at the beginning of a line.
var colours = []struct{ word, code string }{
	{"error ", "1;31"}, {"warning ", "33"}, {"verdict: good", "1;32"}, {"verdict: failed", "1;31"}, {"no verdict", "1;33"},
	{"healthy:", "1;32"}, {"not healthy:", "1;31"},
}

// stateColours has the escape codes for the states of packages, nodes, modules and notifications.
var stateColours = map[string]string{"good": "32", "alive": "32", "served": "32", "failed": "1;31", "dead": "1;31", "stuck": "33", "suspect": "33"}

func paintState(state string) string {
	if code, ok := stateColours[state]; ok {
		return "\x1b[" + code + "m" + state + "\x1b[0m"
	}
	return state
}

// unpaintStates removes the escape codes that paintState has added, and no others.
func unpaintStates(line string) string {
	for state := range stateColours {
		line = strings.ReplaceAll(line, paintState(state), state)
	}
	return line
}

// Alarm returns text in the colour of errors.
func Alarm(text string) string { return "\x1b[1;31m" + text + "\x1b[0m" }

// paintLine colours the severity or verdict at the beginning of a line.
func paintLine(line string) string {
	for _, c := range colours {
		if rest, ok := strings.CutPrefix(line, c.word); ok {
			return "\x1b[" + c.code + "m" + c.word + "\x1b[0m" + rest
		}
	}
	return line
}
