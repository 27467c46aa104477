package validation

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"strings"
	"testing"
)

// TestFirstRelease sends the request of a node of the first release. After an upgrade of the program, such a node starts the
// new program as its child process until the node is restarted. The node reads only these fields of the answer, and ignores
// lines without them.
func TestFirstRelease(t *testing.T) {
	f := symbolFile(t, "lib.so.sym", 100)
	in, request := io.Pipe()
	defer request.Close()
	go fmt.Fprintf(request, `{"no":0,"path":"lib.so.sym","size":%d,"sha256":"%s","packed":%q}
{"end":true,"policy":{"deny":["GEN-NOLINES"]},"no":0,"path":"","size":0,"sha256":"%s","packed":""}
`, f.Size, f.SHA256, f.Packed, strings.Repeat("0", 64))
	var out bytes.Buffer
	if err := ValidateChild(t.Context(), in, &out); err != nil {
		t.Fatal(err)
	}
	files, done := 0, false
	for dec := json.NewDecoder(&out); !done; {
		var l struct {
			File *struct {
				Kind string `json:"kind"`
				Keys []struct {
					Rank int `json:"rank"`
				} `json:"keys"`
			} `json:"file"`
			Done *struct {
				Error string `json:"error"`
			} `json:"done"`
		}
		if err := dec.Decode(&l); err != nil {
			t.Fatalf("after %d files: %v", files, err)
		}
		if l.File != nil {
			files++
			if l.File.Kind != "breakpad" || len(l.File.Keys) == 0 {
				t.Errorf("report = %+v, want one on a breakpad file with keys", l.File)
			}
		}
		if done = l.Done != nil; done && l.Done.Error != "" {
			t.Errorf("the child failed: %s", l.Done.Error)
		}
	}
	if files != 1 {
		t.Errorf("%d reports, want 1", files)
	}
}
