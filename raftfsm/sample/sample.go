// Package sample fills a catalog with many packages, as a company would push them, so that tests can measure
// pages and requests. It does not store files, so a cluster that checks for them reports them as lost.
package sample

import (
	"encoding/binary"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/hashicorp/raft"

	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/internal/symid"
	"symkeep/raftfsm"
)

// Products and Modules are how many different products, and modules of each, the packages have.
const (
	Products = 40
	Modules  = 25
)

const batch = 500 // packages that are applied together

// Fill adds n packages to a catalog, pushed at equal distances during the 300 days before now. Each has two PDB files. Of 100
// packages, 8 are failed and 2 deleted. A catalog that has no cluster gets one with one member.
func Fill(fsm *raftfsm.FSM, n int, now time.Time) error { return FillProducts(fsm, n, Products, now) }

// FillProducts is Fill with another number of products.
func FillProducts(fsm *raftfsm.FSM, n, products int, now time.Time) error {
	return FillAtLevel(fsm, n, products, raftfsm.PreviousFeature, now)
}

// FillAtLevel is FillProducts with a choice of the feature level.
func FillAtLevel(fsm *raftfsm.FSM, n, products, feature int, now time.Time) error {
	f := filler{fsm: fsm, products: products, index: fsm.AppliedIndex()}
	if fsm.ClusterID() == "" {
		f.add(raftfsm.CreateCluster{ClusterID: "6f0e1d4e-3f9b-4f58-9d0a-0d8f5c2f3a11", At: now, Settings: catalog.Settings{Replicas: 1}})
		f.add(raftfsm.RaiseFeature{Level: raftfsm.MinFeature})
		f.add(raftfsm.PutMember{Member: catalog.Member{ID: "11111111-1111-4111-8111-111111111111", Name: "n1", PeerAddr: "127.0.0.1:8481",
			HTTPAddr: "127.0.0.1:8480", GossipAddr: "127.0.0.1:8482", Version: "1.0"}})
		f.apply()
	}
	f.add(raftfsm.RaiseFeature{Level: feature})
	f.apply()
	if len(fsm.Members()) == 0 {
		return errors.Join(f.err, errmsg.Errorf(catalog.ErrConflict, "the catalog has no member"))
	}
	f.node = fsm.Members()[0].ID
	distance := 300 * 24 * time.Hour / time.Duration(n)
	for i := range n {
		f.push(i, now.Add(-distance*time.Duration(n-i)))
		if i%batch == batch-1 || i == n-1 {
			f.apply()
		}
		if f.err != nil {
			return f.err
		}
	}
	return nil
}

// Apply applies one command to a catalog.
func Apply(fsm *raftfsm.FSM, c raftfsm.Command) error {
	f := filler{fsm: fsm, index: fsm.AppliedIndex()}
	f.add(c)
	f.apply()
	return f.err
}

// Key returns the key of a module of package i.
func Key(i, module int) symid.Key {
	name := fmt.Sprintf("%s-%d.pdb", []string{"core", "ui", "net", "render", "tools"}[module%5], module)
	var id symid.DebugID
	binary.BigEndian.PutUint64(id.GUID[:], uint64(i)+1)
	binary.BigEndian.PutUint64(id.GUID[8:], uint64(module)+1)
	id.Age = 1
	return symid.PDBKey(name, id)
}

type filler struct {
	fsm   *raftfsm.FSM
	node  catalog.NodeID
	index uint64
	logs  []*raft.Log
	err   error

	products int
}

// add appends a command to the log and returns its index.
func (f *filler) add(c raftfsm.Command) uint64 {
	b, err := raftfsm.Encode(c)
	f.err = errors.Join(f.err, err)
	f.index++
	f.logs = append(f.logs, &raft.Log{Index: f.index, Term: 1, Type: raft.LogCommand, Data: b})
	return f.index
}

func (f *filler) apply() {
	if f.err != nil {
		return
	}
	for _, r := range f.fsm.ApplyBatch(f.logs) {
		if err := r.(raftfsm.Result).AsError(); err != nil && f.err == nil {
			f.err = err
		}
	}
	f.logs = nil
}

func (f *filler) push(i int, at time.Time) {
	id := catalog.NewPackageID(at)
	branch := []string{"main", "main", "main", "release/1.2", "feature/fast-start"}[i/7%5]
	f.add(raftfsm.OpenPackage{ID: id, IdempotencyKey: fmt.Sprintf("build-%d", i), Product: fmt.Sprintf("product-%02d", i%f.products),
		Version: fmt.Sprintf("1.%d.%d", i/10_000, i), Labels: map[string]string{"branch": branch, "commit": fmt.Sprintf("%040x", i)},
		LeaseMillis: raftfsm.MaxTick, At: at,
		Origin: &catalog.Origin{Addr: "192.0.2.7", User: fmt.Sprintf("user%d", i/3%50), Host: fmt.Sprintf("build%d", i%9), Job: fmt.Sprintf("https://ci.example.org/job/%d", i)}})
	add, put, keys := raftfsm.AddFiles{Package: id}, raftfsm.PutReceipts{}, raftfsm.AddKeys{Package: id}
	for no := range 2 {
		key := Key(i, i/Products%Modules+no)
		d := catalog.Digest(append([]byte(key.ID[:16]), key.ID[:16]...))
		size := int64(1<<20 + i)
		add.Files = append(add.Files, raftfsm.FileEntry{Path: "bin/" + key.Name, Size: size, SHA256: d})
		put.Receipts = append(put.Receipts, catalog.Receipt{Digest: d, RawSize: size, Holders: []catalog.NodeID{f.node},
			Packed: catalog.Packed{SHA256: d, Size: 500, Container: catalog.ContainerCab}})
		keys.Reports = append(keys.Reports, catalog.FileReport{No: no, Kind: catalog.KindPDB, Arch: "x86_64",
			IDs: []catalog.IDs{{DebugID: strings.Split(key.Paths()[0], "/")[1]}}, Keys: []catalog.RankedKey{{Key: key, Rank: 5}}})
	}
	f.add(add)
	f.add(put)
	f.add(raftfsm.CommitPackage{Package: id, Files: 2, At: at})
	keys.Token = f.add(raftfsm.ClaimValidation{Package: id, Node: f.node})
	f.add(keys)
	verdict := raftfsm.RecordVerdict{Package: id, Token: keys.Token, Files: 2, At: at.Add(time.Minute)}
	if i%100 >= 92 {
		verdict.Findings = []catalog.Finding{{Code: "PDB-TRUNC", Severity: catalog.Error, Message: "file ends at 12 bytes, 4096 were expected: build it again"}}
	}
	f.add(verdict)
	if i%50 == 7 {
		f.add(raftfsm.DeletePackage{Package: id, By: "ann", At: at.Add(time.Hour)})
	}
}
