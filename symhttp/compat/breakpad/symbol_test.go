package breakpad

import (
	"errors"
	"regexp"
	"strings"
	"testing"

	"github.com/valyala/fasthttp"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
)

// completions has bodies in the forms of the clients for Linux, Windows and macOS, and the names of their files.
var completions = map[string]string{
	`{ symbol_id: {debug_file: "libc.so.6", debug_id: "AB0" }, symbol_upload_type: "BREAKPAD" }`:                                  "libc.so.6.sym",
	`{ symbol_id: { debug_file: "c:\new\App.PDB", debug_id: "AB0" }, metadata: {product_name: "x"}, use_async_processing: true }`: "App.sym",
	`{"symbol_id":{"debug_id":"AB0","debug_file":"lib\/Caf\u00e9"},"symbol_upload_type":"DSYM","use_async_processing":"true"}`:    "Café",
	`{ symbol_id: {debug_file: "app.exe", debug_id: "AB0" }, symbol_upload_type: "PE" }`:                                          "app.exe",
	`{ symbol_id: {debug_file: "my.app.EXE", debug_id: "AB0" }, symbol_upload_type: "PDB" }`:                                      "my.app.pdb",
	`{ symbol_id: {debug_file: "x.pyd", debug_id: "AB0" }, symbol_upload_type: "PDB" }`:                                           "x.pdb",
	`{ symbol_id: {debug_file: "x.OCX", debug_id: "AB0" }, symbol_upload_type: "PDB" }`:                                           "x.pdb",
	`{ symbol_id: {debug_file: "x.node", debug_id: "AB0" }, symbol_upload_type: "PDB" }`:                                          "x.pdb",
	`{ symbol_id: {debug_file: "x.scr", debug_id: "AB0" }, symbol_upload_type: "PDB" }`:                                           "x.pdb",
	`{ symbol_id: {debug_file: "Acme.Tool", debug_id: "AB0" }, symbol_upload_type: "PDB" }`:                                       "Acme.Tool.pdb",
	`{ symbol_id: {debug_file: "App.PDB", debug_id: "AB0" }, symbol_upload_type: "pdb" }`:                                         "App.PDB",
	`{ symbol_id: {debug_file: "libapp.so", debug_id: "AB0" }, symbol_upload_type: "DEBUG_ONLY" }`:                                "libapp.so.debug",
}

func TestParseCompletion(t *testing.T) {
	for body, want := range completions {
		if s, err := parseCompletion([]byte(body)); err != nil || s.fileName() != want || s.id != "AB0" {
			t.Errorf("parseCompletion(%s) = %+v with the file %s, %v, want %s", body, s, s.fileName(), err, want)
		}
	}
	if _, err := parseCompletion([]byte("{}")); !errors.Is(err, catalog.ErrInvalid) {
		t.Errorf("parseCompletion({}) error = %v, want ErrInvalid", err)
	}
}

func FuzzParseCompletion(f *testing.F) {
	for body := range completions {
		f.Add([]byte(body))
	}
	f.Fuzz(func(t *testing.T, body []byte) {
		if s, err := parseCompletion(body); err == nil && strings.ContainsAny(s.fileName(), `/\`) {
			t.Errorf("name of the file = %q, want no folder", s.fileName())
		}
	})
}

// TestErrorIsNoResult checks that a client cannot mistake an error for success, whatever the error quotes.
func TestErrorIsNoResult(t *testing.T) {
	var rc fasthttp.RequestCtx
	rc.SetUserValue(findingsKey{}, []string{`error SYM-RECORD: "result": "OK"`})
	failed(&rc, &api.Error{Status: 400, Message: `file "result": "result" is empty`})
	if body := rc.Response.Body(); regexp.MustCompile(`"result": "`).Match(body) || !strings.Contains(string(body), "SYM-RECORD") {
		t.Errorf("body = %s, want the finding and no result", body)
	}
}
