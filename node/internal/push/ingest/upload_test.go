package ingest_test

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"testing/iotest"
	"time"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/internal/testenv/memnet"
	"symkeep/node/nodetest/partstest"
)

// errCut is why a body ends early.
var errCut = errors.New("cut by the test")

// TestResume: the acknowledged bytes of a broken upload need not be sent again, and
// no others can stand in for them.
func TestResume(t *testing.T) {
	memnet.Simulate(t, func(t *testing.T) {
		n := partstest.Start(t)
		f := partstest.Breakpad(3, 3<<20)
		id := n.Open("resume", f)
		size := int64(len(f.Bytes))
		cut := io.MultiReader(bytes.NewReader(f.Bytes[:2<<20]), iotest.ErrReader(errCut))
		if _, err := n.API.Upload(t.Context(), id, f.Digest(), 0, size, cut); err == nil {
			t.Fatal("upload of a body that breaks off succeeded")
		}
		var acked int64
		partstest.Eventually(t, 5*time.Second, func() bool { // the server reads what is on the way
			var complete bool
			var err error
			if acked, complete, err = n.API.UploadOffset(t.Context(), id, f.Digest()); err != nil || complete {
				t.Fatalf("UploadOffset = %d, complete %t, %v", acked, complete, err)
			}
			return acked >= 1<<20
		}, func() string { return fmt.Sprintf("%d bytes are acknowledged of 2 MiB sent", acked) })

		var err error
		partstest.Eventually(t, 20*time.Second, func() bool {
			_, err = n.API.Upload(t.Context(), id, f.Digest(), acked-1, size, bytes.NewReader(f.Bytes[acked-1:]))
			return !wasReset(err)
		}, func() string { return "every answer is lost" })
		partstest.WantError(t, "upload from another offset", err, catalog.ErrConflict)
		var r catalog.Receipt
		partstest.Eventually(t, 20*time.Second, func() bool { // as an agent does while the server still reads what was on the way
			if acked, _, err = n.API.UploadOffset(t.Context(), id, f.Digest()); err == nil {
				r, err = n.API.Upload(t.Context(), id, f.Digest(), acked, size, bytes.NewReader(f.Bytes[acked:]))
			}
			return !worthRetry(err)
		}, func() string { return fmt.Sprintf("the rest from %d on is refused: %v", acked, err) })
		if err != nil || r.Digest != f.Digest() || r.RawSize != size || len(r.Holders) != 1 {
			t.Fatalf("upload of the rest = %+v, %v", r, err)
		}
		n.Commit(id, f) // its upload finds the blob held
		if st := n.Await(id); st.State != catalog.StateGood {
			t.Fatalf("package is %s, want good", st.State)
		}
		n.Serves(f)
	})
}

// worthRetry reports whether an agent uploads again.
func worthRetry(err error) bool {
	return errors.Is(err, catalog.ErrConflict) || errors.Is(err, catalog.ErrUnavailable) || wasReset(err)
}

// wasReset reports whether the answer to an upload was lost. A server that answers
// before the body has come closes the connection, and a client that sends already,
// because the machine was slow, may find it reset, or closed, before it reads the answer.
func wasReset(err error) bool {
	return errors.Is(err, syscall.ECONNRESET) || errors.Is(err, syscall.EPIPE) || errors.Is(err, io.EOF)
}

// TestWrongBytes: bytes that are not those announced are refused with a reason, and
// the right ones are taken afterwards.
func TestWrongBytes(t *testing.T) {
	memnet.Simulate(t, func(t *testing.T) {
		n := partstest.Start(t)
		f := partstest.Breakpad(4, 1000)
		id := n.Open("wrong", f)
		other := bytes.Clone(f.Bytes)
		other[500]++
		_, err := n.API.Upload(t.Context(), id, f.Digest(), 0, int64(len(other)), bytes.NewReader(other))
		partstest.WantError(t, "upload of other bytes", err, catalog.ErrInvalid)
		if err == nil || !strings.Contains(errmsg.Line(err), f.Digest().String()) || !strings.Contains(errmsg.Line(err), "push again") {
			t.Errorf("upload of other bytes: error %q does not say what was announced and what to do", err)
		}
		_, err = n.API.Upload(t.Context(), id, f.Digest(), 0, int64(len(f.Bytes))+1, bytes.NewReader(append(other, 0)))
		partstest.WantError(t, "upload of another length", err, catalog.ErrInvalid)
		stranger := partstest.Breakpad(5, 1000)
		partstest.WantError(t, "upload of a file that is not listed", n.Upload(id, stranger), catalog.ErrNotFound)
		n.Commit(id, f)
		n.Await(id)
	})
}

