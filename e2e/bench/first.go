//go:build linux

package main

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"runtime"
	"strconv"
	"sync/atomic"
	"time"

	"github.com/klauspost/compress/flate"
	"golang.org/x/sync/errgroup"
	"golang.org/x/sys/unix"

	"symkeep/internal/store/cab"
)

const (
	firstWork = "hit, 50 MiB raw, first time"
	// firstFiles is how many files are asked for in turn, in each round.
	firstFiles = 12
	// firstTurns is how often: single answers differ by 6 %, and the target is close.
	firstTurns = 2
	// firstCache has room for so few of them that each one has left the cache when its turn
	// comes again, in bytes.
	firstCache = firstFiles / 2 * plainSize
)

// firstTime compares the first answer with raw bytes of a packed blob with how fast all
// processors inflate those bytes without any server: by the inflater that others use, and by our
// own. An answer takes so short that one which the machine disturbs is not rare: there are many,
// by a node whose cache is small. The client needs those processors too: how long it takes to
// unpack the blob while nginx sends it a file of that size, which is there already, is what a
// server that adds nothing to the work would take. The processor times show
// how much of an answer is unpacking, and how much is sending and the client.
func (s *stage) firstTime(ctx context.Context, t *table) error {
	dir := filepath.Join(s.cfg.dir, "first")
	if err := makeDirs(dir); err != nil {
		return err
	}
	var files []*file
	var deflated [][]deflatedGroup
	for i := range firstFiles {
		f, err := makeFile(filepath.Join(dir, fmt.Sprintf("first%d.debug", i)), plainSize, code(1000+i))
		if err != nil {
			return err
		}
		raw, err := os.ReadFile(f.path)
		if err != nil {
			return err
		}
		groups, err := deflate(raw)
		if err != nil {
			return err
		}
		files, deflated = append(files, f), append(deflated, groups)
	}
	n, err := startNode(ctx, s.cfg, "small-cache", "", "--cache-bytes", strconv.Itoa(firstCache))
	if err != nil {
		return err
	}
	defer n.stop()
	if err := n.push(ctx, dir); err != nil {
		return err
	}
	var speeds [5][]float64
	var spent [5]time.Duration
	for k := range firstTurns * s.cfg.rounds * firstFiles {
		f := files[k%firstFiles]
		for i, timed := range []func() (time.Duration, error){
			func() (time.Duration, error) { return fetchTime(n.addr, f.debuginfo()) },
			func() (time.Duration, error) { return unpackTime(n.blobPath(f)) },
			func() (time.Duration, error) { return s.unpackBeside(n.blobPath(f)) },
			func() (time.Duration, error) { return inflateTime(deflated[k%firstFiles]) },
			func() (time.Duration, error) { return fetchTime(n.addr, f.debuginfo()) }, // the cache has it
		} {
			if i > 1 && k%5 > 0 {
				continue // they are far from their targets, or have none
			}
			settle()
			before, err := n.withClient()
			if err != nil {
				return err
			}
			took, err := timed()
			if err != nil {
				return err
			}
			after, err := n.withClient()
			if err != nil {
				return err
			}
			speeds[i] = append(speeds[i], plainSize/1e6/took.Seconds())
			spent[i] += after - before
		}
	}
	each := func(i int) float64 { return spent[i].Seconds() * 1000 / float64(len(speeds[i])) }
	served, unpacked, both, inflated := median(speeds[0]), median(speeds[1]), median(speeds[2]), median(speeds[3])
	t.add(line{
		work: firstWork,
		values: []value{{"symkeep", served, "MB/s"},
			{"klauspost", inflated, fmt.Sprintf("MB/s inflated on %d processors", runtime.NumCPU())},
			{"unpacking", unpacked, "MB/s by our own inflater on as many"},
			{"both", both, "MB/s if nginx sends as many bytes meanwhile"},
			{"answer", each(0), "ms of processor time, the client's included"},
			{"unpacking", each(1), "ms of processor time"},
			{"sending", each(4), "ms of processor time for the same bytes from a file"}},
		checks: []check{{what: "x klauspost", got: served / inflated, bound: 0.9},
			{what: "x unpacking", got: served / unpacked, bound: 0.9},
			{what: "x both", got: served / both, bound: 0.9}},
	})
	return nil
}

// withClient is the processor time of the node and of this process.
func (n *node) withClient() (time.Duration, error) {
	own, _, err := n.processorTime()
	if err != nil {
		return 0, err
	}
	var u unix.Rusage
	err = unix.Getrusage(unix.RUSAGE_SELF, &u)
	return own + time.Duration(u.Utime.Nano()+u.Stime.Nano()), err
}

// unpackBeside is how long the blob at path takes to be unpacked while nginx sends as many
// bytes: until both are done.
func (s *stage) unpackBeside(path string) (time.Duration, error) {
	begun := time.Now()
	var g errgroup.Group
	g.Go(func() error {
		_, err := fetchTime(s.nginx.addr, s.plainCopy())
		return err
	})
	g.Go(func() error {
		_, err := unpackTime(path)
		return err
	})
	err := g.Wait()
	return time.Since(begun), err
}

// fetchTime is how long a client takes to get all of a file of plainSize.
func fetchTime(addr, path string) (time.Duration, error) {
	c, err := dialPlain(addr)
	if err != nil {
		return 0, err
	}
	defer c.close()
	begun := time.Now()
	n, err := c.get(path)
	took := time.Since(begun)
	if err == nil && n != plainSize {
		err = fmt.Errorf("GET %s: %d bytes, wanted %d", path, n, plainSize)
	}
	return took, err
}

// unpackTime is how long a blob takes to be unpacked.
func unpackTime(path string) (time.Duration, error) {
	f, err := os.Open(path)
	if err != nil {
		return 0, err
	}
	defer f.Close()
	info, err := f.Stat()
	if err != nil {
		return 0, err
	}
	r, err := cab.Open(f, info.Size())
	if err != nil {
		return 0, err
	}
	begun := time.Now()
	raw := r.Range(0, r.Info().RawSize)
	defer raw.Close()
	_, err = io.Copy(io.Discard, raw)
	return time.Since(begun), err
}

// inflateTime is how long all processors take to inflate them.
func inflateTime(groups []deflatedGroup) (time.Duration, error) {
	begun := time.Now()
	var next atomic.Int64
	var g errgroup.Group
	for range runtime.NumCPU() {
		g.Go(func() error {
			raw := make([]byte, cab.GroupSize)
			z := flate.NewReader(bytes.NewReader(nil))
			for i := next.Add(1) - 1; i < int64(len(groups)); i = next.Add(1) - 1 {
				if err := z.(flate.Resetter).Reset(bytes.NewReader(groups[i].packed), nil); err != nil {
					return err
				}
				if _, err := io.ReadFull(z, raw[:groups[i].size]); err != nil {
					return err
				}
			}
			return nil
		})
	}
	err := g.Wait()
	return time.Since(begun), err
}
