// Package remedy words what a user should do about an error or a warning. A remedy is a value, so that it can pass through the API
// before anyone knows whether it will be read in a terminal, in an email or on a page.
//
// The table in table.go has the remedies that a page words differently, because it has a button or a field instead of a command or a
// flag. Say makes the others. Emails use the terminal form.
package remedy

import (
	"fmt"
	"strconv"
	"strings"
)

// An ID names an entry of the table. Responses contain it, so it keeps its meaning and its arguments.
type ID string

// A Remedy says what to do. It starts in lower case, and has no full stop. The zero value means that there is none.
type Remedy struct {
	Text string   `json:"text"`           // for a terminal
	ID   ID       `json:"id,omitempty"`   // missing if the text is the same everywhere
	Args []string `json:"args,omitempty"` // such as the ID of a package
}

// Say returns a remedy that reads the same in a terminal and on a page.
func Say(format string, args ...any) Remedy { return Remedy{Text: fmt.Sprintf(format, args...)} }

// With returns the remedy of a table entry.
func (id ID) With(args ...string) Remedy {
	return Remedy{Text: fill(table[id].terminal, args), ID: id, Args: args}
}

// IsZero reports whether there is no remedy.
func (r Remedy) IsZero() bool { return r.Text == "" }

// Page returns the form for the web interface. That is the terminal form if a newer node has sent an unknown ID.
func (r Remedy) Page() string {
	if entry, known := table[r.ID]; known {
		return fill(entry.page, r.Args)
	}
	return r.Text
}

// After returns a text followed by the terminal form, as one line.
func (r Remedy) After(text string) string {
	if r.IsZero() {
		return text
	}
	return text + "; " + r.Text
}

// fill replaces {1}, {2} and so on. It does not look into the arguments, which may be a user's text.
func fill(form string, args []string) string {
	var pairs []string
	for i, arg := range args {
		pairs = append(pairs, "{"+strconv.Itoa(i+1)+"}", arg)
	}
	return strings.NewReplacer(pairs...).Replace(form)
}