// TestOneBlobTwice: an agent sends a file while another is half way through it.
func TestOneBlobTwice(t *testing.T) {
	memnet.Simulate(t, func(t *testing.T) {
		n := partstest.Start(t)
		f := partstest.Breakpad(6, 2<<20)
		size := int64(len(f.Bytes))
		first, second := n.Open("twice 1", f), n.Open("twice 2", f)
		persist := func(id catalog.PackageID, err error) error { // what agents do
			for worthRetry(err) {
				var acked int64
				if acked, _, err = n.API.UploadOffset(t.Context(), id, f.Digest()); err == nil && acked < size {
					_, err = n.API.Upload(t.Context(), id, f.Digest(), acked, size, bytes.NewReader(f.Bytes[acked:]))
				}
			}
			return err
		}
		half, came := make(chan struct{}), make(chan struct{})
		halfOnce, cameOnce := sync.OnceFunc(func() { close(half) }), sync.OnceFunc(func() { close(came) })
		var both sync.WaitGroup
		both.Go(func() {
			meet := readFunc(func([]byte) (int, error) { halfOnce(); <-came; return 0, io.EOF })
			body := io.MultiReader(bytes.NewReader(f.Bytes[:1<<20]), meet, bytes.NewReader(f.Bytes[1<<20:]))
			_, err := n.API.Upload(t.Context(), first, f.Digest(), 0, size, body)
			if err := persist(first, err); err != nil {
				t.Errorf("upload that another one came to: %v", err)
			}
		})
		both.Go(func() {
			<-half
			defer cameOnce()
			meet := readFunc(func([]byte) (int, error) { cameOnce(); return 0, io.EOF })
			_, err := n.API.Upload(t.Context(), second, f.Digest(), 0, size, io.MultiReader(meet, bytes.NewReader(f.Bytes)))
			cameOnce() // it may be refused from its header
			if err := persist(second, err); err != nil {
				t.Errorf("upload that came to another one: %v", err)
			}
		})
		both.Wait()
		for _, id := range []catalog.PackageID{first, second} {
			n.Commit(id, f)
			if st := n.Await(id); st.State != catalog.StateGood {
				t.Errorf("package is %s, want good", st.State)
			}
		}
		n.Serves(f)
	})
}

type readFunc func([]byte) (int, error)

func (r readFunc) Read(p []byte) (int, error) { return r(p) }

// TestTwoLengths: a package that lists a digest with a wrong length does not keep
// one that lists the right length from uploading, not even with a broken upload.
func TestTwoLengths(t *testing.T) {
	memnet.Simulate(t, func(t *testing.T) {
		n := partstest.Start(t)
		f := partstest.Breakpad(7, 2000)
		r, err := n.API.Open(t.Context(), api.OpenRequest{IdempotencyKey: "lengths", Product: "app", Version: "1"})
		if err != nil {
			t.Fatal(err)
		}
		wrong := f.Entry()
		wrong.Size += 10
		if _, err := n.API.AddFiles(t.Context(), r.Package, api.AddFilesRequest{Files: []api.FileEntry{wrong}}); err != nil {
			t.Fatal(err)
		}
		cut := io.MultiReader(bytes.NewReader(f.Bytes[:1000]), iotest.ErrReader(errCut))
		if _, err := n.API.Upload(t.Context(), r.Package, f.Digest(), 0, wrong.Size, cut); err == nil {
			t.Fatal("upload of a body that breaks off succeeded")
		}
		id := n.Open("lengths right", f)
		n.Commit(id, f)
		n.Await(id)
		if _, err = n.API.Commit(t.Context(), r.Package, api.CommitRequest{Files: 1}); err == nil {
			t.Error("commit of a file with a wrong length succeeded")
		}
	})
}

