package raftfsm

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"

	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/internal/render/remedy"
)

// A Result is what Apply answers to a command: the same on every node, and plain
// JSON, because it travels from the leader to the node that asked.
type Result struct {
	Index uint64          `json:"index"`
	Code  string          `json:"code,omitempty"`  // why it was refused; empty for success
	Error string          `json:"error,omitempty"` // for people
	Value json.RawMessage `json:"value,omitempty"` // what the command's doc names

	// Error consists of these. The previous release sends neither.
	Text   string        `json:"text,omitempty"`
	Remedy remedy.Remedy `json:"remedy,omitzero"`
}

func (r Result) refused(code string, err error) Result {
	r.Code, r.Error, r.Text, r.Remedy = code, errmsg.Line(err), err.Error(), errmsg.RemedyOf(err)
	return r
}

// codes gives each refusal its stable name. A slice, so that the order is fixed. The codes of internal/api are spelled differently,
// and cannot replace these, because these are part of the rolling hash that nodes of the first release compare.
var codes = []struct {
	code string
	err  error
}{
	{"not-found", catalog.ErrNotFound},
	{"invalid", catalog.ErrInvalid},
	{"conflict", catalog.ErrConflict},
	{"unavailable", catalog.ErrUnavailable},
	{"stale-token", catalog.ErrStaleToken},
	{"full", catalog.ErrFull},
	{codeOutdated, catalog.ErrOutdated}, // never chosen by newResult, because "conflict" matches first
}

const codeOutdated = "outdated"

// Outdated returns the result of a command that the leader has kept out of the log, because it is based on outdated settings.
func Outdated(why error) Result { return Result{}.refused(codeOutdated, why) }

// AsError returns nil for success, else an error with the result's text for which
// errors.Is finds the catalog error of its code.
func (r Result) AsError() error {
	if r.Code == "" {
		return nil
	}
	var kind error // stays nil for the code of a newer build
	for _, c := range codes {
		if c.code == r.Code {
			kind = c.err
		}
	}
	return errmsg.New(kind, r.Remedy, "%s", cmp.Or(r.Text, catalog.OldErrorText(r.Error)))
}

// Into unmarshals the value of a result, refused or not, into v.
func (r Result) Into(v any) error {
	if len(r.Value) == 0 {
		return errmsg.Errorf(catalog.ErrInvalid, "the result at log index %d has no value, expected %T", r.Index, v)
	}
	return json.Unmarshal(r.Value, v)
}

// newResult turns the outcome of an apply into a Result. An error that is not a
// refusal is a broken invariant or a failed disk, and stops the node.
func newResult(index uint64, value any, err error) Result {
	r := Result{Index: index}
	if value != nil {
		b, merr := json.Marshal(value)
		if merr != nil {
			panic(fmt.Sprintf("raftfsm: log index %d: result %T: %v", index, value, merr))
		}
		r.Value = b
	}
	if err == nil {
		return r
	}
	for _, c := range codes {
		if errors.Is(err, c.err) {
			return r.refused(c.code, err)
		}
	}
	panic(fmt.Sprintf("raftfsm: log index %d: %v", index, err))
}
