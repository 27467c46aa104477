package lookup_test

import (
	"encoding/json"
	"net/http"
	"os"
	"strings"
	"testing"

	"symkeep/internal/testenv/memnet"
	"symkeep/node/nodetest/partstest"
)

// TestMetadata asks as `debuginfod-find metadata` does, by HTTP.
func TestMetadata(t *testing.T) {
	memnet.Simulate(t, func(t *testing.T) {
		n := partstest.Start(t)
		var files []partstest.File
		for path, name := range map[string]string{"out/pkg.deb/usr/lib/Tiny.so.1": "tiny.stripped", "usr/lib/debug/tiny.so.debug": "tiny.debug"} {
			b, err := os.ReadFile(partstest.RepositoryPath("internal/symfile/elf/testdata/" + name))
			if err != nil {
				t.Fatal(err)
			}
			files = append(files, partstest.File{Path: path, Bytes: b})
		}
		n.Push("libraries", files...)
		const image, debug = "executable /usr/lib/Tiny.so.1 of /out/pkg.deb", "debuginfo /usr/lib/debug/tiny.so.debug of "
		id := ""
		for query, want := range map[string]string{
			"key=file&value=/usr/lib/Tiny.so.1":             image,
			"key=file&value=/usr/lib/tiny.so.1":             "",
			"key=file&value=/usr/lib/*":                     "",
			"key=glob&value=/usr/lib/*":                     image,
			"key=glob&value=/usr/*/Tiny.so.%3F":             image,
			"key=glob&value=/usr/*":                         "",
			"key=glob&value=/usr/lib/debug/t%5Ba-z%5Dny.*g": debug,
			"key=file&value=/lib/Tiny.so.1":                 "", // the end of a path inside an archive
			"key=glob&value=/lib/*":                         "",
			"key=glob&value=*":                              debug,
			"key=glob&value=/*/*/*":                         image + ", " + debug,
			"key=glob&value=/pkg.deb/usr/lib/*":             "",
			"key=glob&value=/debug/*":                       debug, // the end of another path
			"key=glob&value=*.debug":                        debug,
			"key=glob&value=%5B!a%5D*.debug":                debug,
		} {
			status, body := n.Get("/metadata?" + query)
			var m struct {
				Results  []struct{ Type, BuildID, File, Archive string }
				Complete bool
			}
			if err := json.Unmarshal(body, &m); err != nil {
				t.Fatalf("%s: %v in %s", query, err, body)
			}
			var got []string
			for _, r := range m.Results {
				got, id = append(got, r.Type+" "+r.File+" of "+r.Archive), r.BuildID
			}
			if status != 200 || strings.Join(got, ", ") != want || !m.Complete {
				t.Errorf("%s = %d, %s, want %q", query, status, body, want)
			}
		}
		if status, body := n.Get("/metadata?key=buildid&value=" + id); status != 200 || !strings.Contains(string(body), "executable") || !strings.Contains(string(body), "debuginfo") {
			t.Errorf("metadata of build id %s = %d, %s, want both halves", id, status, body)
		}
		resp, err := http.Get(n.API.Base() + "/buildid/" + id + "/executable")
		if err != nil {
			t.Fatal(err)
		}
		resp.Body.Close()
		if h := resp.Header; h.Get("X-DEBUGINFOD-FILE") != "/usr/lib/Tiny.so.1" || h.Get("X-DEBUGINFOD-ARCHIVE") != "/out/pkg.deb" {
			t.Errorf("headers of the executable = %v, want its path inside /out/pkg.deb", h)
		}
		for _, query := range []string{"key=file&value=/", "key=file", "key=glob&value=%5B", "key=buildid&value=xyz", "value=/usr"} {
			if status, body := n.Get("/metadata?" + query); status != 404 || len(body) > 0 {
				t.Errorf("%s = %d, %q, want an empty 404", query, status, body)
			}
		}
	})
}
