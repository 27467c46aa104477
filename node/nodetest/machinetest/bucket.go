package machinetest

import (
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/internal/render"
	"symkeep/internal/store/bucket"
	"symkeep/internal/store/bucket/buckettest"
	"symkeep/node/nodetest/clustertest"
)

// BucketURL is the URL of every machine's bucket. Requests for it never reach a network.
var BucketURL = buckettest.S3URL("http://127.0.0.1:1")

// UntilDeleted is the time from a purge to the deletion of its objects, with a margin.
const UntilDeleted = catalog.PurgeBackupDelay + catalog.ObjectionTime + 15*time.Second

// WithBucket starts a new cluster with a new bucket that has versioning.
func WithBucket(t *testing.T) *Machine {
	t.Helper()
	m := Start(t)
	m.Server.Versioning.Store(true)
	m.Must(m.Backups.SetBucket(t.Context(), api.SetBucketRequest{URL: BucketURL}))
	return m
}

// WithDirectory starts a new cluster with a backup directory, and waits for its first backup.
func WithDirectory(t *testing.T) *Machine {
	t.Helper()
	m := New(t, buckettest.NewMemory())
	m.BackupDir = clustertest.MemoryDir(t)
	m.Boot().Until("a backup", func(st api.BucketStatus) bool { return st.Backup.Key != "" })
	return m
}

// Fork returns a stopped copy of a stopped machine, with its own copy of the bucket.
func (m *Machine) Fork() *Machine {
	m.T.Helper()
	twin := m.CopyWith(m.Server.Clone())
	var err error
	twin.Objects, err = twin.bucketLink().Open(BucketURL)
	m.Check(err)
	return twin
}

// Must returns the result of a bucket command that must succeed.
func (m *Machine) Must(st api.BucketStatus, err error) api.BucketStatus {
	m.T.Helper()
	m.Check(err)
	return st
}

// Until waits for a status of the bucket.
func (m *Machine) Until(what string, ok func(api.BucketStatus) bool) {
	m.T.Helper()
	m.Await(what, func() bool { return ok(m.Backups.Status()) })
}

// UntilProblem waits until the status has a problem with a text.
func (m *Machine) UntilProblem(text string) {
	m.T.Helper()
	m.Until("the problem "+text, func(st api.BucketStatus) bool { return strings.Contains(fmt.Sprint(st.Problems), text) })
}

// UntilWell waits for a backup without problems or waiting uploads.
func (m *Machine) UntilWell() {
	m.T.Helper()
	m.Until("a backup without problems", func(st api.BucketStatus) bool { return st.Backup.Key != "" && st.Waiting == 0 && len(st.Problems) == 0 })
}

// IsOK reports whether `symkeep bucket status` would find no fault.
func (m *Machine) IsOK() bool { return len(render.BucketFaults(m.Backups.Status())) == 0 }

// HasAlarm reports whether the catalog has an alarm of the machine.
func (m *Machine) HasAlarm(code catalog.AlarmCode) bool {
	_, stands := m.Alarms.Standing(m.ID.Node, code)
	return stands
}

// AwaitAlarm waits until the alarms contain all the texts.
func (m *Machine) AwaitAlarm(texts ...string) {
	m.T.Helper()
	isMissing := func(text string) bool { return !strings.Contains(fmt.Sprint(m.FSM.Alarms()), text) }
	m.Await(fmt.Sprintf("an alarm with %q", texts), func() bool { return !slices.ContainsFunc(texts, isMissing) })
}

// KeepLocal sets the time after which files become cold.
func (m *Machine) KeepLocal(d time.Duration) {
	m.T.Helper()
	m.Must(m.Backups.SetBucket(m.T.Context(), api.SetBucketRequest{KeepLocalMillis: new(d.Milliseconds()), AllowUnversioned: m.BackupDir != ""}))
}

