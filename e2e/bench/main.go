//go:build linux

// Command bench measures symkeep on this machine. `make bench` installs the programs that it needs, and runs it.
//
// It checks stable figures against their limits: wrong frames, sizes, bytes, counts and peak memory. It reports speeds as ratios to
// other programs, without a verdict. With -base, it instead compares the speed of two builds of symkeep.
//
// The table goes to standard output and to tmp/bench.txt. The exit status is 1 if a figure is past its limit, if a step is slower
// than in the base, or if a part could not be measured. All parts together need 45 GB of disk space.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"
)

// A config is one run.
type config struct {
	bin    string        // symkeep; built when empty
	dir    string        // for data; emptied first and removed afterwards
	out    string        // the table
	parts  string        // names, separated by commas or spaces; empty: all
	work   string        // in the names of the lines of the part serve, or of the programs of the part stacks; empty: all
	rounds int           // of each comparison with a peer
	shot   time.Duration // one load on one server
	keys   int           // in the catalog of the part index
	files  int           // in the catalog of the part years
	nights int           // of history in that catalog
	keep   string        // a directory that keeps that history for later runs; may be empty
	huge   int64         // bytes of the file of the part memory

	base  string // another build of symkeep to compare with; empty: measure the parts
	pairs int    // of each step of that comparison

	released string // the executable of the previous release, which some parts compare with

	scale int // percent of the full size of the files of the studio part, and of the bucket part's backup

	shareFiles int // on the larger file share of the share part

	messages int // in the backlog of the backlog part

	pushes int // measured in each series of the nightly and share parts
	builds int // stored before the nightly part measures lookups

	crashes string // a folder that keeps the crashes of the part stacks; empty: they are made for this run
	dumps   int    // of the part crashes
	seed    uint64 // of the programs and crashes that the part stacks makes
}

// limit is how long a part may take.
const limit = 2 * time.Hour

// A part measures some lines of the table.
type part struct {
	name string
	run  func(context.Context, config, *table) error
}

var parts = []part{
	{"serve", serve}, {"first", firstDownloads}, {"debuginfod", againstDebuginfod},
	{"pack", pack}, {"push", push}, {"memory", memory}, {"index", index}, {"years", tenYears},
	{"symbolicate", symbolicate}, {"stacks", stacks}, {"crashes", crashGroups}, {"groups", plantedBugs},
	{"bucket", bucketSpeed}, {"bucket-memory", withBucket((*bucketStage).hugeFile)},
	{"nightly", nightly}, {"farm", farm}, {"studio", studio}, {"share", shareLatency}, {"backlog", backlog},
	{"costs", costs},
}

func partNames() (names []string) {
	for _, p := range parts {
		names = append(names, p.name)
	}
	return names
}

// measure runs the part within the time limit.
func (p part) measure(ctx context.Context, cfg config, t *table) error {
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	err := p.run(ctx, cfg, t)
	if err != nil && errors.Is(ctx.Err(), context.DeadlineExceeded) {
		return fmt.Errorf("not done after %v, try fewer -rounds, -pairs or -keys: %w", limit, err)
	}
	return err
}

func main() {
	var cfg config
	flag.StringVar(&cfg.bin, "bin", "", "symkeep; built when empty")
	flag.StringVar(&cfg.dir, "dir", "tmp/bench", "for data; it is emptied")
	flag.StringVar(&cfg.out, "out", "tmp/bench.txt", "where the table goes, beside standard output")
	flag.StringVar(&cfg.parts, "parts", "", strings.Join(partNames(), ",")+"; empty: all")
	flag.StringVar(&cfg.base, "base", "", "another build of symkeep: compare the speed with it, instead of measuring the parts")
	flag.StringVar(&cfg.released, "released", "", "the previous release from scripts/build-commit.sh, for the parts push, nightly, farm, studio and backlog")
	flag.IntVar(&cfg.messages, "messages", 10_000, "number of queued notifications in the backlog part")
	flag.IntVar(&cfg.scale, "scale", 100, "size of the studio part's files and of the bucket part's backup, in percent")
	flag.IntVar(&cfg.pairs, "pairs", 17, "of each step, with -base")
	flag.StringVar(&cfg.work, "work", "", "measure only the lines of the part serve, or the programs of the parts stacks and groups, that contain this text, such as miss or gcc; "+
		"or one step of the part push: first, slow, pdb, tree or far; or of the part nightly: sources, binaries or lookups; "+
		"or of the studio part: pdb, gateway or cached; or of the bucket part: cold or directory; "+
		"or of the debuginfod part: deb, libc, core or build; "+
		"or of the costs part: assets, trips, abandoned, sources or trace; "+
		"or steps of the years part: push, lookups, snapshot, backup, retention, join; empty: all")
	flag.StringVar(&cfg.crashes, "crashes", "", "a folder in which the parts stacks and crashes keep their dumps, to use them again in the next run")
	flag.IntVar(&cfg.dumps, "dumps", 1000, "of the part crashes; at least 20")
	flag.Uint64Var(&cfg.seed, "seed", 1, "of the programs and crashes that the part stacks makes")
	flag.IntVar(&cfg.rounds, "rounds", 3, "of each comparison with a peer; the part serve runs three pairs in a round")
	flag.DurationVar(&cfg.shot, "shot", 2*time.Second, "one load on one server, in whole seconds")
	flag.IntVar(&cfg.keys, "keys", 5_000_000, "in the catalog of the part index")
	flag.IntVar(&cfg.files, "files", 5_000_000, "in the catalog of the part years")
	flag.IntVar(&cfg.nights, "nights", 3650, "length of the history in the years part")
	flag.StringVar(&cfg.keep, "history", "", "a directory in which the years part keeps its generated history, to use it again in the next run")
	flag.Int64Var(&cfg.huge, "huge", 6<<30, "bytes of the file of the parts memory and bucket-memory")
	flag.IntVar(&cfg.pushes, "pushes", 20, "number of pushes that the nightly and share parts measure in each series")
	flag.IntVar(&cfg.shareFiles, "share-files", 50_000, "number of files on the larger file share of the share part")
	flag.IntVar(&cfg.builds, "builds", 1000, "number of builds that the nightly part stores before it measures lookups")
	flag.Parse()
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	if err := run(ctx, cfg); err != nil {
		fmt.Fprintln(os.Stderr, "bench:", err)
		os.Exit(1)
	}
}

