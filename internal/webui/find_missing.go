package webui

import (
	"slices"

	"symkeep/internal/api"
	"symkeep/internal/render"
)

const (
	maxPlainNote = 200 // bytes, or about two lines
	maxGaps      = 3   // below the stack; the tables have all
)

// A missingFiles is the one place on a crash's page that says what is missing, and what to do about it.
type missingFiles struct {
	Gaps     []moduleGap // of the visitor's own modules
	More     []string    // other own modules that lack files, which only the tables explain
	Notes    []noteView  // what the file lacks
	Improved []string    // modules that have more files than when the dump was unwound
	Behind   string      // reason why the stacks may be out of date
}

// A moduleGap names the modules that lack a file for the same reason.
type moduleGap struct {
	Names          []string
	Effect, Reason string
	Advice         string // empty if a later gap has the same
}

// A noteView is a note about the stacks. The remedy of a long one is collapsed.
type noteView struct{ Summary, Details string }

// newMissingFiles explains the first gaps, and names the modules of the others.
func newMissingFiles(own []render.Gap, notes []api.Advisory, limit int) (m missingFiles) {
	for _, g := range own {
		l := lookup{g.Lookup}
		next := moduleGap{[]string{g.Name}, g.Effect(), l.reason(), l.advice()}
		if !g.HasSymbols && !g.Pending && l.IsNeverPushed() && l.Parts.Remedy.IsZero() { // the reason would repeat the effect
			next.Reason = ""
		}
		i := slices.IndexFunc(m.Gaps, func(other moduleGap) bool {
			return other.Effect == next.Effect && other.Reason == next.Reason && other.Advice == next.Advice
		})
		switch {
		case i >= 0:
			m.Gaps[i].Names = append(m.Gaps[i].Names, g.Name)
		case len(m.Gaps) < limit:
			m.Gaps = append(m.Gaps, next)
		default:
			m.More = append(m.More, g.Name)
		}
	}
	for i, g := range m.Gaps {
		if slices.ContainsFunc(m.Gaps[i+1:], func(later moduleGap) bool { return later.Advice == g.Advice }) {
			m.Gaps[i].Advice = ""
		}
	}
	for _, note := range notes {
		m.Notes = append(m.Notes, newNoteView(note))
	}
	return m
}

func newNoteView(note api.Advisory) noteView {
	if len(note.Line()) <= maxPlainNote {
		return noteView{Summary: twoLines(note)}
	}
	return noteView{note.Text, note.Remedy.Page()}
}

// addUnreached adds the modules that no stack needs, but for which a debugger lacks files.
func (m *missingFiles) addUnreached(lacking []render.Lookup) {
	for _, l := range lacking {
		isExplained := slices.ContainsFunc(m.Gaps, func(g moduleGap) bool { return slices.Contains(g.Names, l.Name) })
		if !isExplained && !slices.Contains(m.More, l.Name) {
			m.More = append(m.More, l.Name)
		}
	}
}

// IsEmpty reports whether there is nothing to say.
func (m missingFiles) IsEmpty() bool {
	return len(m.Gaps)+len(m.More)+len(m.Notes)+len(m.Improved) == 0 && m.Behind == ""
}

// usedMarks has the marks that a page has to explain.
type usedMarks struct{ Inlined, Scanned, Guess, Folded, Unread bool }

// Any reports whether the page has a mark.
func (m usedMarks) Any() bool { return m != usedMarks{} }

func (m *usedMarks) add(t threadView) {
	for _, run := range t.Parts {
		m.Guess = m.Guess || run.Summary() != "" && run.Doubtful()
		for _, call := range run.Calls {
			m.Inlined = m.Inlined || call.Inlined
			m.Scanned = m.Scanned || call.Scanned && run.Summary() == "" // a summary shows "guess" instead
			m.Guess = m.Guess || call.Guess != "" && !call.Scanned || call.Other != ""
			m.Folded = m.Folded || len(call.Folded) > 0
			m.Unread = m.Unread || call.Text != ""
		}
	}
}