// AwaitCopies waits until the disk and the catalog agree that the machine has 0 or 1 replicas of a file.
func (m *Machine) AwaitCopies(f File, want int) {
	m.T.Helper()
	m.Await(fmt.Sprint(want, " replicas"), func() bool { return m.Store.Has(f.Digest) == (want > 0) && len(m.Row(f).Holders) == want })
}

// BackUp requests a backup, and waits for it. The backup may be incomplete.
func (m *Machine) BackUp() {
	m.T.Helper()
	m.Must(m.Backups.StartBucketBackup(m.T.Context()))
	m.Until("a catalog", func(st api.BucketStatus) bool { return st.Upload.Index >= st.BackupAsked })
}

// CutDuringBackup starts a backup, and returns when the link was cut at the upload of an object whose key contains part.
func (m *Machine) CutDuringBackup(part string) {
	m.T.Helper()
	m.Link.cutAt.Store(part)
	m.Must(m.Backups.StartBucketBackup(m.T.Context()))
	m.Await("a cut link", m.Link.Cut.Load)
}

// Compare compares the bucket with the catalog.
func (m *Machine) Compare() catalog.BucketRun {
	m.T.Helper()
	m.Must(m.Backups.StartBucketCompare(m.T.Context()))
	m.Until("a comparison", func(st api.BucketStatus) bool { return st.Compare.Index >= st.CompareAsked })
	return m.FSM.Bucket().Compare
}

// CompareAll does what `bucket compare --all` does, and waits for the repairs.
func (m *Machine) CompareAll() catalog.BucketRun {
	m.T.Helper()
	m.Must(m.Backups.StartBucketProof(m.T.Context()))
	m.Until("a comparison and its repairs", func(st api.BucketStatus) bool {
		return st.Proof.Asked == 0 && st.Upload.Index >= st.BackupAsked && st.Missed == 0
	})
	time.Sleep(time.Second) // for the list of purges
	return m.FSM.Bucket().Compare
}

// List returns the keys of the objects with a prefix.
func (m *Machine) List(prefix string) (keys []string) {
	m.T.Helper()
	m.Check(m.Objects.List(m.T.Context(), prefix, func(o bucket.Object) error {
		keys = append(keys, o.Key)
		return nil
	}))
	return keys
}

// WantObjects expects that the bucket has n blobs.
func (m *Machine) WantObjects(n int) {
	m.T.Helper()
	if keys := m.List(catalog.BlobPrefix); len(keys) != n {
		m.T.Fatalf("the bucket has %q, want %d blobs", keys, n)
	}
}

// Read returns the content of an object.
func (m *Machine) Read(key string) string {
	m.T.Helper()
	body, _, err := m.Objects.Get(m.T.Context(), key, 0)
	m.Check(err)
	defer body.Close()
	data, err := io.ReadAll(body)
	m.Check(err)
	return string(data)
}

// Put writes an object.
func (m *Machine) Put(key, content string) {
	m.T.Helper()
	m.Check(m.Objects.Put(m.T.Context(), key, strings.NewReader(content), int64(len(content))))
}

// Flip damages the object of a file, or undoes that.
func (m *Machine) Flip(f File) {
	m.T.Helper()
	key := m.Row(f).ObjectKey()
	data := []byte(m.Read(key))
	data[len(data)-20] ^= 1
	m.Put(key, string(data))
}

// BreakObject makes an object "flipped", "truncated", "removed" or "unreadable".
func (m *Machine) BreakObject(rnd *rand.Rand, key, fault string) {
	m.T.Helper()
	data := []byte(m.Read(key))
	switch fault {
	case "flipped":
		data[rnd.IntN(len(data))] ^= 1 << rnd.IntN(8)
		m.Put(key, string(data))
	case "truncated":
		m.Put(key, string(data[:rnd.IntN(len(data))]))
	case "removed":
		m.Check(m.Objects.Delete(m.T.Context(), key))
	case "unreadable":
		m.Server.FailReads(key, http.StatusOK)
	default:
		m.T.Fatalf("unknown fault %q", fault)
	}
}
