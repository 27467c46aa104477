// Package audit writes the audit log of a node: one JSON line for each change that somebody made through
// /api/v1, and for each request that was refused. It holds no secrets: an entry names a token by id and label.
//
// A Log never blocks or fails a request. Entries that a full or slow disk cannot take are counted, and the
// next line says how many are missing.
package audit

import (
	"bytes"
	"context"
	"encoding/json"
	"log/slog"
	"path/filepath"
	"sync"
	"time"

	"symkeep/internal/catalog"
)

// An Outcome says what became of a request.
type Outcome string

// Outcomes.
const (
	Done    Outcome = "done"
	Refused Outcome = "refused" // for want of a token or right: nothing was changed
	Failed  Outcome = "failed"  // the change may have happened all the same
	Missing Outcome = "missing" // Entry.Missing entries are not in the log
)

// ActionDownload is the action of an entry about a debugger's request.
const ActionDownload = "download symbols"

// ActionLogin is the action of an entry about a login with a token, in a browser or with `symkeep login`.
const ActionLogin = "GET /api/v1/whoami"

// An Entry is one line of the log.
type Entry struct {
	Time    time.Time       `json:"time"`              // when the request arrived
	Node    string          `json:"node"`              // set by the Log
	Action  string          `json:"action,omitempty"`  // method and route, such as "POST /api/v1/packages/*/delete"
	Object  string          `json:"object,omitempty"`  // id of a package, or other parts of the path
	Details json.RawMessage `json:"details,omitempty"` // body of the request, where it cannot hold a secret
	Change  string          `json:"change,omitempty"`  // what the request changed, if it does not show this itself: see Describe
	Login   *Login          `json:"login,omitempty"`   // only for a login with OpenID Connect
	Outcome Outcome         `json:"outcome"`
	Status  int             `json:"status,omitempty"`     // the HTTP status
	Error   string          `json:"error,omitempty"`      // why it was refused or has failed
	Request string          `json:"request_id,omitempty"` // X-Request-Id, if the client or a proxy sent one
	Missing int             `json:"missing,omitempty"`    // number of entries that were dropped here

	Revocations
	catalog.Origin
}

const (
	failuresEvery = time.Minute
	failuresMost  = 60          // failures, and also logins, in failuresEvery: a flood must not push the changes out of the log
	endPatience   = time.Second // of Run, for a write that hangs
)

// A Log is an audit log. Its zero value and nil write nothing.
type Log struct {
	node   string
	log    *slog.Logger
	output *output
	lines  *Lines

	mu       sync.Mutex
	since    time.Time // begin of the minute that the counts are of
	failures int       // refused and failed requests
	logins   int       // counted separately, so that failures cannot hide them
}

// Open returns a log that appends to the file at path, or writes to standard output if path is "-". The error
// says that the path cannot be written at all; a full disk is no error.
func Open(path, node string, log *slog.Logger) (*Log, error) {
	o := &output{path: path, limit: maxBytes}
	if path != "-" {
		o.path = filepath.Clean(path)
	}
	if err := o.check(); err != nil {
		return nil, err
	}
	l := &Log{node: node, log: log, output: o}
	l.lines = NewLines(o.write, l.missing)
	l.lines.changed = l.warn
	return l, nil
}

// Write adds an entry. It does not block.
func (l *Log) Write(e Entry) {
	if l == nil || l.lines == nil {
		return
	}
	e.Node = l.node
	if !l.allow(e) {
		l.lines.Drop()
		return
	}
	l.lines.Add(line(e))
}

// allow counts a failure or a login, which need no right to change anything, and reports whether it is within the limit.
func (l *Log) allow(e Entry) bool {
	count := &l.failures
	if e.Outcome == Done {
		if e.Action != ActionLogin {
			return true
		}
		count = &l.logins
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if e.Time.Sub(l.since) >= failuresEvery {
		l.since, l.failures, l.logins = e.Time, 0, 0
	}
	*count++
	return *count <= failuresMost
}

// Run waits until ctx ends, and then until all entries are written. A write that hangs is given up after a second: its
// goroutine ends with the write.
func (l *Log) Run(ctx context.Context) error {
	if l == nil || l.lines == nil {
		return nil
	}
	<-ctx.Done()
	if l.lines.Close(endPatience) {
		l.output.close()
	} else {
		l.log.Warn("cannot flush the last entries to the audit log", "file", l.output.path)
	}
	return nil
}

// missing is the line for n entries that are not in the log.
func (l *Log) missing(n int) []byte {
	return line(Entry{Time: time.Now().UTC(), Node: l.node, Outcome: Missing, Missing: n})
}

// warn tells the log of the node that the audit log cannot be written, or is written again.
func (l *Log) warn(err error) {
	if err != nil {
		l.log.Warn("cannot write to the audit log, entries are being lost", "file", l.output.path, "err", err)
	} else {
		l.log.Info("the audit log is writable again", "file", l.output.path)
	}
}

// line is the JSON of an entry and a line end.
func line(e Entry) []byte {
	var b bytes.Buffer
	enc := json.NewEncoder(&b)
	enc.SetEscapeHTML(false)
	if err := enc.Encode(e); err != nil { // details that are no JSON
		e.Details = nil
		b.Reset()
		enc.Encode(e)
	}
	return b.Bytes()
}
