package fetch

import (
	"fmt"
	"net/http"
	"testing"

	"symkeep/internal/api"
	"symkeep/internal/symid"
)

// TestSharedHeadersAreProbedOnce has three modules with the same headers. At most the last one was pushed with its sources.
func TestSharedHeadersAreProbedOnce(t *testing.T) {
	for _, isPushed := range []bool{false, true} {
		t.Run(fmt.Sprint("pushed ", isPushed), func(t *testing.T) { testSharedHeaders(t, isPushed) })
	}
}

func testSharedHeaders(t *testing.T, isPushed bool) {
	const headers = sourceLanes
	simulate(t, func(w *world) {
		var modules []*module
		for _, name := range []string{"aaaa", "bbbb", "cccc"} {
			m := &module{debug: []symid.Key{symid.BuildIDKey(symid.BuildID(name), symid.Debuginfo, "")}, debugFile: &file{}}
			m.named = map[string]bool{"/" + name + ".c": true}
			for i := range headers {
				m.named[fmt.Sprintf("/%d.h", i)] = false
			}
			modules = append(modules, m)
		}
		w.before = func(to http.ResponseWriter, r *http.Request, _ int) bool {
			if !isPushed || r.URL.Path != "/buildid/63636363/source/cccc.c" {
				return false
			}
			to.Header().Set("Content-Type", "application/octet-stream")
			fmt.Fprintln(to, "int c;")
			return true
		}
		client, err := api.NewClient(w.servers[0])
		if err != nil {
			w.t.Fatal(err)
		}
		defer client.Close()
		client.UseDialer(w.net.DialContext)
		dir, err := openFolder(w.dir)
		if err != nil {
			w.t.Fatal(err)
		}
		p := new(progress)
		f := newFetcher(dir, newSource([]*api.Client{client}, 0, p), p)
		if got := f.mayHaveSources(w.t.Context(), modules); got != isPushed || len(w.asked) > headers+2*len(modules) {
			w.t.Errorf("mayHaveSources = %t after %d requests, want %t after one for each path", got, len(w.asked), isPushed)
		}
	})
}
