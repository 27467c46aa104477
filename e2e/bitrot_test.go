//go:build linux && slow

package e2e

import (
	"bytes"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"symkeep/internal/catalog"
)

// flipBit changes one random bit of a file and leaves its modification time, as a
// disk does.
func flipBit(t testing.TB, path string) {
	t.Helper()
	info, err := os.Stat(path)
	if err != nil {
		t.Fatal(err)
	}
	f, err := os.OpenFile(path, os.O_RDWR, 0)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	var b [1]byte
	off := rand.Int64N(info.Size())
	if _, err := f.ReadAt(b[:], off); err != nil {
		t.Fatal(err)
	}
	b[0] ^= 1 << rand.IntN(8)
	if _, err := f.WriteAt(b[:], off); err != nil {
		t.Fatal(err)
	}
	// A running node may already have moved the damaged file to its quarantine.
	if err := os.Chtimes(path, time.Time{}, info.ModTime()); err != nil && !errors.Is(err, os.ErrNotExist) {
		t.Fatal(err)
	}
}

// TestBitRot flips a bit in many copies of a running node. Then readers ask
// that node for all of them. It also damages some that nobody asks for. No flipped bit is
// served; a scrub finds what the readers have not met; everything is put aside and
// whole again.
func TestBitRot(t *testing.T) {
	t.Parallel()
	const asked, unasked, readsPerSecond = 100, 20, 200
	c := newCluster(t, 3, nil)
	dir := filepath.Join(c.dir, "build")
	if err := os.Mkdir(dir, 0o755); err != nil {
		t.Fatal(err)
	}
	for i := range asked + unasked {
		size := rand.Int64N(128 << 10)
		if i%20 == 0 { // the damage may be met once the answer is under way
			size = 4 << 20
		}
		makeSym(t, dir, fmt.Sprintf("rot%03d", i), size)
	}
	res := mustPush(t, urls(c.nodes...), "rot", dir)
	c.waitHealthy(3)
	victim := c.others(c.leader())[0]

	keys := map[string]string{}
	var sums []string
	whole := map[string]string{} // SHA-256 of the packed file, by that of the blob
	for _, f := range res.Files {
		sum := f.SHA256.String()
		sums = append(sums, sum)
		whole[sum] = hashFile(t, victim.copyOf(sum))
		if len(sums) > asked {
			continue
		}
		for _, k := range f.Keys {
			keys["/"+k] = sum
			keys["/"+strings.TrimSuffix(k, "m")+"_"] = whole[sum] // foo.sy_ is the packed file itself
		}
	}
	if len(sums) != asked+unasked {
		t.Fatalf("%d blobs, want %d", len(sums), asked+unasked)
	}
	checkServed(t, keys, victim) // every one has been verified and sent whole before
	for _, sum := range sums {
		flipBit(t, victim.copyOf(sum))
	}
	// The readers start afterwards. Unlike a disk, flipBit also changes the cached pages that sendfile may be sending.
	readers := startLoad(t, victim.url(), readsPerSecond, 0, keys)
	begun, before := time.Now(), readers.read()
	readMore := func(n int) {
		t.Helper()
		eventually(t, fmt.Sprintf("%d reads since the bits were flipped", n), func() error {
			if got := readers.read() - before; got < n {
				return fmt.Errorf("%d reads", got)
			}
			return nil
		})
	}
	readMore(asked / 4)
	mustRun(t, 0, "", "cluster", "repl", "scrub", victim.name, "--server", c.nodes[0].url())
	for _, sum := range sums {
		eventually(t, "the damaged copy of "+sum+" is quarantined and replaced", func() error {
			if kept, _ := filepath.Glob(filepath.Join(victim.dir, "quarantine", sum+".*")); len(kept) == 0 {
				return errors.New("it is not in the quarantine")
			}
			b, err := os.ReadFile(victim.copyOf(sum))
			if err == nil && hashOf(t, bytes.NewReader(b)) != whole[sum] {
				err = errors.New("the copy differs from the original")
			}
			return err
		})
	}
	healed := time.Since(begun)
	readMore(4 * asked)
	read := readers.stop()
	read.mustBeRight(t, "readers at "+victim.name)
	t.Logf("%d copies found and healed within %v; readers: %v", len(sums), healed.Round(10*time.Millisecond), read)

	// A person is told, and says when the disk has been looked at. A number that is
	// still growing would raise the alarm again.
	eventually(t, "an alarm about the disk of "+victim.name+" that counts every copy", func() error {
		st, err := c.nodes[0].status()
		if err != nil {
			return err
		}
		for _, a := range st.Alarms {
			var found int
			if _, err := fmt.Sscanf(a.Text, "node "+victim.name+": corrupt replicas found in the last 24 hours: %d;", &found); err == nil && a.Code == catalog.AlarmSuspectDisk && found >= len(sums) {
				return nil
			}
		}
		return fmt.Errorf("alarms %v", st.Alarms)
	})
	mustRun(t, 0, "", "cluster", "alarms", "clear", victim.name, "--server", c.nodes[0].url())
	c.waitHealthy(3)
	checkServed(t, keys, c.nodes...)
	noPanics(t, c)
}
