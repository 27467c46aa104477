package durable

import "testing"

// A file must not count on a sync that began before it was written.
func TestSealedBatchIsNotJoined(t *testing.T) {
	var s Syncer
	first, _, _ := s.join(1)
	if same, _, isNew := s.join(1); same != first || isNew {
		t.Error("a second file has not joined the open batch")
	}
	if other, _, _ := s.join(2); other == first {
		t.Error("a file has joined the batch of another file system")
	}
	s.seal(first)
	if next, previous, isNew := s.join(1); next == first || previous != first || !isNew {
		t.Error("a file has joined a batch that has begun")
	}
}
