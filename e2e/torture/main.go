//go:build linux

// Command torture proves that a cluster loses nothing: it runs real nodes on hosts
// of their own, has clients push, delete and read at all of them, and breaks
// processes, networks, disks and clocks meanwhile. Everything that a client was
// told has to be true at every node ever after. Clients also upload chunks, read
// the files of an upstream, and send crashes. The cluster has a faulty bucket with
// cold files, a retention rule, and a client that purges. The bucket can hide a lost
// copy, so also run with -bucket=false after a change to replication. With -directory,
// the bucket is a backup directory on a mount that is slow, fails, hangs and disappears.
//
//	go run ./e2e/torture -seed 1 -duration 5m
//
// needs root, since the hosts are network namespaces. The seed fixes the number of
// nodes, their disks, the schedule of faults and what each client chooses; -plan
// prints that schedule. With -race, the nodes are built with the race detector.
//
// The exit status is 1 for lost data, a wrong answer or a data race, and 2 if the
// harness itself could not work. It is 3 if only time limits were exceeded: repeat
// the run once on an idle machine, and treat a second 3 as a fault. After 1 and 3,
// the directory named at the end has the logs of the nodes and the histories.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/signal"
	"path/filepath"
	"syscall"
	"time"

	"symkeep/e2e/rig"
	"symkeep/e2e/torture/internal/faultybucket"
	"symkeep/internal/store/bucket/buckettest"
)

// Exit statuses.
const (
	exitViolation = 1
	exitHarness   = 2
	exitTooSlow   = 3
)

// A config is one run.
type config struct {
	seed      uint64
	duration  time.Duration // of the whole run, the audit included; about
	nodes     int           // 0: the seed chooses
	bin       string        // symkeep with the tag "faults"; built when empty
	race      bool          // bin must have the race detector
	bucket    bool
	directory bool // the bucket is a backup directory
	halfDead  bool
	dir       string
	mail      string // scripts/mailserver.sh
	from      int    // first phase to run
}

