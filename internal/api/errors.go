package api

import (
	"errors"
	"fmt"
	"net/http"
	"strings"

	"symkeep/internal/catalog"
)

// An ErrorBody is the body of every answer that is not a success.
type ErrorBody struct {
	Error *Error `json:"error"`
}

// An Error says why.
type Error struct {
	Code    string `json:"code"`    // the kind of error, which never changes its meaning; one of the Code constants
	Message string `json:"message"` // what was found, what was expected, what to do
	Node    string `json:"node,omitempty"`

	Status int `json:"-"`

	miss missHeaders
}

// Error codes, one per sentinel.
const (
	CodeInvalid     = "invalid"
	CodeNotFound    = "not_found"
	CodeConflict    = "conflict"
	CodeElsewhere   = "elsewhere"
	CodeUnavailable = "unavailable"
	CodeStaleToken  = "stale_token"
	CodeFull        = "full"
	CodeLost        = "lost"
	CodeNotLeader   = "not_leader"
	CodeRefused     = "refused"
	CodeWrongServer = "wrong_server"
	CodeInternal    = "internal"
)

// ErrRefused says that the server wants to be convinced who asks.
var ErrRefused = errors.New("refused: authentication or permission")

// ErrWrongServer says that what answers at the URL of a Client is no symkeep server, or not
// in this way: there is no use in asking again.
var ErrWrongServer = errors.New("check the --server address")

// IsUnknownRoute reports whether a node has responded that it has no route for a request. A Client turns this into ErrWrongServer.
func IsUnknownRoute(err error) bool {
	return errors.Is(err, catalog.ErrNotFound) && strings.Contains(err.Error(), "no such route")
}

// ErrElsewhere says that another process runs as the node that asks, on a data directory of
// which one is a copy. It wraps catalog.ErrConflict.
var ErrElsewhere = fmt.Errorf("keep one of them, and start the other with an empty data directory: %w", catalog.ErrConflict)

// ErrLost says that no member of the cluster has a copy of a blob any more. No retry helps.
var ErrLost = errors.New("all replicas of the file are lost; push it again")

// ErrNotLeader says that the asked node does not lead; the sender picks another.
var ErrNotLeader = errors.New("not the leader")

var codes = []struct {
	code   string
	status int
	err    error
}{
	{CodeInvalid, http.StatusBadRequest, catalog.ErrInvalid},
	{CodeNotFound, http.StatusNotFound, catalog.ErrNotFound},
	{CodeElsewhere, http.StatusConflict, ErrElsewhere},
	{CodeConflict, http.StatusConflict, catalog.ErrConflict},
	{CodeStaleToken, http.StatusConflict, catalog.ErrStaleToken},
	{CodeFull, http.StatusInsufficientStorage, catalog.ErrFull},
	{CodeLost, http.StatusGone, ErrLost},
	{CodeNotLeader, http.StatusMisdirectedRequest, ErrNotLeader},
	{CodeRefused, http.StatusForbidden, ErrRefused},
	{CodeWrongServer, http.StatusBadRequest, ErrWrongServer},
	{CodeUnavailable, http.StatusServiceUnavailable, catalog.ErrUnavailable},
}

// NewError describes err for the wire; a nil err gives nil. Errors that wrap no
// known sentinel are internal, status 500.
func NewError(err error, node string) *Error {
	if err == nil {
		return nil
	}
	e := &Error{Code: CodeInternal, Message: catalog.Text(err), Node: node, Status: http.StatusInternalServerError}
	for _, c := range codes {
		if errors.Is(err, c.err) {
			e.Code, e.Status = c.code, c.status
			break
		}
	}
	return e
}

// Error returns the message with the node that answered.
func (e *Error) Error() string {
	if e.Node == "" {
		return e.Message
	}
	return fmt.Sprintf("%s (node %s)", e.Message, e.Node)
}

// Unwrap returns the sentinel that the code stands for, nil for an internal error.
func (e *Error) Unwrap() error {
	for _, c := range codes {
		if c.code == e.Code {
			return c.err
		}
	}
	return nil
}
