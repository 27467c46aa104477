package api

import (
	"cmp"
	"errors"
	"fmt"
	"net/http"

	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/internal/render/remedy"
)

// An ErrorBody is the body of every answer that is not a success.
type ErrorBody struct {
	Error *Error `json:"error"`
}

// An Error says why.
type Error struct {
	Code    string `json:"code"`    // the kind of error, which never changes its meaning; one of the Code constants
	Message string `json:"message"` // the text and the remedy as one line
	Node    string `json:"node,omitempty"`

	Text   string        `json:"text,omitempty"`  // what happened
	Remedy remedy.Remedy `json:"remedy,omitzero"` // what to do

	Cause string `json:"cause,omitempty"` // the text without the name of the uploaded file with which it begins

	Status int `json:"-"`

	miss       missHeaders
	isOnlyNode bool // see HeaderOnlyNode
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
var ErrWrongServer = errmsg.New(nil, remedy.Say(adviceServer), "this is not a symkeep server")

// IsUnknownRoute reports whether a node has responded that it has no route for a request. A Client turns this into ErrWrongServer.
func IsUnknownRoute(err error) bool {
	return errors.Is(err, catalog.ErrNotFound) && catalog.SaysNoSuchRoute(err.Error())
}

// ErrElsewhere says that another process runs as the node that asks, on a data directory of
// which one is a copy. It wraps catalog.ErrConflict.
var ErrElsewhere = errmsg.New(catalog.ErrConflict, remedy.Say("keep one of them, and start the other with an empty data directory"),
	"two processes run as the same node")

// ErrLost says that no member of the cluster has a copy of a blob any more. No retry helps.
var ErrLost = errmsg.New(nil, remedy.Say("push it again"), "all replicas of the file are lost")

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
	e := &Error{Code: CodeInternal, Node: node, Status: http.StatusInternalServerError}
	e.Reword(err.Error(), errmsg.RemedyOf(err))
	if about, ok := errors.AsType[*FileError](err); ok {
		e.Cause = about.Err.Error()
	}
	for _, c := range codes {
		if errors.Is(err, c.err) {
			e.Code, e.Status = c.code, c.status
			break
		}
	}
	return e
}

// Reword replaces the text and the remedy.
func (e *Error) Reword(text string, r remedy.Remedy) {
	e.Text, e.Remedy, e.Message = text, r, r.After(text)
}

// Error returns the text with the node that answered, unless the cluster has no other.
func (e *Error) Error() string {
	text := cmp.Or(e.Text, e.Message)
	if e.Node == "" || e.isOnlyNode {
		return text
	}
	return fmt.Sprintf("%s (node %s)", text, e.Node)
}

// Advice implements errmsg.Advised.
func (e *Error) Advice() remedy.Remedy { return e.Remedy }

// Unwrap returns the sentinel that the code stands for, nil for an internal error.
func (e *Error) Unwrap() error {
	for _, c := range codes {
		if c.code == e.Code {
			return c.err
		}
	}
	return nil
}
