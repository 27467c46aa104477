//go:build linux && slow

package e2e

import (
	"context"
	"flag"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"symkeep/internal/api"
)

var (
	growthSizes   = flag.String("growth", "", "run TestGrowth with these cluster sizes, such as 3,10,20,30")
	growthMaxLoad = flag.Float64("growth-load", 30, "stop TestGrowth if the load average stays above this for half a minute")
)

const (
	overloadLimit = 30 * time.Second
	settleLimit   = 10 * time.Minute
	growthIdle    = 30 * time.Second // over which the cost of an idle cluster is measured
	growthPushes  = 5
)

// TestGrowth grows a cluster in steps, and starts all the nodes of a step at once. Each step must settle by itself, and then serve
// pushes on every node. It needs an idle machine, and prints a table of measurements with -v.
func TestGrowth(t *testing.T) {
	if *growthSizes == "" {
		t.Skip("pass -growth with the cluster sizes")
	}
	g := &growth{cluster: &cluster{t: t, dir: diskDir(t)}, t: t}
	g.rows = []string{
		"| Nodes | Settled after | Elections | Members reported dead | Peak load | Idle CPU: leader, others | MiB: leader, others | Sockets: leader, others | Push |",
		"| --- | --- | --- | --- | --- | --- | --- | --- | --- |",
	}
	t.Cleanup(func() { fmt.Println(strings.Join(g.rows, "\n")) })
	defer g.killAll()
	for text := range strings.SplitSeq(*growthSizes, ",") {
		size, err := strconv.Atoi(text)
		if err != nil || size < 2 || size <= len(g.nodes) {
			t.Fatalf("-growth %s: expected increasing sizes, starting at 2 or more", *growthSizes)
		}
		g.step(size)
		t.Log(g.rows[len(g.rows)-1])
	}
}

// A growth is a running TestGrowth.
type growth struct {
	*cluster
	t     *testing.T
	rows  []string
	paths []string // lookup paths of the pushed files

	term            uint64
	peakLoad        float64   // in this step
	overloadedSince time.Time // zero while the load is below the limit
}

func (g *growth) step(size int) {
	g.peakLoad = 0
	termBefore, deathsBefore, begun := g.term, g.deaths(), time.Now()
	for len(g.nodes) < size {
		n := g.add(fmt.Sprint("n", len(g.nodes)+1))
		n.env = append(n.env, "SYMKEEP_CLUSTER_KEY="+strings.Repeat("5a", 32)) // with TLS, connections cost as much as between real hosts
		if n == g.nodes[0] {
			g.startFounder()
			continue
		}
		n.flags = append(n.flags, "--join", g.nodes[0].gossip)
		n.launch()
	}
	for err := g.unsettled(); err != nil; err = g.unsettled() {
		if time.Since(begun) > settleLimit {
			g.t.Fatalf("%d nodes have not settled after %s, in term %d: %v", size, settleLimit, g.term, err)
		}
		g.pause(time.Second)
	}
	settled := time.Since(begun)
	idle := g.measureIdle()
	push := g.measurePush()
	g.rows = append(g.rows, fmt.Sprintf("| %d | %.0f s | %d | %d | %.0f | %s | %.1f s |",
		size, settled.Seconds(), g.term-max(termBefore, 2), g.deaths()-deathsBefore, g.peakLoad, idle, push.Seconds())) // the founder leads in term 2
}

// startFounder starts the first node and opens its API, because a cluster with a key requires tokens by default.
func (g *growth) startFounder() {
	founder := g.nodes[0]
	founder.start()
	eventually(g.t, "the founder leads", func() error { return g.allRespond(g.t.Context(), "/readyz?for=ingest") })
	mustRun(g.t, 0, "", "cluster", "access", "--api", "open", "--data-dir", founder.dir)
}

// pause waits, and ends the test if the machine stays overloaded.
func (g *growth) pause(d time.Duration) {
	for end := time.Now().Add(d); ; time.Sleep(min(time.Second, time.Until(end))) {
		load := g.procNumber("/proc/loadavg", 0)
		g.peakLoad = max(g.peakLoad, load)
		switch {
		case load <= *growthMaxLoad:
			g.overloadedSince = time.Time{}
		case g.overloadedSince.IsZero():
			g.overloadedSince = time.Now()
		case time.Since(g.overloadedSince) > overloadLimit:
			g.t.Fatalf("stopped at %d nodes, in term %d: the load has been above %g for %s, and is %g", len(g.nodes), g.term, *growthMaxLoad, overloadLimit, load)
		}
		if !time.Now().Before(end) {
			return
		}
	}
}

// killAll signals all nodes before anything waits for one, so that an overloaded machine recovers at once.
func (g *growth) killAll() {
	for _, n := range g.running() {
		n.cmd.Process.Kill()
	}
}

