//go:build linux

package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"time"
)

// A costBench measures work that should be cheap: skipping assets, waiting for a distant server, and handling many small files.
type costBench struct {
	cfg   config
	table *table
	seed  seedLibrary
}

// costs measures the steps of the costs part. CPU times are the sum of the client, the node and their child processes.
func costs(ctx context.Context, cfg config, t *table) error {
	cfg.dir = filepath.Join(cfg.dir, "costs")
	defer os.RemoveAll(cfg.dir)
	seed, err := compileSeed(ctx, filepath.Join(cfg.dir, "seed"))
	if err != nil {
		return err
	}
	b := &costBench{cfg: cfg, table: t, seed: seed}
	for _, step := range []struct {
		name string
		run  func(context.Context, *node) error
	}{
		{"assets", b.assets}, {"trips", b.roundTrips}, {"abandoned", b.abandonedUpload}, {"sources", b.smallSources}, {"trace", b.firstTrace},
	} {
		if !strings.Contains(step.name, cfg.work) {
			continue
		}
		if stepErr := b.onNewNode(ctx, step.name, step.run); stepErr != nil {
			err = errors.Join(err, fmt.Errorf("%s: %w", step.name, stepErr))
		}
	}
	return err
}

// onNewNode runs a step, which keeps its files in the node's directory.
func (b *costBench) onNewNode(ctx context.Context, name string, run func(context.Context, *node) error) error {
	n, err := startNode(ctx, b.cfg, name, "")
	if err != nil {
		return err
	}
	defer n.stop()
	if err := n.await(ctx, n.url()+"/readyz?for=ingest", isOK); err != nil {
		return err
	}
	return run(ctx, n)
}

// cpuSeconds runs a command, and returns the CPU time that it and the node have used.
func (n *node) cpuSeconds(cmd *exec.Cmd) (float64, error) {
	used, err := cluster{n}.measure(cmd)
	return used.client + used.nodes + used.later, err
}

// pushLibraries pushes new libraries from dir, and returns a stack trace with one frame in each.
func (b *costBench) pushLibraries(ctx context.Context, n *node, dir string, count int) (frames []string, _ error) {
	frames, err := b.seed.copyTo(dir, count)
	if err != nil {
		return nil, err
	}
	return frames, n.push(ctx, dir)
}

// assets measures what images and text files add to the commands that search a directory.
func (b *costBench) assets(ctx context.Context, n *node) error {
	app, output := filepath.Join(n.dir, "app"), filepath.Join(n.dir, "fetched")
	frames, err := b.pushLibraries(ctx, n, app, 10)
	if err != nil {
		return err
	}
	if err := writeTrace(filepath.Join(app, "crash.txt"), frames); err != nil {
		return err
	}
	if err := n.command(ctx, "symbolicate", "--server", n.url(), app); err != nil { // builds the indexes
		return err
	}
	measure := func(command string) (float64, error) {
		if err := os.RemoveAll(output); err != nil {
			return 0, err
		}
		// A few source files pass for lists of offsets, and symbolicate exits with 1 because they have no symbols.
		return n.cpuSeconds(n.script(ctx, n.dir, "symkeep "+command+" app >/dev/null || [ $? = 1 ]"))
	}
	for _, kind := range []struct {
		name   string
		write  func(ctx context.Context, dir string) error
		target float64
	}{{"images", writeImages, 1}, {"text files", copyGoSources, 3}} {
		assets, inApp := filepath.Join(n.dir, kind.name), filepath.Join(app, kind.name)
		if err := errors.Join(makeDirs(assets), kind.write(ctx, assets)); err != nil {
			return err
		}
		for _, command := range []string{"fetch -o fetched", "find", "symbolicate"} {
			seconds, err := inPairs(b.cfg.rounds, func(_, side int) (float64, error) {
				if side == 1 {
					return n.cpuSeconds(shell(ctx, assets, "gzip --stdout --recursive . >/dev/null"))
				}
				without, err := measure(command)
				if err := errors.Join(err, os.Rename(assets, inApp)); err != nil {
					return 0, err
				}
				with, err := measure(command)
				return with - without, errors.Join(err, os.Rename(inApp, assets))
			})
			if err != nil {
				return err
			}
			work := fmt.Sprintf("CPU time that %d MB of %s add to %s", assetBytes/1_000_000, kind.name, strings.Fields(command)[0])
			b.compare(work, "gzip", seconds, kind.target)
		}
	}
	return nil
}

// roundTrips divides the time that a link's latency adds to a command by that latency.
func (b *costBench) roundTrips(ctx context.Context, n *node) error {
	const files, latency = 100, 300 * time.Millisecond
	app, crashes := filepath.Join(n.dir, "app"), filepath.Join(n.dir, "crashes")
	frames, err := b.pushLibraries(ctx, n, app, files/2) // each library has a debug file
	if err := errors.Join(err, makeDirs(crashes)); err != nil {
		return err
	}
	for i := range files {
		if err := writeTrace(filepath.Join(crashes, fmt.Sprintf("%d.txt", i)), frames[:3]); err != nil {
			return err
		}
	}
	l := &link{roundTrip: latency}
	return l.during(n.addr, func(url string) error {
		for _, command := range []struct {
			name string
			args []string
		}{
			{"find", []string{"find", "--server", url, app}},
			{"symstore query", []string{"symstore", "query", "/r", "/f", filepath.Join(app, "*.*"), "/s", url}},
			{"symbolicate", []string{"symbolicate", "--server", url, crashes}},
		} {
			run := func(near bool) func(int) error {
				return func(int) error {
					l.near.Store(near)
					return n.command(ctx, command.args...)
				}
			}
			if err := run(true)(0); err != nil { // fills the node's caches
				return err
			}
			seconds, err := timePairs(b.cfg.rounds, run(false), run(true))
			if err != nil {
				return err
			}
			added := median(seconds[0]) - median(seconds[1])
			b.table.add(line{
				work:   fmt.Sprintf("round trips that %s waits for with %d files (target 12)", command.name, files),
				values: []value{{"symkeep", added / latency.Seconds(), "round trips"}},
			})
		}
		return nil
	})
}

