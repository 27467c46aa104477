package raftfsm

import "github.com/hashicorp/raft"

// ApplyAndForget commits entries, but keeps the old head in memory, as earlier versions did after a failed sync.
func ApplyAndForget(f *FSM, logs []*raft.Log) {
	old := f.head.Load()
	f.ApplyBatch(logs)
	f.head.Store(old)
}
