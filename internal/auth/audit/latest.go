package audit

import (
	"bytes"
	"encoding/json"
	"errors"
	"io/fs"
	"slices"
	"time"

	"symkeep/internal/sys/durable"
)

// blockBytes is how much of a file Latest reads at once.
const blockBytes = 256 << 10

// Concurrent requests write their entries in any order. These bound how far an entry can be from its place.
const (
	disorderEntries = 200
	disorderTime    = time.Minute
)

// Latest returns the newest entries before a time, the newest first, at most limit. The time may be zero. It reads the rotated files too,
// but nothing if the log goes to standard output or a pipe.
func (l *Log) Latest(before time.Time, limit int) ([]Entry, error) {
	if l == nil || l.output == nil || l.output.path == "-" {
		return nil, nil
	}
	s := backwardScan{before: before, wanted: limit + disorderEntries}
	for i := 0; i < maxFiles && !s.isDone(); i++ {
		if err := s.readFile(l.output.name(i)); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return nil, err
		}
	}
	slices.SortStableFunc(s.entries, func(a, b Entry) int { return b.Time.Compare(a.Time) })
	return s.entries[:min(len(s.entries), limit)], nil
}

// A backwardScan collects entries from the end of a log.
type backwardScan struct {
	before  time.Time
	wanted  int
	entries []Entry
}

func (s *backwardScan) isDone() bool { return len(s.entries) >= s.wanted }

func (s *backwardScan) readFile(path string) error {
	f, err := durable.Open(path)
	if err != nil {
		return err
	}
	defer f.Close()
	info, err := f.Stat()
	if err != nil || !info.Mode().IsRegular() { // a named pipe
		return err
	}
	for end := info.Size(); end > 0 && !s.isDone(); {
		start := max(0, end-blockBytes)
		block := make([]byte, end-start)
		if _, err := f.ReadAt(block, start); err != nil {
			return err
		}
		end = start
		if partial, lines, _ := bytes.Cut(block, []byte("\n")); start > 0 && len(lines) > 0 {
			block, end = lines, start+int64(len(partial))+1
		}
		s.readBlock(block)
	}
	return nil
}

// readBlock skips corrupt lines.
func (s *backwardScan) readBlock(block []byte) {
	var oldest Entry
	first, _, _ := bytes.Cut(block, []byte("\n"))
	if !s.before.IsZero() && json.Unmarshal(first, &oldest) == nil && oldest.Time.Sub(s.before) > disorderTime {
		return
	}
	for _, line := range slices.Backward(bytes.Split(block, []byte("\n"))) {
		var e Entry
		if !s.isDone() && json.Unmarshal(line, &e) == nil && (s.before.IsZero() || e.Time.Before(s.before)) {
			s.entries = append(s.entries, e)
		}
	}
}