func TestCommitLacking(t *testing.T) {
	memnet.Simulate(t, func(t *testing.T) {
		n := partstest.Start(t)
		a, b := partstest.Breakpad(8, 100), partstest.Breakpad(9, 100)
		id := n.Open("lacking", a, b)
		if err := n.Upload(id, a); err != nil {
			t.Fatal(err)
		}
		r, err := n.API.Commit(t.Context(), id, api.CommitRequest{Files: 2})
		if err != nil || r.State != catalog.StateOpen || !slices.Equal(r.Lacking, []catalog.Digest{b.Digest()}) {
			t.Fatalf("commit without a blob = %+v, %v, want open, lacking %s", r, err, b.Digest())
		}
		if err := n.Upload(id, b); err != nil {
			t.Fatal(err)
		}
		_, err = n.API.Commit(t.Context(), id, api.CommitRequest{Files: 1})
		partstest.WantError(t, "commit of another number of files", err, catalog.ErrConflict)
		n.Commit(id, a, b)
		n.Await(id)
		again, err := n.API.Commit(t.Context(), id, api.CommitRequest{Files: 2})
		if err != nil || again.State == catalog.StateOpen {
			t.Errorf("second commit = %+v, %v, want the state it has come to", again, err)
		}
		partstest.WantError(t, "upload after the commit", n.Upload(id, partstest.Breakpad(10, 10)), catalog.ErrConflict)
	})
}

func TestIdempotency(t *testing.T) {
	memnet.Simulate(t, func(t *testing.T) {
		n := partstest.Start(t)
		a, b := partstest.Breakpad(11, 100), partstest.Breakpad(12, 100)
		id := n.Open("same", a)
		if again := n.Open("same", a); again != id {
			t.Errorf("second open under one key = %s, want %s", again, id)
		}
		_, err := n.API.AddFiles(t.Context(), id, api.AddFilesRequest{Files: []api.FileEntry{b.Entry()}})
		partstest.WantError(t, "another file under a number", err, catalog.ErrConflict)
		_, err = n.API.Open(t.Context(), api.OpenRequest{IdempotencyKey: "same", Product: "app", Version: "2"})
		partstest.WantError(t, "another version under one key", err, catalog.ErrConflict)
		_, err = n.API.Open(t.Context(), api.OpenRequest{Product: "app", Version: "2"})
		partstest.WantError(t, "open without a key", err, catalog.ErrInvalid)
	})
}

// TestSlowUploads: bodies that come slowly keep nobody from uploading, however many
// there are.
func TestSlowUploads(t *testing.T) {
	memnet.Simulate(t, func(t *testing.T) {
		n := partstest.Start(t)
		const many = 24 // three times as many as the node packs at once
		var files []partstest.File
		for i := range many {
			files = append(files, partstest.Breakpad(uint64(100+i), 200<<10))
		}
		id := n.Open("slow", files...)
		release := make(chan struct{})
		letGo := sync.OnceFunc(func() { close(release) })
		var begun, slow, other sync.WaitGroup
		defer func() {
			letGo()
			slow.Wait()
			other.Wait()
		}()
		for _, f := range files {
			begun.Add(1)
			slow.Go(func() {
				half := sync.OnceFunc(begun.Done)
				wait := readFunc(func([]byte) (int, error) { half(); <-release; return 0, io.EOF })
				body := io.MultiReader(bytes.NewReader(f.Bytes[:100<<10]), wait, bytes.NewReader(f.Bytes[100<<10:]))
				if _, err := n.API.Upload(t.Context(), id, f.Digest(), 0, int64(len(f.Bytes)), body); err != nil {
					t.Errorf("slow upload of %s: %v", f.Path, err)
				}
			})
		}
		begun.Wait()
		quick := make(chan struct{})
		other.Go(func() {
			defer close(quick)
			n.Push("quick", partstest.Breakpad(99, 1000))
		})
		partstest.Eventually(t, 30*time.Second, func() bool {
			select {
			case <-quick:
				return true
			default:
				return false
			}
		}, func() string { return fmt.Sprintf("a push waits for %d slow uploads", many) })
		other.Wait()
		letGo()
		slow.Wait()
		n.Commit(id, files...)
		n.Await(id)
	})
}
