//go:build linux && slow

package e2e

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"

	"symkeep/e2e/rig"
	"symkeep/internal/api"
	"symkeep/internal/catalog"
)

// TestFaults breaks whatever can break, one fault after the other on each of
// several clusters. They wait for timeouts most of the time, so they run at the same
// time, but not beside other tests, because nodes detect a slow disk by the time.
func TestFaults(t *testing.T) {
	var playing errgroup.Group
	if binVariant.Race {
		playing.SetLimit(max(3, runtime.GOMAXPROCS(0))) // with the race detector, a cluster needs up to half a processor
	}
	for _, c := range []struct {
		name string
		play func(*testing.T)
	}{
		{"points", faultPoints}, {"sick disk", faultSickDisk}, {"full disk", faultFullDisk}, {"changes", faultChanges},
		{"weather", faultWeather}, {"bits", faultBits}, {"links", faultLinks},
	} {
		playing.Go(func() error {
			t.Run(c.name, c.play)
			return nil
		})
	}
	playing.Wait()
}

// A fleet is a cluster on a rig, and what it has promised to keep.
type fleet struct {
	*rig.Rig
	t    testing.TB // of the present step
	dir  string
	keys map[string]string // lookup paths and SHA-256 of every push that was good
	made int
}

// newFleet starts a cluster of cfg.Hosts nodes.
func newFleet(t *testing.T, cfg rig.Config, before ...func(*rig.Rig) error) *fleet {
	t.Helper()
	needRig(t)
	exe, err := buildVariant(rig.Variant{Faults: true, Race: binVariant.Race})
	if err != nil {
		t.Fatal(err)
	}
	cfg.Bin, cfg.Dir, cfg.Seed, cfg.Env = exe, diskDir(t), 1, raceEnv(t)
	r, err := rig.New(cfg)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		for _, h := range r.Hosts() {
			text, _ := h.Log(0)
			if err := os.WriteFile(filepath.Join(t.ArtifactDir(), h.Name+".log"), []byte(text), 0o644); err != nil {
				t.Error(err) // go test -artifacts keeps them
			}
			if t.Failed() {
				t.Logf("log of %s:\n%s", h.Name, tail([]byte(text), 3000))
			}
		}
		if err := r.Close(); err != nil {
			t.Errorf("close the rig: %v", err)
		}
	})
	f := &fleet{Rig: r, t: t, dir: cfg.Dir, keys: map[string]string{}}
	for _, prepare := range before {
		f.must(prepare(r))
	}
	begun := time.Now()
	ctx, cancel := context.WithTimeout(t.Context(), hangLimit)
	defer cancel()
	f.must(r.StartCluster(ctx))
	t.Logf("%d nodes healthy after %v", cfg.Hosts, since(begun))
	return f
}

func since(t time.Time) time.Duration { return time.Since(t).Round(10 * time.Millisecond) }

// step runs one scenario. Afterwards every fault is healed, every node runs and is
// healthy, and everything that was ever good is served by all of them.
func (f *fleet) step(name string, play func()) {
	parent, ok := f.t.(*testing.T)
	if !ok {
		f.t.Fatal("a step within no test")
	}
	parent.Run(name, func(t *testing.T) {
		f.t = t
		play()
	})
	f.t = parent
	f.must(f.Heal())
	for _, h := range f.Hosts() {
		if !h.Running() {
			f.must(h.Start())
		}
	}
	f.settle(90 * time.Second)
	f.served(f.Hosts()...)
	if parent.Failed() {
		f.t.FailNow()
	}
}

func (f *fleet) must(err error) {
	f.t.Helper()
	if err != nil {
		f.t.Fatal(err)
	}
}

// settle waits until all hosts are healthy members, and logs how long that took.
func (f *fleet) settle(limit time.Duration) {
	f.t.Helper()
	begun := time.Now()
	ctx, cancel := context.WithTimeout(context.Background(), limit)
	defer cancel()
	f.must(f.WaitHealthy(ctx, len(f.Hosts())))
	if took := since(begun); took > time.Second {
		f.t.Logf("healthy %v after the end of the fault", took)
	}
}

// leads returns the host that leads.
func (f *fleet) leads() *rig.Host {
	f.t.Helper()
	ctx, cancel := context.WithTimeout(f.t.Context(), hangLimit)
	defer cancel()
	h, err := f.Leader(ctx)
	f.must(err)
	return h
}

// follower returns a host that does not lead.
func (f *fleet) follower() *rig.Host { return f.Others(f.leads())[0] }

// files makes one more package and returns its directory.
func (f *fleet) files() (product, dir string) {
	f.made++
	product = fmt.Sprintf("p%d", f.made)
	return product, makePackage(f.t, f.dir, product)
}

