package backup_test

import (
	"bytes"
	"compress/gzip"
	"errors"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/raft"
	"github.com/klauspost/compress/zstd"
	bolt "go.etcd.io/bbolt"

	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/raftfsm"
	"symkeep/raftfsm/backup"
	"symkeep/raftfsm/sample"
	"symkeep/raftfsm/schema"
)

var at = time.Date(2026, 5, 17, 8, 30, 0, 0, time.UTC)

const (
	blobs   = 4
	blobLen = 89 // bytes of the file for each
)

// openCatalog opens a catalog until the end of the test.
func openCatalog(t testing.TB, path string) *raftfsm.FSM {
	t.Helper()
	fsm, err := raftfsm.Open(path)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := fsm.Close(); err != nil { // waits forever if a transaction is still open
			t.Error(err)
		}
	})
	return fsm
}

// filled returns a catalog with two packages of two blobs each.
func filled(t testing.TB) *raftfsm.FSM {
	t.Helper()
	fsm := openCatalog(t, filepath.Join(t.TempDir(), "fsm.db"))
	if err := sample.Fill(fsm, blobs/2, at); err != nil {
		t.Fatal(err)
	}
	return fsm
}

// begin begins a backup that the end of the test closes.
func begin(t testing.TB, fsm *raftfsm.FSM) *backup.Writer {
	t.Helper()
	b, err := backup.New(fsm, at)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(b.Close)
	return b
}

func write(t testing.TB, b *backup.Writer) []byte {
	t.Helper()
	var out bytes.Buffer
	if n, err := b.WriteTo(&out); err != nil || n != int64(out.Len()) || n != b.Size() {
		t.Fatalf("WriteTo = %d, %v, wrote %d bytes, Size = %d", n, err, out.Len(), b.Size())
	}
	return out.Bytes()
}

