package service

import (
	"fmt"
	"strings"
	"sync"

	"golang.org/x/sys/windows/svc/eventlog"
)

// failureEvent is the id of the only event. Operators filter by it.
const failureEvent = 1

// registerEvents lets the Event Viewer show the texts of events.
func registerEvents() error {
	_ = eventlog.Remove(name) // exists only at an upgrade
	return eventlog.InstallAsEventCreate(name, eventlog.Error)
}

// reportFailure writes an error to the log Application. If that fails, Windows still records the exit status in the log System.
func reportFailure(exit int, reason string) {
	if log, err := eventlog.Open(name); err == nil {
		defer log.Close()
		_ = log.Error(failureEvent, fmt.Sprintf("The node failed with exit status %d: %s", exit, strings.ReplaceAll(reason, "\x00", "")))
	}
}

// A logTail stores the end of the node's output in memory, because the node may be unable to write its log.
type logTail struct {
	mu   sync.Mutex
	text []byte
}

// Write implements io.Writer.
func (t *logTail) Write(p []byte) (int, error) {
	const limit = 4 << 10
	t.mu.Lock()
	defer t.mu.Unlock()
	t.text = append(t.text, p...)
	t.text = t.text[max(0, len(t.text)-limit):]
	return len(p), nil
}

// reason returns the error with which the command has ended, or else the whole tail.
func (t *logTail) reason() string {
	t.mu.Lock()
	defer t.mu.Unlock()
	text := string(t.text)
	return strings.TrimSpace(text[strings.LastIndex(text, "\nsymkeep")+1:])
}
