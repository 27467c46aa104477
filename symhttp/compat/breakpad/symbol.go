package breakpad

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"io"
	"path"
	"strings"

	"symkeep/internal/api/upload"
	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/internal/symfile/breakpad"
	"symkeep/internal/symid"
	"symkeep/internal/sys/lazyre"
)

// A symbol is what a client says about its file. Any field may be empty.
type symbol struct {
	name, id string
	kind     string // in upper case, such as ELF; empty for a .sym file

	moduleID string // in the MODULE record, after addTo
}

// completionField matches a field of the last request of v2. Only the client for macOS sends JSON: the others do not quote names,
// and do not escape values.
var completionField = lazyre.New(`\b(debug_file|debug_id|symbol_upload_type)"?\s*:\s*("[^"]*")`)

// parseCompletion parses the last request of v2. The error wraps catalog.ErrInvalid.
func parseCompletion(body []byte) (symbol, error) {
	fields, escaped := map[string]string{}, json.Valid(body)
	for _, m := range completionField().FindAllSubmatch(body, -1) {
		var value string
		if !escaped || json.Unmarshal(m[2], &value) != nil {
			value = strings.Trim(string(m[2]), `"`)
		}
		fields[string(m[1])] = strings.TrimSpace(value)
	}
	s := symbol{name: fields["debug_file"], id: fields["debug_id"], kind: strings.ToUpper(fields["symbol_upload_type"])}
	if s.name == "" {
		return symbol{}, errmsg.Errorf(catalog.ErrInvalid, "debug_file is missing from the request body")
	}
	if s.kind == "BREAKPAD" {
		s.kind = ""
	}
	return s, nil
}

// addTo adds the file to a draft. A .sym file gets its name from its MODULE record.
func (s *symbol) addTo(ctx context.Context, d upload.Draft, file io.Reader) error {
	if s.kind != "" {
		return d.Add(ctx, s.fileName(), file)
	}
	r := bufio.NewReader(file)
	head, _ := r.Peek(r.Size())                                                           // parts of forms, files and answers of peers repeat their error in the next Read
	if h, err := breakpad.ReadHead(bytes.NewReader(head), int64(len(head))); err == nil { // otherwise the verdict says what is wrong
		s.name, s.moduleID = strings.TrimSpace(h.Module.Name), h.Module.ID
	}
	return d.Add(ctx, s.fileName(), r)
}

// checkID returns an error if the MODULE record has another id than the request. Debuggers would not find the file under the id
// that the client expects.
func (s *symbol) checkID() error {
	compact := func(id string) string { return strings.ToUpper(strings.ReplaceAll(id, "-", "")) }
	if s.id == "" || s.moduleID == "" || compact(s.id) == compact(s.moduleID) {
		return nil
	}
	return errmsg.Errorf(catalog.ErrInvalid, "the ID in the request (%.80q) does not match the file's MODULE record (%.80q)", s.id, s.moduleID)
}

// fileName returns the name of the file in the package. Clients send the name of the module, but debuggers request a PDB under its
// own name.
func (s *symbol) fileName() string {
	name := cmp.Or(symid.BaseName(s.name), "unnamed")
	extension := strings.ToLower(path.Ext(name))
	wanted := map[string]string{"PDB": ".pdb", "DWP": ".dwp", "DEBUG_ONLY": ".debug"}[s.kind]
	switch {
	case s.kind == "":
		return symid.SymStem(name) + ".sym"
	case extension == wanted:
		return name
	case s.kind == "PDB":
		name, _ = symid.CutImageExtension(name)
	}
	return name + wanted
}