// run measures every part that is wanted; one that fails does not keep the others.
func run(ctx context.Context, cfg config) (err error) {
	wanted, err := cfg.wantedParts()
	if err != nil {
		return err
	}
	if err := cfg.complete(ctx); err != nil {
		return err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(cfg.dir)) }()
	t := newTable()
	var errs []error
	for _, p := range wanted {
		begun := time.Now()
		if err := p.measure(ctx, cfg, t); err != nil {
			errs = append(errs, fmt.Errorf("%s: %w", p.name, err))
			if ctx.Err() != nil {
				break
			}
		}
		fmt.Fprintf(os.Stderr, "bench: %s took %.0f s\n", p.name, time.Since(begun).Seconds())
	}
	text := t.String()
	fmt.Print(text)
	errs = append(errs, t.err(), os.MkdirAll(filepath.Dir(cfg.out), 0o755), os.WriteFile(cfg.out, []byte(text), 0o644))
	return errors.Join(errs...)
}

func (c config) wantedParts() (wanted []part, _ error) {
	switch {
	case c.base != "" && c.parts+c.work != "":
		return nil, errors.New("a comparison with a base always runs all its steps: leave out -parts and -work")
	case c.base != "" && c.pairs < minPairs:
		return nil, fmt.Errorf("%d pairs give no confidence interval, wanted at least %d", c.pairs, minPairs)
	case c.base != "":
		return []part{{"base", compareWithBase}}, nil
	case c.parts == "":
		return parts, nil
	}
	for name := range strings.SplitSeq(strings.ReplaceAll(c.parts, " ", ","), ",") {
		i := slices.Index(partNames(), name)
		if i < 0 {
			return nil, fmt.Errorf("unknown part %q, wanted one of %s", name, strings.Join(partNames(), ", "))
		}
		wanted = append(wanted, parts[i])
	}
	return wanted, nil
}

// complete makes the directory and the program.
func (c *config) complete(ctx context.Context) error {
	if c.rounds < 1 || c.shot < time.Second || c.keys < 1000 || c.huge < 1<<20 {
		return errors.New("wanted at least 1 round, shots of 1s, 1000 keys and a file of 1 MiB")
	}
	var err error
	if c.dir, err = filepath.Abs(c.dir); err != nil {
		return err
	}
	if err := errors.Join(os.RemoveAll(c.dir), os.MkdirAll(c.dir, 0o755)); err != nil {
		return err
	}
	if c.bin != "" {
		c.bin, err = filepath.Abs(c.bin)
		return err
	}
	c.bin = filepath.Join(c.dir, "symkeep")
	build := exec.CommandContext(ctx, "go", "build", "-trimpath", "-o", c.bin, "./cmd/symkeep")
	build.Env = append(os.Environ(), "CGO_ENABLED=0")
	if out, err := build.CombinedOutput(); err != nil {
		return fmt.Errorf("build symkeep: %w: %s", err, out)
	}
	return nil
}

// releasedBin returns the absolute path of the previous release.
func (c config) releasedBin() (string, error) {
	bin, err := exec.LookPath(c.released)
	if err != nil {
		return "", fmt.Errorf("-released must name the previous release, which `make bench` builds: %w", err)
	}
	return filepath.Abs(bin)
}
