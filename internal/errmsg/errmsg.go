// Package errmsg builds the errors that users read. Such an error has three parts:
//
//   - a kind, such as catalog.ErrInvalid, which errors.Is matches and which decides the HTTP status and the exit status
//   - a text that says what happened, and is all that Error returns
//   - at most one remedy, which says what to do
//
// The code that knows the situation best chooses the remedy, so an outer error's remedy replaces its cause's.
package errmsg

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"symkeep/internal/render/remedy"
)

// An Advised is an error that may have a remedy.
type Advised interface {
	error
	// Advice returns the remedy, or the zero value.
	Advice() remedy.Remedy
}

type message struct {
	kind   error // may be nil
	text   error // also wraps the causes that were formatted with %w
	remedy remedy.Remedy
}

func (m *message) Error() string { return m.text.Error() }

func (m *message) Advice() remedy.Remedy { return m.remedy }

func (m *message) Unwrap() []error {
	if m.kind == nil {
		return []error{m.text}
	}
	return []error{m.text, m.kind}
}

// Errorf is like fmt.Errorf for an error of a kind. It keeps the remedy of an error among its arguments, even if that is formatted
// with %v. Otherwise it has the kind's remedy.
func Errorf(kind error, format string, args ...any) error {
	var inherited remedy.Remedy
	for _, arg := range args {
		if cause, ok := arg.(error); ok && inherited.IsZero() {
			inherited = RemedyOf(cause)
		}
	}
	if inherited.IsZero() {
		inherited = RemedyOf(kind)
	}
	return New(kind, inherited, format, args...)
}

// New is like Errorf, but the error has the given remedy, even if that is the zero value. kind may be nil.
func New(kind error, r remedy.Remedy, format string, args ...any) error {
	return &message{kind, fmt.Errorf(format, args...), r}
}

// Advise returns err with another remedy, or nil if err is nil.
func Advise(err error, r remedy.Remedy) error {
	if err == nil {
		return nil
	}
	return &message{text: err, remedy: r}
}

// Join is like errors.Join for a list of problems. If there are several, each keeps its remedy on its own line of the text.
func Join(errs ...error) error {
	errs = slices.DeleteFunc(slices.Clone(errs), func(err error) bool { return err == nil })
	if len(errs) < 2 {
		return errors.Join(errs...)
	}
	var lines []string
	for _, err := range errs {
		lines = append(lines, Line(err))
	}
	return New(errors.Join(errs...), remedy.Remedy{}, "%s", strings.Join(lines, "\n"))
}

// RemedyOf returns the remedy of an error, or the zero value.
func RemedyOf(err error) remedy.Remedy {
	if advised, ok := errors.AsType[Advised](err); ok {
		return advised.Advice()
	}
	return remedy.Remedy{}
}

// Line returns the text of an error followed by the terminal form of its remedy, for a field or a log that has room for only one text.
func Line(err error) string { return RemedyOf(err).After(err.Error()) }