// abandonedUpload compares the node's work after a client has left with its work for a client that waits for the response.
func (b *costBench) abandonedUpload(ctx context.Context, n *node) error {
	log := logWithAddresses()
	seconds, err := inPairs(b.cfg.rounds, func(_, side int) (float64, error) {
		c, err := dial(n.addr)
		if err != nil {
			return 0, err
		}
		defer c.conn.Close()
		request, err := http.NewRequestWithContext(ctx, "POST", n.url()+"/api/v1/symbolicate/file", strings.NewReader(log))
		if err != nil {
			return 0, err
		}
		if err := request.Write(c.conn); err != nil {
			return 0, err
		}
		if side == 1 {
			return n.busyDuring(c.discardResponse)
		}
		time.Sleep(100 * time.Millisecond) // the node starts to parse
		return n.busyDuring(func() error { return errors.Join(c.conn.Close(), cluster{n}.awaitQuiet(true)) })
	})
	if err != nil {
		return err
	}
	b.table.add(line{
		work:   fmt.Sprintf("CPU time of a node for a log of %d MiB after its client has left (target 1 s)", len(log)>>20),
		values: []value{{"client left", median(seconds[0]), "s"}, {"client waits", median(seconds[1]), "s"}},
	})
	return nil
}

// discardResponse reads a response with any status.
func (c *client) discardResponse() error {
	resp, err := http.ReadResponse(c.r, nil)
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	_, err = io.Copy(io.Discard, resp.Body)
	return err
}

// smallSources compares the first push of many source files with git, which is told to sync them too.
func (b *costBench) smallSources(ctx context.Context, n *node) error {
	const files = 8000
	tree := func(pair int) string { return filepath.Join(n.dir, fmt.Sprint("tree", pair)) }
	for pair := range b.cfg.rounds {
		if err := compileSmallSources(ctx, tree(pair), files); err != nil {
			return err
		}
	}
	seconds, err := inPairs(b.cfg.rounds, func(pair, side int) (float64, error) {
		commands := [2]string{
			fmt.Sprintf("symkeep push --product bench --version %d --sources out", pair),
			"git init --quiet; git -c core.fsync=loose-object -c core.fsyncMethod=batch add src",
		}
		return n.cpuSeconds(n.script(ctx, tree(pair), commands[side]))
	})
	if err != nil {
		return err
	}
	if stored, _ := filepath.Glob(filepath.Join(n.dataDir(), "blobs", "*", "*", "*")); len(stored) < files*b.cfg.rounds {
		return fmt.Errorf("the node stores %d files, wanted at least %d", len(stored), files*b.cfg.rounds)
	}
	b.compare(fmt.Sprintf("CPU time to push %d small sources", files), "git add", seconds, 2)
	return nil
}

// firstTrace measures a stack trace for which the node must index every module.
func (b *costBench) firstTrace(ctx context.Context, n *node) error {
	const modules = 100
	app := func(pair int) string { return filepath.Join(n.dir, fmt.Sprint("app", pair)) }
	for pair := range b.cfg.rounds {
		frames, err := b.pushLibraries(ctx, n, app(pair), modules)
		if err != nil {
			return err
		}
		if err := writeTrace(filepath.Join(app(pair), "crash.txt"), frames); err != nil {
			return err
		}
	}
	seconds, err := inPairs(b.cfg.rounds, func(pair, side int) (float64, error) {
		commands := [2]string{
			"symkeep symbolicate crash.txt",
			fmt.Sprintf(`for file in *.debug; do addr2line -fie "$file" %#x; done`, b.seed.address),
		}
		used, err := n.cpuSeconds(n.script(ctx, app(pair), commands[side]+" >frames.txt"))
		if err != nil {
			return 0, err
		}
		return used, wantSeedFrames(filepath.Join(app(pair), "frames.txt"), modules)
	})
	if err != nil {
		return err
	}
	b.compare(fmt.Sprintf("CPU time for the first stack trace through %d small modules", modules), "addr2line", seconds, 4)
	return nil
}

// compare adds a line for two series of seconds.
func (b *costBench) compare(work, peer string, seconds [2][]float64, target float64) {
	b.table.add(line{
		work:   fmt.Sprintf("%s (target %v x)", work, target),
		values: []value{{"symkeep", median(seconds[0]), "s"}, {peer, median(seconds[1]), "s"}},
		ratios: []ratio{{peer, seconds[0], seconds[1]}},
	})
}

// shell returns a command that runs a script in dir.
func shell(ctx context.Context, dir, script string) *exec.Cmd {
	cmd := exec.CommandContext(ctx, "sh", "-ec", script)
	cmd.Dir = dir
	return cmd
}

// script is like shell, but the script can run symkeep as a client of the node.
func (n *node) script(ctx context.Context, dir, script string) *exec.Cmd {
	cmd := shell(ctx, dir, `symkeep() { "$BIN" "$@"; }; `+script)
	cmd.Env = append(n.client(ctx).Env, "BIN="+n.cfg.bin, "SYMKEEP_SERVER="+n.url())
	return cmd
}