func main() {
	if code, ok := rig.Child(); ok {
		os.Exit(code)
	}
	var cfg config
	flag.Uint64Var(&cfg.seed, "seed", 1, "of every choice")
	flag.DurationVar(&cfg.duration, "duration", 5*time.Minute, "of the run, the audit included")
	flag.IntVar(&cfg.nodes, "nodes", 0, "3, 4 or 5; one of 4 has no vote; with 0, the seed chooses 3 or 5")
	flag.StringVar(&cfg.bin, "bin", "", "symkeep, built with -tags faults; built when empty")
	flag.BoolVar(&cfg.race, "race", false, "build the nodes with the race detector; with -bin, require it")
	flag.BoolVar(&cfg.bucket, "bucket", true, "give the cluster a faulty bucket, and cold files")
	flag.BoolVar(&cfg.directory, "directory", false, "use a backup directory on a faulty FUSE mount as the bucket")
	flag.BoolVar(&cfg.halfDead, "half-dead", true, "end with three faults of a node that keeps gossiping, which add about three minutes")
	flag.StringVar(&cfg.dir, "dir", "", "for data and logs, on a file system that syncs (default tmp/torture-SEED)")
	flag.StringVar(&cfg.mail, "mailserver", "scripts/mailserver.sh", "the script that runs a mail server")
	flag.IntVar(&cfg.from, "from", 1, "first phase of the schedule to run")
	plan := flag.Int("plan", 0, "print so many phases of the schedule and end")
	flag.Parse()
	if *plan > 0 {
		p := newPlanner(cfg.seed, cfg.long())
		for range *plan {
			fmt.Println(p.next())
		}
		return
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	t := newTally(os.Stdout)
	err := run(ctx, cfg, t)
	stop()
	if err != nil {
		fmt.Fprintln(os.Stderr, "torture:", err)
	}
	os.Exit(t.exitStatus(err))
}

// long reports whether there is time for faults that take minutes.
func (c config) long() bool { return c.duration >= 15*time.Minute }

// complete fills in what was left out.
func (c *config) complete(ctx context.Context) error {
	if c.nodes == 0 {
		c.nodes = 3 + 2*int(c.seed%2) // seed 1, which CI runs, has five
	}
	c.bucket = c.bucket || c.directory
	if c.dir == "" {
		c.dir = filepath.Join("tmp", fmt.Sprintf("torture-%d", c.seed))
	}
	var err error
	if c.dir, err = filepath.Abs(c.dir); err != nil {
		return err
	}
	if c.mail, err = filepath.Abs(c.mail); err != nil {
		return err
	}
	if err := rig.Supported(); err != nil {
		return err
	}
	if err := os.RemoveAll(c.dir); err != nil {
		return err
	}
	if err := os.MkdirAll(string(raceLog(c.dir)), 0o755); err != nil {
		return err
	}
	if err := os.WriteFile(bucketCredentials(c.dir), []byte(buckettest.S3Credentials), 0o600); err != nil {
		return err
	}
	if c.bin == "" {
		c.bin, err = rig.Variant{Faults: true, Race: c.race}.Build(ctx, c.dir)
	}
	return err
}

// checkProgram returns an error if the program lacks something that the run needs. It says whether the run can find data races.
func (c config) checkProgram(t *tally) error {
	v, err := rig.VariantOf(c.bin)
	switch {
	case err != nil:
		return err
	case !v.Faults:
		return fmt.Errorf("%s was built without -tags faults", c.bin)
	case v.Race:
		t.say("the nodes have the race detector")
	case c.race:
		return fmt.Errorf("%s was built without -race", c.bin)
	default:
		t.say("the nodes lack the race detector, so this run finds no data race: use -race")
	}
	return nil
}

// run tortures one cluster, and notes in t what went wrong. It returns only errors of the harness.
func run(ctx context.Context, cfg config, t *tally) (err error) {
	if err := cfg.complete(ctx); err != nil {
		return err
	}
	t.begun = time.Now() // without the build
	t.say("seed %d, %d nodes, %v", cfg.seed, cfg.nodes, cfg.duration)
	if err := cfg.checkProgram(t); err != nil {
		return err
	}
	var backups faultyBucket
	if cfg.directory { // nodes claim it as soon as they start
		if backups, err = faultybucket.MountDirectory(filepath.Join(cfg.dir, "backup")); err != nil {
			return err
		}
		defer backups.Close()
	}
	r, box, c, err := build(ctx, cfg, backups, t)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, box.close(), r.Close()) }()
	w := &workload{site: c, bin: cfg.bin, dir: cfg.dir, product: "torture", ledger: newLedger(), history: newHistory(), tally: t, pool: newPool()}
	if w.vendor, err = startVendor(ctx, c); err != nil {
		return err
	}
	defer w.vendor.server.Close()
	if cfg.bucket && !cfg.directory {
		backups, err = faultybucket.Start(ctx, r.Outside(), bucketCredentials(cfg.dir), cfg.seed, func(damage string) { t.count("bucket", damage) })
		if err != nil {
			return err
		}
		defer backups.Close()
	}
	if cfg.bucket {
		if err := useBucket(ctx, cfg, c, backups); err != nil {
			return err
		}
		w.bucket, w.purger = backups, newPurger(w, cfg.seed)
	}
	w.midway = c.midway
	err = torture(ctx, cfg, c, w, box)
	c.inspectLogs()
	inspectRaces(cfg.dir, t)
	if err == nil {
		report(cfg, t, w.history)
	}
	return err
}

// report says how it was, and keeps the evidence if a promise was broken.
func report(cfg config, t *tally, h *history) {
	bad, err := h.check(time.Minute)
	if err != nil {
		t.late("%v", err)
	}
	for _, b := range bad {
		path, err := b.draw(cfg.dir)
		t.bug("%s %s: no order of its %d operations explains the answers: %s %v", b.pkg.label(), b.pkg.id, len(b.ops), path, err)
		b.list(t.out)
	}
	t.say("%d operations in the history", h.len())
	t.print()
	if bugs, delays := t.violations(), t.exceeded(); len(bugs)+len(delays) > 0 {
		path := filepath.Join(cfg.dir, "history.txt")
		t.say("%d VIOLATIONS, %d time limits exceeded; evidence in %s, operations in %s %v; run again with -seed %d",
			len(bugs), len(delays), cfg.dir, path, h.dump(path), cfg.seed)
		for _, v := range append(bugs, delays...) {
			t.say("  %s", tail(v, 300))
		}
		return
	}
	t.say("nothing lost, nothing false, with seed %d", cfg.seed)
}
