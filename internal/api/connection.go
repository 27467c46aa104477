package api

import (
	"cmp"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/url"
	"strings"

	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/internal/render/remedy"
	"symkeep/internal/sys/lazyre"
)

// This file explains why a request got no response, and chooses the most likely remedy. All commands get their advice from here.

const (
	adviceServer   = "check the --server address"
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
func Unreachable(cause error) error { return &unreachable{cause, remedy.Say(adviceAddress)} }

// sendError explains why a request got no response.
func (c *caller) sendError(req *http.Request, err error) error {
	if ctxErr := req.Context().Err(); ctxErr != nil {
		return ctxErr
	}
	explained := c.explainSend(err)
	through, bypass := c.through(req)
	return errmsg.New(nil, either(errmsg.RemedyOf(explained), bypass), "%s: %w", c.base+through, explained)
}

func (c *caller) explainSend(err error) error {
	if errors.Is(err, ErrRefused) {
		return errors.Unwrap(err)
	}
	if !c.typed {
		return &unreachable{cause: err}
	}
	switch refused := c.refusedTLS(err); {
	case refused != nil:
		return refused
	case speaksOther(err):
		return ErrWrongServer
	case isOtherPort(err) && !c.reachedNode.Load():
		return &unreachable{ErrWrongPort, remedy.Say(advicePort)}
	case isHungUp(err) && c.reachedNode.Load():
		return fmt.Errorf("the connection closed without a response: %w", &unreachable{err, remedy.Say(adviceRunning)})
	case isHungUp(err):
		return fmt.Errorf("no response: %w", &unreachable{err, c.remedy(err)})
	}
	return &unreachable{err, c.remedy(err)}
}

// remedy returns the advice for a connection that failed.
func (c *caller) remedy(err error) remedy.Remedy {
	var op *net.OpError
	errors.As(err, &op)
	switch {
	case op != nil && op.Op == "proxyconnect":
		return remedy.Remedy{} // through gives the advice
	case c.reachedNode.Load():
		return remedy.Say(adviceRunning)
	case errors.As(err, new(*net.DNSError)):
		return remedy.Say(adviceHostName)
	case op != nil && op.Op == "dial" && op.Timeout():
		return remedy.Say(adviceFirewall)
	case isHungUp(err):
		return remedy.Say("check the --server address, which needs the node's HTTP port (8480 by default)")
	}
	return remedy.Say(adviceAddress)
}

// unreachable marks a failure below HTTP: it is both its cause and catalog.ErrUnavailable.
type unreachable struct {
	cause  error
	advice remedy.Remedy
}

// from is the client's end of a connection, with another port each time: who waits for a
// server is not to be told that again and again.
var from = lazyre.New(`\S+->`)

func (u *unreachable) Error() string {
	cause := u.cause
	if request := (*url.Error)(nil); errors.As(cause, &request) {
		cause = request.Err // without the URL, which is said before
	}
	return from().ReplaceAllString(cause.Error(), "")
}

func (u *unreachable) Advice() remedy.Remedy { return u.advice }

func (u *unreachable) Unwrap() []error { return []error{u.cause, catalog.ErrUnavailable} }

// JoinErrors combines the errors of several servers in one line, with one remedy. It returns nil if there are none.
func JoinErrors(errs []error) error {
	if len(errs) == 0 {
		return nil
	}
	return serverErrors(errs)
}

type serverErrors []error

func (errs serverErrors) Error() string {
	var texts []string
	for _, err := range errs {
		texts = append(texts, err.Error())
	}
	return strings.Join(texts, "; ")
}

func (errs serverErrors) Unwrap() []error { return errs }

// Advice prefers the remedy for a server that needs action to that for one that may come back.
func (errs serverErrors) Advice() (first remedy.Remedy) {
	for _, err := range errs {
		r := errmsg.RemedyOf(err)
		if !r.IsZero() && !errors.Is(err, catalog.ErrUnavailable) {
			return r
		}
		first = cmp.Or(first, r)
	}
	return first
}