// push pushes a package to hosts and fails the test unless it becomes good.
func (f *fleet) push(servers ...*rig.Host) time.Duration {
	f.t.Helper()
	product, dir := f.files()
	begun := time.Now()
	res := mustPush(f.t, rig.URLs(servers...), product, dir)
	f.keep(res)
	return since(begun)
}

// keep remembers what a push promised.
func (f *fleet) keep(res api.Result) {
	f.t.Helper()
	for path, sum := range keysOf(f.t, res) {
		f.keys[path] = sum
	}
}

// onHost makes the helpers for nodes on loopback work with a host.
func (f *fleet) onHost(h *rig.Host) *node {
	return &node{t: f.t, name: h.Name, http: strings.TrimPrefix(h.URL(), "http://")}
}

// served fails the test unless hosts serve all that was ever good.
func (f *fleet) served(hosts ...*rig.Host) {
	f.t.Helper()
	var nodes []*node
	for _, h := range hosts {
		nodes = append(nodes, f.onHost(h))
	}
	checkServed(f.t, f.keys, nodes...)
}

// status asks a host's node.
func (f *fleet) status(h *rig.Host) (api.ClusterStatus, error) { return h.Status(f.t.Context()) }

// line returns a host's line in a status.
func line(st api.ClusterStatus, h *rig.Host) api.NodeStatus {
	i := slices.IndexFunc(st.Nodes, func(n api.NodeStatus) bool { return n.Name == h.Name })
	if i < 0 {
		return api.NodeStatus{}
	}
	return st.Nodes[i]
}

// sees waits until a host's status gives a reason that has all these words, and
// shows it.
func (f *fleet) sees(h *rig.Host, words ...string) {
	f.t.Helper()
	begun := time.Now()
	eventually(f.t, fmt.Sprintf("status of %s tells of %q", h.Name, words), func() error {
		st, err := f.status(h)
		if err != nil {
			return err
		}
		for _, r := range st.Reasons {
			if hasAll(r, words) {
				f.t.Logf("after %v the status of %s says: %s", since(begun), h.Name, r)
				return nil
			}
		}
		return fmt.Errorf("reasons %q, alarms %v", st.Reasons, st.Alarms)
	})
}

// alarm waits until an alarm about a host stands, as another one sees it.
func (f *fleet) alarm(seenBy, about *rig.Host, code catalog.AlarmCode) {
	f.t.Helper()
	begun := time.Now()
	eventually(f.t, fmt.Sprintf("alarm %s about %s", code, about.Name), func() error {
		st, err := f.status(seenBy)
		if err != nil {
			return err
		}
		for _, a := range st.Alarms {
			if a.Code == code && a.Node == line(st, about).ID {
				f.t.Logf("after %v the alarm %s stands about %s: %s", since(begun), code, about.Name, a.Text)
				return nil
			}
		}
		return fmt.Errorf("alarms %v, reasons %q", st.Alarms, st.Reasons)
	})
}

// calm waits until no alarm about a host stands any more.
func (f *fleet) calm(seenBy, about *rig.Host, code catalog.AlarmCode) {
	f.t.Helper()
	eventually(f.t, fmt.Sprintf("alarm %s about %s is over", code, about.Name), func() error {
		st, err := f.status(seenBy)
		if err != nil {
			return err
		}
		for _, a := range st.Alarms {
			if a.Code == code && a.Node == line(st, about).ID {
				return fmt.Errorf("it stands: %s", a.Text)
			}
		}
		return nil
	})
}

// logs waits until a host logs a line with all these words after an offset, and
// shows it.
func (f *fleet) logs(h *rig.Host, from int64, words ...string) {
	f.t.Helper()
	eventually(f.t, fmt.Sprintf("log of %s has %q", h.Name, words), func() error {
		text, _ := h.Log(from)
		for l := range strings.Lines(text) {
			if hasAll(l, words) {
				f.t.Logf("%s logs: %s", h.Name, strings.TrimSpace(l))
				return nil
			}
		}
		return fmt.Errorf("no such line in %d bytes", len(text))
	})
}

func hasAll(s string, words []string) bool {
	return !slices.ContainsFunc(words, func(w string) bool { return !strings.Contains(s, w) })
}

// mark returns where a host's log ends now.
func mark(h *rig.Host) int64 {
	_, end := h.Log(0)
	return end
}

// gone waits until a host's node has ended by itself.
func (f *fleet) gone(h *rig.Host, limit time.Duration) {
	f.t.Helper()
	begun := time.Now()
	state, err := h.Wait(limit)
	if err != nil {
		text, _ := h.Log(0)
		f.t.Fatalf("%v\n%s", err, tail([]byte(text), 3000))
	}
	f.t.Logf("%s ended by itself after %v: %v", h.Name, since(begun), state)
}

// within returns the path of something in a host's data directory.
func within(h *rig.Host, path ...string) string {
	return filepath.Join(append([]string{h.DataDir()}, path...)...)
}
