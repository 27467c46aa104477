package ops

import (
	"context"
	"errors"
	"fmt"

	"symkeep/agent"
	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/internal/render"
	"symkeep/internal/store/bucket"
)

// Exit statuses of the program. Scripts depend on them.
const (
	ExitOK          = 0
	ExitFailure     = 1 // any error that is none of the others; an interrupt too
	ExitUsage       = 2 // wrong flag or argument
	ExitVerdict     = 3 // the package failed validation
	ExitUnavailable = 4 // worth a retry; a stuck package too
	ExitRefused     = 5 // authentication or permission
	ExitDrift       = 6 // the cluster differs from a settings file
)

// An ExitError carries the exit status of an error that no sentinel stands for. A
// nil Err means that everything was said already.
type ExitError struct {
	Code int
	Err  error
}

// Error returns the text of Err.
func (e *ExitError) Error() string {
	if e.Err == nil {
		return fmt.Sprintf("exit status %d", e.Code)
	}
	return e.Err.Error()
}

// Unwrap returns Err.
func (e *ExitError) Unwrap() error { return e.Err }

// ErrUsage is the kind of the errors with the status ExitUsage. Without a remedy, they point to the command's help.
var ErrUsage error = &ExitError{ExitUsage, errors.New("wrong arguments")}

// Usage makes an error with the status ExitUsage, even if its cause has another one. It keeps the remedy of the cause.
func Usage(format string, args ...any) error {
	return &ExitError{ExitUsage, errmsg.Errorf(nil, format, args...)}
}

// PrintError writes an error after which a command continues, and on another line its remedy. head is a label such as "warning: ".
func (e Env) PrintError(head string, err error) {
	render.Wrap(e.Stderr, head, err.Error())
	if r := errmsg.RemedyOf(err); !r.IsZero() {
		render.Wrap(e.Stderr, "hint: ", r.Text)
	}
}

// ExitCode returns the status that an error of a command stands for.
func ExitCode(err error) int {
	var e *ExitError
	switch {
	case err == nil:
		return ExitOK
	case errors.As(err, &e):
		return e.Code
	case errors.Is(err, agent.ErrUsage):
		return ExitUsage
	case errors.Is(err, api.ErrRefused), errors.Is(err, bucket.ErrRefused):
		return ExitRefused
	case errors.Is(err, context.Canceled):
		return ExitFailure
	case errors.Is(err, catalog.ErrUnavailable), errors.Is(err, catalog.ErrFull), errors.Is(err, api.ErrNotLeader), errors.Is(err, bucket.ErrUnavailable):
		return ExitUnavailable
	}
	return ExitFailure
}
