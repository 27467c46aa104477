package child

import (
	"encoding/json"
	"io"

	"symkeep/internal/catalog"
	"symkeep/internal/crash/dumps"
	"symkeep/internal/errmsg"
	"symkeep/internal/render/remedy"
	"symkeep/internal/validate"
)

// The node and its child process exchange lines of JSON. The formats may only gain fields: after an upgrade of the program,
// a node that still runs the former version starts a child of the new one.

// A requestLine is one line that the child reads. The first line selects the job. The node closes the pipe when it no longer
// wants the answer.
type requestLine struct {
	// A request to validate a package has one line for each File, and a last line with End and the Policy.
	End            bool           `json:"end,omitempty"`
	Policy         catalog.Policy `json:"policy,omitzero"`
	SkippedSources string         `json:"skipped_sources,omitempty"`
	SomeLines      bool           `json:"some_lines,omitempty"`
	File

	Keys *keysRequest `json:"read,omitempty"` // in the only line of a request to read the keys of a file

	Crash *crashRequest `json:"crash,omitempty"` // in each line of a request to read the stacks of crashes; the last has End

	Fetched *Fetched `json:"fetched,omitempty"` // in the only line of a request to pack the answer of an upstream

	Index *Index `json:"index,omitempty"` // in the only line of a request to build an index, with End, or in each line of an Indexer

	Fingerprint *nodeFileRequest `json:"fingerprint,omitempty"` // in the first line of an Examiner's job to hash the code of a file
	Embedded    *nodeFileRequest `json:"embedded,omitempty"`    // in the first line of its job to search a file for source code

	// Block is the response to answerLine.Block. It replaces the line, because decoding it from JSON would be most of the job.
	Block []byte `json:"-"`
}

// write sends a line to a child.
func (l requestLine) write(w io.Writer) error {
	if l.Block != nil {
		_, err := w.Write(l.Block)
		return err
	}
	return json.NewEncoder(w).Encode(&l)
}

// An answerLine is one line that the child writes. Each line has one of the fields. A node ignores lines with unknown
// fields.
type answerLine struct {
	Checked  int                 `json:"checked,omitempty"` // files checked so far
	File     *catalog.FileReport `json:"file,omitempty"`
	Result   *Result             `json:"keep,omitempty"`
	Content  *dumps.Content      `json:"content,omitempty"`  // of one file of a crashSession
	Index    *indexAnswer        `json:"index,omitempty"`    // of one job of an Indexer
	Examined *examination        `json:"examined,omitempty"` // of one job of an Examiner
	Block    *int64              `json:"block,omitempty"`    // the number of a block that the child needs
	Done     *lastAnswer         `json:"done,omitempty"`     // the last line
}

// errNoResult means that a lastAnswer lacks the result of its job, which a child of another version may not know.
var errNoResult = errmsg.New(nil, remedy.Say("if the symkeep binary on this node was replaced, restart the node"), "the child process sent no result")

// A lastAnswer ends the answer of every job.
type lastAnswer struct {
	Error string `json:"error,omitempty"` // why the job failed

	Findings  []catalog.Finding    `json:"findings,omitempty"` // on the package as a whole
	Needs     []validate.Need      `json:"needs,omitempty"`
	OtherCode []validate.OtherCode `json:"other_code,omitempty"`

	Subject *dumps.Subject `json:"subject,omitempty"` // keys in the file of a keysRequest
	NoKeys  string         `json:"useless,omitempty"` // why that file has no keys
	Remedy  remedy.Remedy  `json:"remedy,omitzero"`   // for NoKeys

	Content *dumps.Content `json:"content,omitempty"` // of the file of a crashRequest

	Fetched *fetchedAnswer `json:"fetched,omitempty"`
	Index   *indexAnswer   `json:"index,omitempty"`
}
