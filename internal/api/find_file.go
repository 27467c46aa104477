package api

import (
	"context"
	"encoding/json"
	"io"
	"net/url"

	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
)

// MaxFindFile bounds the file in one request, in bytes.
const MaxFindFile = int64(64) << 30

// A KeyRole describes the file that a key of a module leads to.
type KeyRole string

// Roles of keys.
const (
	KeyImage KeyRole = "image" // the executable, which debuggers need to unwind stacks
	KeyDebug KeyRole = "debug" // PDB, debug information, dSYM
	KeySym   KeyRole = "sym"   // Breakpad file
)

// FileReport answers POST /api/v1/find/file?name=NAME, whose body is a file. It says which keys are served
// that a debugger would request for the file. `symkeep find FILE` creates the same report.
type FileReport struct {
	Keys []KeyAnswer `json:"keys,omitempty"` // of a symbol file, program or log
	// Modules has the modules of a dump or a crash report. It is nil for other files.
	Modules []ModuleReport `json:"modules,omitzero"`
	Summary FindSummary    `json:"summary"`
}

// Behind returns the reason why the answers may be out of date. It is empty if they are not.
func (r FileReport) Behind() string {
	for _, k := range r.Keys {
		if k.Behind != "" {
			return k.Behind
		}
	}
	for _, m := range r.Modules {
		for _, k := range m.Keys {
			if k.Behind != "" {
				return k.Behind
			}
		}
	}
	return ""
}

// A KeyAnswer is the answer for one key. `symkeep find --json` prints one per line. A module without keys has
// a KeyAnswer with a problem instead of an answer.
type KeyAnswer struct {
	File    string  `json:"file,omitempty"` // if the command reads several files
	Module  string  `json:"module,omitempty"`
	Arch    string  `json:"arch,omitempty"`
	System  bool    `json:"system,omitempty"` // the module is part of the system
	Role    KeyRole `json:"role,omitempty"`
	Problem string  `json:"problem,omitempty"` // why the module has no keys
	*FindResponse
}

// A ModuleReport has the answers for a module that a process had loaded.
type ModuleReport struct {
	Module   string       `json:"module"`
	Arch     string       `json:"arch,omitempty"`
	System   bool         `json:"system,omitempty"`  // part of macOS or iOS, so only Apple has the symbols
	Vendor   bool         `json:"vendor,omitempty"`  // it needs no debug information: a system library, a runtime or an accepted gap
	Problem  string       `json:"problem,omitempty"` // why it has no keys
	Complete bool         `json:"complete"`          // debuggers get all files that they need for the module
	Keys     []RoleAnswer `json:"keys,omitempty"`    // if there are several keys with one role, one of them is enough

	// Only the modules of stack traces have these fields.
	Parts       Advisory `json:"problem_parts,omitzero"` // of Problem, if it ends with a remedy or with the fact that the gap is accepted
	UnknownName bool     `json:"unknown_name,omitempty"` // the crash has no ID for the module, and no good package has a file with its name
	Waived      bool     `json:"waived,omitempty"`       // the module has no build ID, and a product has accepted that
}

// A RoleAnswer is the answer for one key of a module.
type RoleAnswer struct {
	Role KeyRole `json:"role"`
	FindResponse
}

// A FindSummary counts the answers of a report.
type FindSummary struct {
	Keys     int            `json:"keys"`               // number of keys
	Served   int            `json:"served"`             // keys that are served
	Answers  map[Answer]int `json:"answers"`            // number of keys by answer
	Modules  int            `json:"modules,omitempty"`  // number of modules
	Complete int            `json:"complete,omitempty"` // modules that have all they need

	// Modules of the system do not count above: only its vendor has their symbols.
	System         int `json:"system,omitempty"`
	SystemComplete int `json:"system_complete,omitempty"` // system modules that have all they need
}

// IsComplete reports whether no file is missing.
func (s FindSummary) IsComplete() bool {
	if s.Modules > 0 {
		return s.Complete == s.Modules
	}
	return s.Served == s.Keys
}

// IsServed reports whether nodes serve the file, from a package or an upstream.
func (a *FindResponse) IsServed() bool {
	return a.Answer == AnswerServed || a.Answer == AnswerUpstream
}

// Best returns the best answer for the keys with a role, or nil if the module has no such key.
func (m *ModuleReport) Best(r KeyRole) *FindResponse {
	var best *FindResponse
	for i := range m.Keys {
		if k := &m.Keys[i]; k.Role == r && (best == nil || k.weight() > best.weight()) {
			best = &k.FindResponse
		}
	}
	return best
}

// weight is higher for a better answer: the file is served, is in the catalog, or is similar to another file.
func (a *FindResponse) weight() int {
	switch {
	case a.IsServed():
		return 3
	case a.Answer != AnswerNeverSeen:
		return 2
	case len(a.Near) > 0:
		return 1
	}
	return 0
}

// FindFile sends a file, and returns which of its keys are served. size may be -1 if it is unknown.
func (c *Client) FindFile(ctx context.Context, name string, size int64, body io.Reader) (out FileReport, err error) {
	req, err := c.request(ctx, "POST", "/api/v1/find/file?name="+url.QueryEscape(name), io.NopCloser(body))
	if err != nil {
		return out, err
	}
	req.ContentLength = size
	resp, err := c.do(req)
	if err != nil {
		return out, err
	}
	defer resp.Body.Close()
	if err := json.NewDecoder(io.LimitReader(resp.Body, maxAnswer)).Decode(&out); err != nil {
		return out, errmsg.Errorf(catalog.ErrUnavailable, "%s: the report is truncated: %v", c.base, err)
	}
	return out, nil
}
