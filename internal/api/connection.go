package api

import (
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"symkeep/internal/catalog"
	"symkeep/internal/sys/lazyre"
)

// This file explains why a request got no response, and chooses the most likely remedy. All commands get their advice from here.

const (
	adviceAddress  = "check the --server address and make sure that the node is running"
	adviceRunning  = "make sure that the node is running"
	adviceHostName = "check the host name in the --server address"
	adviceFirewall = "check the --server address and make sure that no firewall blocks the port"
	advicePort     = "use the node's HTTP port (8480 by default)"
)

// ErrWrongPort says that a port uses another protocol, as a node's peer and gossip ports do. Unlike ErrWrongServer, it comes with
// catalog.ErrUnavailable, because scripts depend on that exit status.
var ErrWrongPort = errors.New("this is not an HTTP port")

// Unreachable adds advice to the error of a server that did not respond in time. The result wraps catalog.ErrUnavailable.
func Unreachable(cause error) error { return &unreachable{cause, adviceAddress} }

// sendError explains why a request got no response.
func (c *caller) sendError(req *http.Request, err error) error {
	if ctxErr := req.Context().Err(); ctxErr != nil {
		return ctxErr
	}
	server := c.base + c.through(req)
	if errors.Is(err, ErrRefused) {
		return fmt.Errorf("%s: %w", server, errors.Unwrap(err))
	}
	if !c.typed {
		return fmt.Errorf("%s: %w", server, &unreachable{cause: err})
	}
	switch text := refusedTLS(err); {
	case text != "":
		return misaddressed(server + ": " + text)
	case errors.Is(err, http.ErrSchemeMismatch):
		return misaddressed(server + ": this port does not use HTTPS; use http://")
	case speaksOther(err):
		return c.wrongServer()
	case isOtherPort(err) && !c.reachedNode.Load():
		return fmt.Errorf("%s: %w", server, &unreachable{ErrWrongPort, advicePort})
	case isHungUp(err) && c.reachedNode.Load():
		return fmt.Errorf("%s: the connection closed without a response: %w", server, &unreachable{err, adviceRunning})
	case isHungUp(err):
		return fmt.Errorf("%s: no response: %w", server, &unreachable{err, c.remedy(err)})
	}
	return fmt.Errorf("%s: %w", server, &unreachable{err, c.remedy(err)})
}

// remedy returns the advice for a connection that failed.
func (c *caller) remedy(err error) string {
	var op *net.OpError
	errors.As(err, &op)
	switch {
	case op != nil && op.Op == "proxyconnect":
		return "" // through gives the advice
	case c.reachedNode.Load():
		return adviceRunning
	case errors.As(err, new(*net.DNSError)):
		return adviceHostName
	case op != nil && op.Op == "dial" && op.Timeout():
		return adviceFirewall
	case isHungUp(err):
		return "check the --server address, which needs the node's HTTP port (8480 by default)"
	}
	return adviceAddress
}

// unreachable marks a failure below HTTP: it is both its cause and catalog.ErrUnavailable.
type unreachable struct {
	cause  error
	advice string // may be empty
}

// from is the client's end of a connection, with another port each time: who waits for a
// server is not to be told that again and again.
var from = lazyre.New(`\S+->`)

func (u *unreachable) Error() string {
	cause := u.cause
	if request := (*url.Error)(nil); errors.As(cause, &request) {
		cause = request.Err // without the URL, which is said before
	}
	text := from().ReplaceAllString(cause.Error(), "")
	if u.advice == "" {
		return text
	}
	return text + "; " + u.advice
}

func (u *unreachable) Unwrap() []error { return []error{u.cause, catalog.ErrUnavailable} }

// JoinErrors combines the errors of several servers in one line, and gives advice that they share only once. It returns nil if there
// are none.
func JoinErrors(errs []error) error {
	if len(errs) == 0 {
		return nil
	}
	return serverErrors(errs)
}

type serverErrors []error

func (errs serverErrors) Error() string {
	var texts []string
	for i, err := range errs {
		text, advice := err.Error(), adviceOf(err)
		isRepeated := slices.ContainsFunc(errs[i+1:], func(later error) bool { return adviceOf(later) == advice })
		if advice != "" && isRepeated {
			text = strings.TrimSuffix(text, "; "+advice)
		}
		texts = append(texts, text)
	}
	return strings.Join(texts, "; ")
}

func (errs serverErrors) Unwrap() []error { return errs }

func adviceOf(err error) string {
	if u, ok := errors.AsType[*unreachable](err); ok {
		return u.advice
	}
	return ""
}
