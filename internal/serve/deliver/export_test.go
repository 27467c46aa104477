package deliver

// BufferSize is the memory of one block.
const BufferSize = bufferSize

// MemoryUsed returns the bytes of the budget that are in use.
func (st *Store) MemoryUsed() int64 {
	st.memory.mu.Lock()
	defer st.memory.mu.Unlock()
	return st.memory.used
}

// HoldMemory reserves all memory except but bytes. No answer may be running.
func (st *Store) HoldMemory(but int64) (release func()) {
	m, n := st.memory, st.cfg.StreamBytes-but
	m.mu.Lock()
	defer m.mu.Unlock()
	m.used += n
	return func() {
		m.mu.Lock()
		defer m.mu.Unlock()
		m.give(n)
	}
}
