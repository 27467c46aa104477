// Package remedy words what a user should do about an error or a warning. A remedy is a value, so that it can pass through the API
// before anyone knows whether it will be read in a terminal, in an email or on a page.
//
// The table in table.go has the remedies that a page words differently, because it has a button or a field instead of a command or a
// flag. Say makes the others. Emails use the terminal form.
package remedy

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"
)

// An ID names an entry of the table. Responses contain it, so it keeps its meaning.
type ID string

// A Remedy says what to do. That of an error starts in lower case, and has no full stop. The zero value means that there is none.
type Remedy struct {
	Text   string `json:"text"`           // for a terminal
	OnPage string `json:"page,omitempty"` // for the web interface; missing if the text is the same there
	ID     ID     `json:"id,omitempty"`   // of the table entry that it is made from; the first, if there are several
}

// Say returns a remedy that is not in the table. Remedies among its arguments keep their page forms.
func Say(format string, args ...any) Remedy {
	r := Remedy{Text: fmt.Sprintf(format, args...)}
	pageArgs := slices.Clone(args)
	for i, arg := range args {
		if part, ok := arg.(Remedy); ok {
			pageArgs[i], r.ID = part.Page(), cmp.Or(r.ID, part.ID)
		}
	}
	if r.ID != "" {
		r.OnPage = fmt.Sprintf(format, pageArgs...)
	}
	return r
}

// Join combines the parts of one remedy, except for zero values.
func Join(separator string, parts ...Remedy) (joined Remedy) {
	for _, part := range parts {
		if joined.IsZero() {
			joined = part
		} else if !part.IsZero() {
			joined = Say("%s%s%s", joined, separator, part)
		}
	}
	return joined
}

// With returns the remedy of a table entry.
func (id ID) With(args ...string) Remedy {
	return Remedy{Text: fill(table[id].terminal, args), OnPage: fill(table[id].page, args), ID: id}
}

// IsZero reports whether there is no remedy.
func (r Remedy) IsZero() bool { return r.Text == "" }

// String returns the form for a terminal.
func (r Remedy) String() string { return r.Text }

// Page returns the form for the web interface.
func (r Remedy) Page() string { return cmp.Or(r.OnPage, r.Text) }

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
