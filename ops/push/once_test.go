package push

import (
	"testing"

	"symkeep/agent"
	"symkeep/internal/api"
)

// lastEvent remembers the last event.
type lastEvent struct{ agent.Event }

func (l *lastEvent) Report(e agent.Event) { l.Event = e }

func TestEarlyErrorsNameOnlyFiles(t *testing.T) {
	var log lastEvent
	early := &earlyErrors{Reporter: &log}
	early.Report(agent.Event{Event: agent.EventFound, Failures: []api.Failure{{Path: "page.pdb", Code: "GEN-HTML", Message: "a web page"}}})
	if want := "found errors in page.pdb; details follow after the upload"; log.Note != want {
		t.Errorf("the note is %q, want %q", log.Note, want)
	}
}