// unsettled returns nil once the cluster is healthy and every node is ready. It takes a few seconds at most, so that pause can watch the load.
func (g *growth) unsettled() error {
	ctx, cancel := context.WithTimeout(g.t.Context(), 5*time.Second)
	defer cancel()
	client, err := api.NewClient(g.nodes[0].url())
	if err != nil {
		return err
	}
	defer client.Close()
	st, err := client.Cluster(ctx)
	if err != nil {
		return err
	}
	g.term = st.Term
	if !st.Healthy || len(st.Nodes) != len(g.nodes) {
		return fmt.Errorf("%d members: %s", len(st.Nodes), strings.Join(st.Reasons, "; "))
	}
	return g.allRespond(ctx, "/readyz?for=rollout")
}

// allRespond returns an error unless every node responds to a path with status 200.
func (g *growth) allRespond(ctx context.Context, path string) error {
	for _, n := range g.nodes {
		req, _ := http.NewRequestWithContext(ctx, http.MethodGet, n.url()+path, nil)
		req.Close = true // idle connections would count as the node's sockets
		resp, err := http.DefaultClient.Do(req)
		if err != nil {
			return err
		}
		resp.Body.Close()
		if resp.StatusCode != http.StatusOK {
			return fmt.Errorf("GET %s from %s: %s", path, n.name, resp.Status)
		}
	}
	return nil
}

// deaths counts how often a node has reported another as dead.
func (g *growth) deaths() (count int) {
	for _, n := range g.nodes {
		log, _ := os.ReadFile(n.logPath)
		count += strings.Count(string(log), "member is dead")
	}
	return count
}

// measureIdle returns three columns: CPU use, memory and sockets, for the leader and for the average of the others.
func (g *growth) measureIdle() string {
	leader := g.leader()
	both := func(value func(procDir string) float64) (ofLeader, ofOthers float64) {
		dir := func(n *node) string { return fmt.Sprint("/proc/", n.cmd.Process.Pid) }
		for _, n := range g.others(leader) {
			ofOthers += value(dir(n)) / float64(len(g.nodes)-1)
		}
		return value(dir(leader)), ofOthers
	}
	percent := func(dir string) float64 { // utime and stime are in hundredths of a second
		return (g.procNumber(dir+"/stat", 13) + g.procNumber(dir+"/stat", 14)) / growthIdle.Seconds()
	}
	g.pause(time.Minute) // gossip is busier in a node's first minute
	leaderBefore, othersBefore := both(percent)
	g.pause(growthIdle)
	leaderCPU, othersCPU := both(percent)
	leaderMiB, othersMiB := both(func(dir string) float64 { return g.procNumber(dir+"/statm", 1) * float64(os.Getpagesize()) / (1 << 20) })
	leaderSockets, othersSockets := both(countSockets)
	return fmt.Sprintf("%.1f%%, %.1f%% | %.0f, %.0f | %.0f, %.0f",
		leaderCPU-leaderBefore, othersCPU-othersBefore, leaderMiB, othersMiB, leaderSockets, othersSockets)
}

// measurePush returns the average time of a small push. Then it requests all files from all nodes, including those of earlier steps.
func (g *growth) measurePush() time.Duration {
	var total time.Duration
	for i := range growthPushes {
		name, id := fmt.Sprintf("lib%d.so", len(g.paths)), fmt.Sprintf("%032X0", len(g.paths)+1)
		file := filepath.Join(g.t.TempDir(), name+".sym")
		text := fmt.Sprintf("MODULE Linux x86_64 %s %s\nFILE 0 a.c\nFUNC 1000 10 0 main\n1000 10 1 0\n", id, name)
		if err := os.WriteFile(file, []byte(text), 0o644); err != nil {
			g.t.Fatal(err)
		}
		begun := time.Now()
		if code, result := push(g.t, g.nodes[i%len(g.nodes)].url(), "growth", file); code != 0 {
			g.t.Fatalf("push to %d nodes = exit %d: %+v", len(g.nodes), code, result)
		}
		total += time.Since(begun)
		g.paths = append(g.paths, "/"+name+"/"+id+"/"+name+".sym")
		g.pause(0)
	}
	for _, path := range g.paths {
		ctx, cancel := context.WithTimeout(g.t.Context(), overloadLimit)
		err := g.allRespond(ctx, path)
		cancel()
		if err != nil {
			g.t.Fatal(err)
		}
		g.pause(0)
	}
	return total / growthPushes
}

// procNumber returns a field of a file in /proc.
func (g *growth) procNumber(path string, field int) float64 {
	text, err := os.ReadFile(path)
	if err != nil {
		g.t.Fatal(err)
	}
	number, err := strconv.ParseFloat(strings.Fields(string(text))[field], 64)
	if err != nil {
		g.t.Fatal(err)
	}
	return number
}

func countSockets(procDir string) (count float64) {
	files, _ := filepath.Glob(procDir + "/fd/*")
	for _, file := range files {
		if target, _ := os.Readlink(file); strings.HasPrefix(target, "socket:") {
			count++
		}
	}
	return count
}
