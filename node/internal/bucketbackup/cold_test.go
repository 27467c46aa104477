package bucketbackup_test

import (
	"errors"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/internal/store/bucket/buckettest"
	"symkeep/internal/testenv/memnet"
	"symkeep/node/nodetest/machinetest"
)

func TestBucketIsGone(t *testing.T) {
	memnet.Simulate(t, func(t *testing.T) {
		c, f := machinetest.WithBucket(t), machinetest.NewFile(1, 3000)
		c.Push("first", f)
		c.BackUp()
		c.KeepLocal(time.Second)
		c.AwaitCopies(f, 0)
		c.Objects.Delete(t.Context(), c.Row(f).ObjectKey())
		_, err := c.Backups.SetBucket(t.Context(), api.SetBucketRequest{URL: buckettest.S3URL("http://127.0.0.1:2")})
		wantError(t, "an incomplete mirror", err, catalog.ErrConflict)

		for _, key := range c.List("") {
			c.Objects.Delete(t.Context(), key)
		}
		if err := c.Download(f); err == nil || errors.Is(err, catalog.ErrNotFound) {
			t.Errorf("download from an empty bucket = %v, want a failure that is no miss", err)
		}
		if time.Sleep(5 * time.Second); !c.Row(f).Cold {
			t.Errorf("a server without its disk has changed the row: %+v", c.Row(f))
		}

		c.Must(c.Backups.RemoveBucket(t.Context(), api.RemoveBucketRequest{LoseFiles: true}))
		c.Await("a lost blob", func() bool {
			lost, err := c.Blobs.Replicator.Lost(t.Context(), nil)
			return err == nil && lost.Needed == 1
		})
		c.Push("again", f)
		c.Serves(f)
		c.Await("no alarm", func() bool { return len(c.FSM.Alarms()) == 0 })
	})
}

func TestBucketMove(t *testing.T) {
	memnet.Simulate(t, func(t *testing.T) {
		m, f := machinetest.WithBucket(t), machinetest.NewFile(1, 300)
		m.Push("first", f)
		m.KeepLocal(time.Second)
		m.AwaitCopies(f, 0)
		m.BackUp()
		to := api.SetBucketRequest{URL: "s3://symbols-eu/moved?endpoint=http://127.0.0.1:1"}
		target, _ := m.Backups.Link.Open(to.URL)
		for _, key := range slices.Backward(m.List("")) { // the blob comes last
			wantError(t, "a copy without "+key, second(m.Backups.SetBucket(t.Context(), to)), catalog.ErrConflict)
			data := strings.NewReader(m.Read(key))
			target.Put(t.Context(), key, data, data.Size())
		}
		late := machinetest.NewFile(2, 300)
		m.Link.Delay.Store(int64(20 * time.Second))
		m.Push("during the move", late)
		time.Sleep(3 * time.Second)
		m.Link.Delay.Store(0)
		to.KeepLocalMillis = new(time.Hour.Milliseconds())
		m.Must(m.Backups.SetBucket(t.Context(), to))
		m.Objects.Delete(t.Context(), m.Row(f).ObjectKey())
		m.Until("ok", func(api.BucketStatus) bool { return m.IsOK() })
		if err := target.Verify(t.Context(), m.Row(late)); err != nil {
			t.Errorf("an upload to the old bucket counts for the new one: %v", err)
		}
		m.Serves(f)
	})
}

// TestBucketColdFileReadableAgain expects that a file whose reads failed during a comparison is not lost until the next one.
func TestBucketColdFileReadableAgain(t *testing.T) {
	memnet.Simulate(t, func(t *testing.T) {
		m, f := machinetest.WithBucket(t), machinetest.NewFile(1, 300)
		m.Push("cold", f)
		m.KeepLocal(time.Second)
		m.AwaitCopies(f, 0)
		m.Server.FailReads(m.Row(f).ObjectKey(), http.StatusInternalServerError)
		if run := m.Compare(); run.Bad != 1 {
			t.Fatalf("comparison = %+v, want a bad object", run)
		}
		m.Server.FailReads(m.Row(f).ObjectKey(), 0)
		m.BackUp()
		m.BackUp() // the first may have been running already
		if row, run := m.Row(f), m.FSM.Bucket().Upload; !row.InBucket || run.Lost > 0 {
			t.Errorf("blob = %+v after the backup %+v, want it in the bucket", row, run)
		}
	})
}
