package node

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/internal/render"
	"symkeep/internal/store/cab"
	"symkeep/internal/testenv/memnet"
	"symkeep/raftfsm"
)

func (m machine) awaitAdvice(command string) {
	m.t.Helper()
	m.until("the advice "+command, func(st api.BucketStatus) bool {
		return st.NotBackingUp != nil && strings.HasSuffix(st.NotBackingUp.Command, command)
	})
}

func TestBucketNotBackingUp(t *testing.T) {
	memnet.Simulate(t, func(t *testing.T) {
		owner, f := foundMachine(t, raftfsm.MaxFeature), breakpad(1, 300)
		owner.push("monday", f)
		owner.keepLocal(time.Second)
		owner.awaitCopies(f, 0)
		owner.push("just before the backup", breakpad(5, 300))
		owner.backUp()
		spare, _ := owner.restores(2, false)
		spare.boot().awaitAdvice("take-over --yes")
		failsCheck := func(m machine) bool { return render.BucketFaults(m.backups.Status())[0].Grave }
		if failsCheck(spare) || spare.hasAlarm(catalog.AlarmNotBackingUp) {
			t.Error("a drill without a push is reported as an error")
		}

		owner.push("tuesday", breakpad(2, 300))
		owner.backUp()
		spare.awaitAdvice("--data-dir NEW-DIR")
		spare.push("only on the spare", breakpad(3, 300))
		spare.awaitAlarm(string(catalog.AlarmNotBackingUp), "--despite-newer")
		awaitHealthy(t, spare.testNode)
		if !failsCheck(spare) {
			t.Error("a push that is not backed up passes the check")
		}

		spare.must(spare.c.TakeOverDespiteNewer(t.Context()))
		spare.awaitAlarm("two clusters are using this bucket")
		spare.until("the end of the alarm", func(api.BucketStatus) bool { return !spare.hasAlarm(catalog.AlarmNotBackingUp) })
		owner.awaitAdvice("--despite-newer") // a restore would lose tuesday
		owner.push("wednesday", breakpad(4, 300))
		owner.awaitAlarm(string(catalog.AlarmNotBackingUp))
	})
}

func TestBucketBackupOnFullDisk(t *testing.T) {
	memnet.Simulate(t, func(t *testing.T) {
		c := startBucketCluster(t, 3, func(cfg *Config) { cfg.fs = new(filledDisk) })
		full, _ := leaderOf(t, c.nodes...)
		for _, percent := range []float64{95, 99.5} {
			full.cfg.fs.(*filledDisk).fill(percent)
			c.backUp()
			leader, _ := leaderOf(t, c.nodes...)
			if handedOver, want := leader != full, percent > 99; handedOver != want {
				t.Errorf("at %.1f%%, the leader has handed over: %t, want %t", percent, handedOver, want)
			}
		}
	})
}

func TestRepairBlob(t *testing.T) {
	memnet.Simulate(t, func(t *testing.T) {
		m, lost, other := foundMachine(t, raftfsm.MaxFeature), breakpad(1, 300), breakpad(2, 300)
		m.push("first", lost, other)
		m.keepLocal(time.Second)
		m.awaitCopies(lost, 0)
		m.awaitCopies(other, 0)
		packed := m.read(m.row(lost).ObjectKey())
		m.objects.Delete(t.Context(), m.row(lost).ObjectKey())
		m.backUp()
		repair := func(d catalog.Digest, file string) error {
			return m.c.RepairBlob(t.Context(), d, strings.NewReader(file), int64(len(file)))
		}
		wantError(t, "truncated file", repair(lost.digest(), packed[:len(packed)-1]), catalog.ErrInvalid)
		wantError(t, "another blob", repair(lost.digest(), m.read(m.row(other).ObjectKey())), catalog.ErrInvalid)
		wantError(t, "unknown digest", repair(catalog.Digest{1}, packed), catalog.ErrNotFound)
		wantError(t, "compressed differently", repair(other.digest(), packAs(t, "renamed", other.bytes)), catalog.ErrConflict)
		m.serves(other)
		if err := repair(lost.digest(), packed); err != nil {
			t.Fatal(err)
		}
		m.serves(lost)
		m.backUp()
		m.restores(1, false)
	})
}

// packAs compresses data into a CAB file with the given member name.
func packAs(t *testing.T, name string, data []byte) string {
	t.Helper()
	file, err := os.Create(filepath.Join(t.TempDir(), "blob"))
	if err != nil {
		t.Fatal(err)
	}
	defer file.Close()
	w, err := cab.NewWriter(file, cab.Options{RawSize: int64(len(data)), Name: name})
	if err != nil {
		t.Fatal(err)
	}
	w.Write(data) // Close reports the error
	if _, err := w.Close(); err != nil {
		t.Fatal(err)
	}
	packed, err := os.ReadFile(file.Name())
	if err != nil {
		t.Fatal(err)
	}
	return string(packed)
}
