//go:build linux

package syncpoints_test

import (
	"cmp"
	"flag"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"testing"

	"golang.org/x/sync/errgroup"

	"symkeep/internal/testenv/fulltest"
)

var (
	seed     = flag.Uint64("seed", 1, "chooses the sample without the tag slow")
	patience = flag.Duration("patience", hangLimit, "how long to wait for each step")
)

var binary = os.Getenv("SYMKEEP_BIN")

const (
	sampledOperations = 2
	parallelTrials    = 8 // of each operation: trials mostly wait for elections, but their idle nodes use CPU time too
)

func TestSyncPoints(t *testing.T) {
	if binary == "" {
		binary = filepath.Join(t.TempDir(), "symkeep")
		defer func() { binary = "" }()
		if output, err := exec.CommandContext(t.Context(), "go", "build", "-o", binary, "symkeep/cmd/symkeep").CombinedOutput(); err != nil {
			t.Fatalf("go build: %v\n%s", err, output)
		}
	}
	random := rand.New(rand.NewPCG(*seed, 0))
	chosen := operations
	if !fulltest.Enabled {
		chosen = sample(random, slices.DeleteFunc(slices.Clone(operations), func(op operation) bool { return !op.sampled }), sampledOperations)
	}
	var waiting sync.WaitGroup
	defer waiting.Wait()
	for _, op := range chosen {
		test := func(t *testing.T) {
			var all []interruption
			for _, p := range findPoints(t, op) {
				for _, f := range faults {
					all = append(all, interruption{p, f})
				}
			}
			if !fulltest.Enabled {
				all = sample(random, all, 2)
			}
			interruptEach(t, op, all)
		}
		if op.waits {
			waiting.Go(func() { t.Run(op.name, test) })
		} else {
			t.Run(op.name, test)
		}
	}
}

type interruption struct {
	point point
	fault fault
}

func sample[T any](random *rand.Rand, list []T, n int) []T {
	random.Shuffle(len(list), func(i, j int) { list[i], list[j] = list[j], list[i] })
	return list[:min(n, len(list))]
}

// findPoints runs an operation without a fault.
func findPoints(t *testing.T, op operation) []point {
	tr := newTrial(t, point{}, fault{})
	op.run(tr)
	tr.injector.disarm()
	tr.stopCluster()
	isRepeatedProbe := func(p point) bool { return filepath.Base(p.file) == "probe" && p.n > 1 } // a node times its disk every second
	points := slices.DeleteFunc(tr.injector.points, isRepeatedProbe)
	if len(points) == 0 {
		t.Fatal("the operation has synced nothing")
	}
	slices.SortFunc(points, func(a, b point) int { return cmp.Or(cmp.Compare(a.file, b.file), a.n-b.n) })
	return points
}

// interruptEach runs a trial for each interruption. A trial may not reach its point, because timers cause some of the syncs.
func interruptEach(t *testing.T, op operation, all []interruption) {
	var tried, reached atomic.Int64
	var trials errgroup.Group
	trials.SetLimit(parallelTrials)
	for _, in := range all {
		trials.Go(func() error {
			t.Run(in.point.String()+"/"+in.fault.name, func(t *testing.T) {
				tr := newTrial(t, in.point, in.fault)
				defer func() {
					tried.Add(1)
					if tr.injector.hasHit() {
						reached.Add(1)
					}
				}()
				op.run(tr)
				tr.injector.disarm()
				tr.verify()
			})
			return nil
		})
	}
	trials.Wait()
	t.Logf("%d of %d trials have reached their point", reached.Load(), tried.Load())
	if int(tried.Load()) == len(all) && fulltest.Enabled && reached.Load() < tried.Load()/2 {
		t.Error("most points were not reached, so their names must depend on chance")
	}
}
