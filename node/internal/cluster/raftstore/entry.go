package raftstore

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"runtime/debug"
	"time"

	"github.com/hashicorp/raft"
	raftboltdb "github.com/hashicorp/raft-boltdb/v2"
	bolt "go.etcd.io/bbolt"

	"symkeep/internal/errmsg"
	"symkeep/internal/render/remedy"
)

// ErrDamaged says that the log does not contain what was written to it.
var ErrDamaged = errors.New("raft log is corrupt")

// lockTimeout is how long Open waits for another process to close the log.
const lockTimeout = 2 * time.Second

// openLog opens or creates the file of the log. If the file has a page that bbolt cannot have written, the error wraps
// ErrDamaged, and the process may keep the file open.
func openLog(path string) (store *raftboltdb.BoltStore, err error) {
	defer debug.SetPanicOnFault(debug.SetPanicOnFault(true))
	defer func() {
		if r := recover(); r != nil {
			err = fmt.Errorf("%v: %w", r, ErrDamaged)
		}
		if errors.Is(err, ErrDamaged) {
			store, err = nil, adviseOnDamage(err)
		}
	}()
	if err := checkPages(path); err != nil {
		return nil, err
	}
	return raftboltdb.New(raftboltdb.Options{
		Path:        path,
		BoltOptions: &bolt.Options{NoFreelistSync: true, FreelistType: bolt.FreelistMapType, Timeout: lockTimeout},
	})
}

// adviseOnDamage adds to an error about a damaged catalog or log what the operator should do.
func adviseOnDamage(err error) error {
	return errmsg.Advise(err, remedy.Say("check the disk; a member of a larger cluster can move its data directory aside and join as a new node"))
}

// checksumVersion is the first byte of the stored checksum of an entry.
const checksumVersion = 1

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// addChecksum returns a copy of an entry with a checksum, because neither raft-boltdb nor bbolt stores one. The checksum is
// in Extensions, a field that Raft does not use itself. raftfsm/FORMAT.md describes it.
func addChecksum(e *raft.Log) *raft.Log {
	stored := *e
	stored.Extensions = binary.BigEndian.AppendUint32([]byte{checksumVersion}, checksum(e))
	return &stored
}

// removeChecksum verifies the checksum of an entry that was read at an index, and removes it. The first entry of a cluster
// has no checksum. Errors wrap ErrDamaged.
func removeChecksum(index uint64, e *raft.Log) error {
	sum := e.Extensions
	e.Extensions = nil
	switch {
	case e.Index != index:
		return fmt.Errorf("the entry contains the wrong index %d: %w", e.Index, ErrDamaged)
	case len(sum) == 0:
		return nil
	case len(sum) != 5 || sum[0] != checksumVersion:
		return fmt.Errorf("checksum %.32x, expected 5 bytes of version %d: %w", sum, checksumVersion, ErrDamaged)
	}
	if want, got := binary.BigEndian.Uint32(sum[1:]), checksum(e); got != want {
		return fmt.Errorf("CRC-32C is %08x, expected %08x: %w", got, want, ErrDamaged)
	}
	return nil
}

func checksum(e *raft.Log) uint32 {
	var head [17]byte
	binary.BigEndian.PutUint64(head[:], e.Index)
	binary.BigEndian.PutUint64(head[8:], e.Term)
	head[16] = byte(e.Type)
	return crc32.Update(crc32.Checksum(head[:], castagnoli), castagnoli, e.Data)
}

// readEntry is ReadEntry for any store.
func readEntry(log raft.LogStore, index uint64, e *raft.Log) error {
	*e = raft.Log{}
	err := log.GetLog(index, e)
	switch {
	case err == nil:
		return removeChecksum(index, e)
	case errors.Is(err, raft.ErrLogNotFound):
		return err
	}
	*e = raft.Log{}
	return fmt.Errorf("%v: %w", err, ErrDamaged)
}
