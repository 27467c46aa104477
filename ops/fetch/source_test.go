package fetch

import (
	"fmt"
	"io"
	"net/http"
	"testing"
	"time"

	"symkeep/internal/api"
	"symkeep/ops"
)

// faults are answers without the file. content is the packed file.
var faults = map[string]func(w http.ResponseWriter, r *http.Request, content []byte){
	"reset": func(http.ResponseWriter, *http.Request, []byte) { panic(http.ErrAbortHandler) },
	"503":   func(w http.ResponseWriter, _ *http.Request, _ []byte) { w.WriteHeader(http.StatusServiceUnavailable) },
	"login page": func(w http.ResponseWriter, _ *http.Request, _ []byte) {
		io.WriteString(w, "<!DOCTYPE html><html><body>Log in</body></html>")
	},
	"empty":     func(http.ResponseWriter, *http.Request, []byte) {},
	"no answer": func(_ http.ResponseWriter, r *http.Request, _ []byte) { <-r.Context().Done() },
	"cut": func(w http.ResponseWriter, _ *http.Request, content []byte) {
		w.Header().Set("Content-Length", fmt.Sprint(len(content)))
		w.Write(content[:len(content)-1])
	},
	"cut before a proxy": func(w http.ResponseWriter, _ *http.Request, content []byte) {
		w.Header().Set("Content-Encoding", "gzip")
		z := zipped(content)
		w.Write(z[:len(z)-9])
	},
	"stalled": func(w http.ResponseWriter, r *http.Request, content []byte) {
		w.Write(content[:len(content)/2])
		w.(http.Flusher).Flush()
		<-r.Context().Done()
	},
}

func TestFailedDownloads(t *testing.T) {
	for name, fault := range faults {
		t.Run(name, func(t *testing.T) {
			simulate(t, func(w *world) {
				m := newWindowsModule("app", 1)
				w.serve(m)
				program := w.write("app.dll", m.image)
				failFirst := func(n int) {
					w.mu.Lock()
					defer w.mu.Unlock()
					w.before = func(to http.ResponseWriter, r *http.Request, earlier int) bool {
						if earlier < n {
							fault(to, r, m.pdb)
						}
						return earlier < n
					}
				}
				failFirst(1000)
				w.run(program, ops.ExitUnavailable, "app.dll  debug information", "run the command again")
				w.wantStored(nil)
				failFirst(2)
				w.run(program, ops.ExitOK)
				w.wantStored(map[string][]byte{m.pdbKey: m.pdb})
			})
		})
	}
}

func TestUpstreamDown(t *testing.T) {
	simulate(t, func(w *world) {
		w.before = func(to http.ResponseWriter, _ *http.Request, _ int) bool {
			to.Header().Set(api.HeaderUpstreamDown, "vendor")
			return false
		}
		w.run(w.write("app.dll", newWindowsModule("app", 1).image), ops.ExitUnavailable, "an upstream is down", "run the command again")
	})
}

// A node gives up after 15 seconds while it still downloads a file from an upstream.
func TestLateAnswers(t *testing.T) {
	for name, answer := range map[string]http.HandlerFunc{
		"404":   http.NotFound,
		"302":   http.RedirectHandler("http://127.0.0.1:81/", http.StatusFound).ServeHTTP,
		"reset": func(http.ResponseWriter, *http.Request) { panic(http.ErrAbortHandler) },
	} {
		t.Run(name, func(t *testing.T) {
			simulate(t, func(w *world) {
				m := newWindowsModule("large", 1)
				w.serve(m)
				program, ready := w.write("large.dll", m.image), time.Now().Add(10*time.Minute)
				w.before = func(to http.ResponseWriter, r *http.Request, _ int) bool {
					time.Sleep(min(15*time.Second, time.Until(ready)))
					late := time.Now().Before(ready)
					if late {
						answer(to, r)
					}
					return late
				}
				w.timeout = time.Minute
				w.run(program, ops.ExitUnavailable, "still waiting for an upstream after 1m")
				w.timeout = 0
				w.run(program, ops.ExitOK, "waiting for an upstream to send large.pdb")
			})
		})
	}
}

func TestSlowDownloadContinues(t *testing.T) {
	simulate(t, func(w *world) {
		m := newWindowsModule("app", 1)
		w.before = func(to http.ResponseWriter, _ *http.Request, _ int) bool {
			for i := range 4 {
				to.Write(m.pdb[i*len(m.pdb)/4 : (i+1)*len(m.pdb)/4])
				to.(http.Flusher).Flush()
				time.Sleep(stallLimit - time.Second)
			}
			return true
		}
		w.run(w.write("app.dll", m.image), ops.ExitOK)
		w.wantStored(map[string][]byte{m.pdbKey: m.pdb})
	})
}

func TestServers(t *testing.T) {
	simulate(t, func(w *world) {
		const dead = "http://127.0.0.1:81"
		have, lack := newWindowsModule("have", 1), newWindowsModule("lack", 2)
		w.serve(have)
		dump, alive := w.dump("crash.dmp", have, lack), w.servers[0]
		w.servers = []string{dead, alive}
		w.run(dump, ops.ExitFailure, "1 of 2 modules")

		begun := time.Now()
		w.servers = []string{dead}
		w.run(dump, ops.ExitUnavailable, "Command for windbg", "1 of 2 modules", dead)
		if took := time.Since(begun); took > 0 {
			w.t.Errorf("fetch without a server took %v, want no retry", took)
		}
		w.servers = []string{alive + "/other"}
		w.run(dump, ops.ExitFailure, "not a symkeep server")

		w.servers = []string{alive}
		w.before = func(to http.ResponseWriter, _ *http.Request, _ int) bool {
			to.WriteHeader(http.StatusUnauthorized)
			return true
		}
		w.run(dump, ops.ExitRefused, "symkeep login")
	})
}

// The answer of a server that is no node, or that refuses this client, says nothing about a file.
func TestFailoverSkipsOtherServers(t *testing.T) {
	for _, status := range []int{http.StatusNotFound, http.StatusUnauthorized, http.StatusForbidden} {
		t.Run(http.StatusText(status), func(t *testing.T) {
			simulate(t, func(w *world) {
				m := newWindowsModule("app", 1)
				w.serve(m)
				program := w.write("app.dll", m.image)
				w.before = func(to http.ResponseWriter, r *http.Request, _ int) bool {
					fails := r.Host == "127.0.0.1:80"
					if fails {
						to.WriteHeader(http.StatusServiceUnavailable)
					}
					return fails
				}
				other := http.HandlerFunc(func(to http.ResponseWriter, _ *http.Request) { to.WriteHeader(status) })
				w.servers = append(w.servers, w.listen("127.0.0.1:81", other))
				w.run(program, ops.ExitUnavailable, "run the command again")

				w.servers = append(w.servers, w.listen("127.0.0.1:82", w))
				w.run(program, ops.ExitOK)
				w.wantStored(map[string][]byte{m.pdbKey: m.pdb})
			})
		})
	}
}
