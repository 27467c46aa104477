package machinetest

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"math/rand/v2"
	"os"
	"sync/atomic"
	"time"

	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/internal/store/cab"
	"symkeep/internal/symid"
	"symkeep/raftfsm"
)

// A File is the content of a push. No validator reads it.
type File struct {
	Name   string
	Data   []byte
	Digest catalog.Digest
}

// NewFile returns the file for a seed. It compresses to about half of its size.
func NewFile(seed uint64, size int) File {
	rnd := rand.New(rand.NewPCG(seed, 1))
	random := make([]byte, size/2)
	for i := range random {
		random[i] = byte(rnd.Uint32())
	}
	data := hex.AppendEncode(nil, random)
	return File{fmt.Sprintf("lib%d.pdb", seed), data, sha256.Sum256(data)}
}

func (f File) key() symid.Key {
	return symid.PDBKey(f.Name, symid.DebugID{GUID: symid.GUID(f.Digest[:16]), Age: 1})
}

// packages counts the packages of all machines, so that a clone never repeats an ID.
var packages atomic.Int64

// Open opens a package of the product app, and lists its files.
func (m *Machine) Open(version string, labels map[string]string, files ...File) catalog.PackageID {
	m.T.Helper()
	id := catalog.PackageID(fmt.Sprintf("01JD3Z%020d", packages.Add(1)))
	add := raftfsm.AddFiles{Package: id}
	for _, f := range files {
		add.Files = append(add.Files, raftfsm.FileEntry{Path: f.Name, Size: int64(len(f.Data)), SHA256: f.Digest})
	}
	m.Commit(raftfsm.OpenPackage{
		ID: id, IdempotencyKey: string(id), Product: "app", Version: version, Labels: labels,
		LeaseMillis: catalog.PackageLease.Milliseconds(), At: time.Now().UTC(),
	}, add)
	return id
}

// Push stores a good package.
func (m *Machine) Push(version string, files ...File) catalog.PackageID {
	m.T.Helper()
	return m.Finish(m.Open(version, nil, files...), files...)
}

// Finish stores the files of an open package, and records that it is good.
func (m *Machine) Finish(id catalog.PackageID, files ...File) catalog.PackageID {
	m.T.Helper()
	var receipts []catalog.Receipt
	var reports []catalog.FileReport
	for _, f := range files {
		if len(m.Row(f).Holders) == 0 {
			receipts = append(receipts, m.store(f))
		}
		reports = append(reports, catalog.FileReport{No: len(reports), Kind: catalog.KindPDB, Keys: []catalog.RankedKey{{Key: f.key(), Rank: 5}}})
	}
	if len(receipts) > 0 {
		m.Commit(raftfsm.PutReceipts{Receipts: receipts})
	}
	m.Commit(raftfsm.CommitPackage{Package: id, Files: len(files), At: time.Now().UTC()})
	token := m.Commit(raftfsm.ClaimValidation{Package: id, Node: m.ID.Node}).Index
	m.Commit(raftfsm.AddKeys{Package: id, Token: token, Reports: reports})
	m.Commit(raftfsm.RecordVerdict{Package: id, Token: token, Files: len(files), At: time.Now().UTC()})
	return id
}

func (m *Machine) store(f File) catalog.Receipt {
	m.T.Helper()
	size := int64(len(f.Data))
	staged, err := m.Store.Create(size)
	m.Check(err)
	defer staged.Abort()
	entry, err := staged.Commit(m.Pack(staged, f))
	m.Check(err)
	return catalog.Receipt{Digest: f.Digest, RawSize: size, Packed: entry.Packed, Holders: []catalog.NodeID{m.ID.Node}}
}

// Pack compresses a file as a node stores it. The result depends on the file's name.
func (m *Machine) Pack(to cab.File, f File) cab.Info {
	m.T.Helper()
	w, err := cab.NewWriter(to, cab.Options{RawSize: int64(len(f.Data)), Name: f.Name, Workers: 1})
	m.Check(err)
	_, err = w.Write(f.Data)
	m.Check(err)
	info, err := w.Close()
	m.Check(err)
	return info
}

// Purge purges a package, as an operator would.
func (m *Machine) Purge(id catalog.PackageID) {
	m.T.Helper()
	m.Commit(raftfsm.PurgePackage{Package: id, At: time.Now().UTC()})
}

// Row returns the catalog's row for the blob of a file, or the zero value.
func (m *Machine) Row(f File) catalog.Blob {
	b, _ := m.FSM.Blob(f.Digest)
	return b
}

// Download looks a file up by its key, and verifies all its bytes. The error wraps catalog.ErrNotFound if a debugger would get a 404.
func (m *Machine) Download(f File) error {
	found, ok, err := m.FSM.Find([]symid.Key{f.key()})
	if err != nil {
		return err
	}
	if !ok {
		return errmsg.Errorf(catalog.ErrNotFound, "no package has the key of %s", f.Name)
	}
	blob, err := m.Blobs.Replicator.Open(m.T.Context(), found.Digest)
	if err != nil {
		return err
	}
	defer blob.Close()
	info, err := cab.VerifyRaw(m.T.Context(), blob, blob.Size())
	if err == nil && info.RawSHA256 != f.Digest {
		return fmt.Errorf("the blob of %s has another content", f.Name)
	}
	return err
}

// Serves expects that a file can be downloaded.
func (m *Machine) Serves(f File) {
	m.T.Helper()
	if err := m.Download(f); err != nil {
		m.T.Errorf("download of %s: %v", f.Name, err)
	}
}

// Spoil changes one bit near the end of a file on the disk.
func (m *Machine) Spoil(path string) {
	m.T.Helper()
	data, err := os.ReadFile(path)
	m.Check(err)
	data[len(data)-40] ^= 8
	m.Check(os.WriteFile(path, data, 0o600))
}
