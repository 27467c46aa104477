package validation

import (
	"symkeep/internal/catalog"
	"symkeep/internal/subject"
	"symkeep/internal/validate"
)

// The node and its child process exchange lines of JSON. The formats may only gain fields: after an upgrade of the program,
// a node that still runs the former version starts a child of the new one.

// A requestLine is one line that the child reads: a file of the package, and the path of its packed bytes. The last line has
// End and the policy. The node closes the pipe when it no longer wants the answer.
type requestLine struct {
	End    bool           `json:"end,omitempty"`
	Policy catalog.Policy `json:"policy,omitzero"`
	No     int            `json:"no"`
	Path   string         `json:"path"`
	Source string         `json:"source,omitempty"` // as in catalog.File
	Size   int64          `json:"size"`
	SHA256 catalog.Digest `json:"sha256"`
	Packed string         `json:"packed"`
	Stored bool           `json:"stored,omitempty"` // as in validate.File
	Known  []byte         `json:"known,omitempty"`  // stored result of an earlier validation
	Read   *readRequest   `json:"read,omitempty"`   // in the only line of a request to read the keys of a file
}

// A readRequest names an uploaded file whose keys the child should read.
type readRequest struct {
	Path string `json:"path"`
	Size int64  `json:"size"`
	Name string `json:"name"` // name of the file on the user's machine
}

// An answerLine is one line that the child writes. Each line has one of the fields. A node ignores lines with unknown
// fields.
type answerLine struct {
	Checked int                 `json:"checked,omitempty"` // files checked so far
	File    *catalog.FileReport `json:"file,omitempty"`
	Keep    *storedResult       `json:"keep,omitempty"`
	Done    *lastAnswer         `json:"done,omitempty"` // the last line
}

// A storedResult is what the child has found out about one file. The node stores it, and sends it as Known when the file is
// validated again.
type storedResult struct {
	No    int    `json:"no"`
	Entry []byte `json:"entry"`
}

type lastAnswer struct {
	Findings []catalog.Finding `json:"findings,omitempty"`
	Needs    []validate.Need   `json:"needs,omitempty"`
	Error    string            `json:"error,omitempty"` // why the package could not be checked

	Subject *subject.Subject `json:"subject,omitempty"` // keys in the file of a readRequest
	Useless string           `json:"useless,omitempty"` // why that file has no keys
}
