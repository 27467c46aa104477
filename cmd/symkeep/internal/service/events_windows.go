package service

import (
	"fmt"
	"strings"
	"sync"

	"golang.org/x/sys/windows/svc/eventlog"
)

// failureEvent is the ID of the only event that the service logs. Operators filter by it.
const failureEvent = 1

// registerEvents registers the service as an event source, so that Event Viewer can display its messages.
func registerEvents() error {
	_ = eventlog.Remove(name) // the source exists only when upgrading
	return eventlog.InstallAsEventCreate(name, eventlog.Error)
}

// reportFailure writes an error to the Application log. If that fails, Windows still records the exit status in the System log.
func reportFailure(exit int, reason string) {
	log, err := eventlog.Open(name)
	if err != nil {
		return
	}
	defer log.Close()
	reason = strings.ReplaceAll(reason, "\x00", "")
	_ = log.Error(failureEvent, fmt.Sprintf("The node failed with exit status %d: %s", exit, reason))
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

// reason returns the command's final error message, or all buffered output if there is none.
func (t *logTail) reason() string {
	t.mu.Lock()
	defer t.mu.Unlock()
	text := string(t.text)
	return strings.TrimSpace(text[strings.LastIndex(text, "\nsymkeep")+1:])
}