// TestBackup reads back what was written: the catalog, and every blob that it needs.
func TestBackup(t *testing.T) {
	fsm := filled(t)
	file := write(t, begin(t, fsm))
	var got []backup.Blob
	info, err := backup.Verify(bytes.NewReader(file), func(b backup.Blob) error {
		got = append(got, b)
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	if info.Info != fsm.Info() || !info.Created.Equal(at) || info.Blobs != blobs || info.BlobBytes != blobs*500 || len(got) != blobs {
		t.Errorf("info = %+v with %d blobs, want %+v and %d blobs", info, len(got), fsm.Info(), blobs)
	}
	for _, b := range got {
		row, err := fsm.Blob(b.Digest)
		if err != nil || row.Packed != b.Packed || row.Gen != b.Gen || row.RawSize != b.RawSize {
			t.Errorf("blob %+v, the catalog says %+v, %v", b, row, err)
		}
	}
	snapshot, err := backup.Catalog(bytes.NewReader(file))
	if err != nil {
		t.Fatal(err)
	}
	restored := openCatalog(t, filepath.Join(t.TempDir(), "fsm.db"))
	if err := restored.Restore(io.NopCloser(snapshot)); err != nil {
		t.Fatal(err)
	}
	if again := write(t, begin(t, restored)); !bytes.Equal(again, file) {
		t.Error("a backup of the restored catalog has other bytes")
	}
	stop := errors.New("enough")
	if _, err := backup.Verify(bytes.NewReader(file), func(backup.Blob) error { return stop }); !errors.Is(err, stop) {
		t.Errorf("Verify = %v, want the error of the callback", err)
	}
}

// push adds a package with one blob to a filled catalog.
func push(t *testing.T, fsm *raftfsm.FSM) {
	t.Helper()
	id, d := catalog.NewPackageID(at), catalog.Digest{1}
	packed := catalog.Packed{SHA256: d, Size: 500, Container: catalog.ContainerCab}
	for _, c := range []raftfsm.Command{
		raftfsm.OpenPackage{ID: id, IdempotencyKey: "late", Product: "app", Version: "1", LeaseMillis: 1000, At: at},
		raftfsm.AddFiles{Package: id, Files: []raftfsm.FileEntry{{Path: "a.pdb", Size: 1000, SHA256: d}}},
		raftfsm.PutReceipts{Receipts: []catalog.Receipt{{Digest: d, RawSize: 1000, Packed: packed, Holders: []catalog.NodeID{fsm.Members()[0].ID}}}},
	} {
		b, err := raftfsm.Encode(c)
		if err != nil {
			t.Fatal(err)
		}
		entry := &raft.Log{Index: fsm.AppliedIndex() + 1, Term: 1, Type: raft.LogCommand, Data: b}
		if err := fsm.Apply(entry).(raftfsm.Result).AsError(); err != nil {
			t.Fatal(err)
		}
	}
}

// TestBackupBesideApply checks that a backup has the catalog of one log index, although commands are applied
// before it is written.
func TestBackupBesideApply(t *testing.T) {
	fsm := filled(t)
	want := fsm.Info()
	b := begin(t, fsm)
	push(t, fsm)
	if info, err := backup.Verify(bytes.NewReader(write(t, b)), nil); err != nil || info.Info != want || info.Blobs != blobs {
		t.Errorf("backup = %+v, %v, want %+v and %d blobs", info, err, want, blobs)
	}
	if got := begin(t, fsm).Info(); got.Info != fsm.Info() || got.Blobs != blobs+1 {
		t.Errorf("next backup = %+v, want %+v and %d blobs", got, fsm.Info(), blobs+1)
	}
}

// A disk accepts this number of bytes, and is full then.
type disk int

var errFull = errors.New("no space left on device")

func (d *disk) Write(p []byte) (int, error) {
	if len(p) > int(*d) {
		return 0, errFull
	}
	*d -= disk(len(p))
	return len(p), nil
}

func TestBackupFullDisk(t *testing.T) {
	b := begin(t, filled(t))
	full := disk(b.Size() / 2)
	if _, err := b.WriteTo(&full); !errors.Is(err, errFull) {
		t.Errorf("WriteTo a full disk = %v, want its error", err)
	}
}

// TestBackupUnreadable checks that there is no backup if a row cannot be read, and that the catalog still
// works.
func TestBackupUnreadable(t *testing.T) {
	path := filepath.Join(t.TempDir(), "fsm.db")
	fsm := openCatalog(t, path)
	if err := errors.Join(sample.Fill(fsm, blobs/2, at), fsm.Close()); err != nil {
		t.Fatal(err)
	}
	db, err := bolt.Open(path, 0o600, &bolt.Options{Timeout: time.Second})
	if err != nil {
		t.Fatal(err)
	}
	err = db.Update(func(tx *bolt.Tx) error {
		rows := tx.Bucket(schema.BucketBlobs)
		k, _ := rows.Cursor().First()
		return rows.Put(k, []byte{1})
	})
	if err := errors.Join(err, db.Close()); err != nil {
		t.Fatal(err)
	}
	fsm = openCatalog(t, path)
	if b, err := backup.New(fsm, at); !errors.Is(err, schema.ErrDamaged) || !errors.Is(err, catalog.ErrUnavailable) || b != nil {
		t.Errorf("New = %v, %v, want an error by which another member is asked", b, err)
	}
	push(t, fsm)
}

// TestVerifyDamaged checks that a file is refused if it is too short, too long or changed anywhere, and that
// the error says what to do.
func TestVerifyDamaged(t *testing.T) {
	file := write(t, begin(t, filled(t)))
	refused := func(in []byte, what string, at int) {
		t.Helper()
		_, err := backup.Verify(bytes.NewReader(in), nil)
		if !errors.Is(err, backup.ErrUnusable) || !strings.Contains(errmsg.Line(err), "use") {
			t.Errorf("%s at %d: Verify = %v, want ErrUnusable and what to do", what, at, err)
		}
	}
	for n := 0; n < len(file); n += max(1, min(n, len(file)-n)/7) {
		refused(file[:n], "cut", n)
	}
	refused(append(bytes.Clone(file), 0), "longer", len(file))
	for at := 0; at < len(file); at += 1 + at/40 {
		bad := bytes.Clone(file)
		bad[at] ^= 4
		refused(bad, "flipped", at)
	}
	for at := len(file) - 32 - 2*blobLen; at < len(file); at++ {
		bad := bytes.Clone(file)
		bad[at] ^= 0x80
		refused(bad, "flipped", at)
	}
}

// TestVerifyGolden reads a backup that release 08e4caf wrote. The file is kept forever.
func TestVerifyGolden(t *testing.T) {
	f, err := os.Open(filepath.Join("testdata", "backup-v1.gz"))
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	file, err := gzip.NewReader(f)
	if err != nil {
		t.Fatal(err)
	}
	var got []backup.Blob
	info, err := backup.Verify(file, func(b backup.Blob) error {
		got = append(got, b)
		return nil
	})
	hash, _ := catalog.ParseDigest("742e93a757b3bb59d1693e36c09c49a5fbbca13f1845ab62b8fda3449ce9f251")
	want := backup.Info{
		Info:    raftfsm.Info{Schema: 1, ClusterID: "6f0e1d4e-3f9b-4f58-9d0a-0d8f5c2f3a11", AppliedIndex: 29, AppliedTerm: 1, Feature: 4, Hash: hash},
		Created: at, SnapshotSize: 57512, Blobs: 4, BlobBytes: 2000,
	}
	if err != nil || info != want {
		t.Errorf("info = %+v, %v, want %+v", info, err, want)
	}
	var all []backup.Blob
	for n := range 4 {
		all = append(all, backup.Blob{Digest: catalog.Digest{0: byte(38 + 37*n), 31: byte(1 + n)}, Gen: 1, RawSize: int64(1001 + n),
			Packed: catalog.Packed{SHA256: catalog.Digest{0: byte(174 + 37*n), 1: 3, 31: byte(233 + n)}, Size: 500, Container: catalog.ContainerCab}})
	}
	if !slices.Equal(got, all) {
		t.Errorf("blobs = %+v, want %+v", got, all)
	}
}

func FuzzVerify(f *testing.F) {
	whole := write(f, begin(f, filled(f)))
	f.Add(uint32(3), []byte("x"), uint32(len(whole)))
	f.Add(uint32(50), []byte{1, 2, 3}, uint32(len(whole)))
	f.Add(uint32(60), bytes.Repeat([]byte{255}, 8), uint32(240))
	f.Fuzz(func(t *testing.T, at uint32, patch []byte, size uint32) {
		in := bytes.Clone(whole)
		copy(in[min(int(at), len(in)):], patch)
		in = in[:min(int(size), len(in))]
		_, err := backup.Verify(bytes.NewReader(in), nil)
		if same := bytes.Equal(in, whole); same != (err == nil) || (err != nil && !errors.Is(err, backup.ErrUnusable)) {
			t.Errorf("Verify = %v of a file that is whole: %v", err, same)
		}
	})
}

func TestBackupWithoutScan(t *testing.T) {
	fsm := filled(t)
	want := begin(t, fsm).Info()
	backup.SkipScan(t)
	got, err := backup.Verify(bytes.NewReader(write(t, begin(t, fsm))), nil)
	if err != nil || got.Blobs != want.Blobs || got.BlobBytes != want.BlobBytes {
		t.Errorf("Verify = %+v, %v, want %+v", got, err, want)
	}
}

func TestVerifyCompressed(t *testing.T) {
	encoder, _ := zstd.NewWriter(nil)
	file := encoder.EncodeAll(write(t, begin(t, filled(t))), nil)
	if info, err := backup.Verify(bytes.NewReader(file), nil); err != nil || info.Blobs != blobs {
		t.Fatalf("Verify = %+v, %v, want %d blobs", info, err, blobs)
	}
	for _, size := range []int{0, 3, 4, 9, len(file) / 2, len(file) - 1} {
		if _, err := backup.Verify(bytes.NewReader(file[:size]), nil); !errors.Is(err, backup.ErrUnusable) {
			t.Errorf("Verify of %d of %d bytes = %v, want ErrUnusable", size, len(file), err)
		}
	}
}
