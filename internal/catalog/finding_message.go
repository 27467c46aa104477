package catalog

import (
	"cmp"
	"strings"
)

// MessageParts are the parts of a finding's message, which reads "NAME: TEXT. ADVICE." They are for composing and displaying messages.
// Decisions use FindingFacts.
type MessageParts struct {
	Name   string // of the file; empty if the message does not begin with it
	Text   string // what was found
	Advice string // one sentence without a full stop; empty if there is nothing to do
	Accept string // the arguments of a `release accept` command, which follows the advice; empty if there is none
}

// Stored messages contain these words around MessageParts.Accept, so they must not change.
const (
	beforeAccept = "; for a third-party binary, run `symkeep release accept "
	afterAccept  = "` and push again"
)

// AcceptPlaceholder ends the advice of findings that an accepted gap excuses. MessageParts.Accepting fills it in.
const AcceptPlaceholder = beforeAccept + "PRODUCT FILE" + afterAccept

// noAdvice is the FindingFacts.AdviceBytes of a message without advice.
const noAdvice = -1

// Message joins the parts.
func (p MessageParts) Message() string {
	message := p.Text
	if p.Name != "" {
		message = p.Name + ": " + message
	}
	if p.Advice != "" {
		message += ". " + p.Advice + acceptClause(p.Accept) + "."
	}
	return message
}

func acceptClause(arguments string) string {
	if arguments == "" {
		return ""
	}
	return beforeAccept + arguments + afterAccept
}

// Accepting returns the parts with a command in place of AcceptPlaceholder, if the advice has one.
func (p MessageParts) Accepting(arguments string) MessageParts {
	if advice, found := strings.CutSuffix(p.Advice, AcceptPlaceholder); found {
		p.Advice, p.Accept = advice, arguments
	}
	return p
}

// Finding is NewFinding for a message with these parts.
func (p MessageParts) Finding(code string, severity Severity) Finding {
	f := NewFinding(code, severity, "")
	f.SetParts(p)
	return f
}

// SetParts replaces the message, and records where its advice is.
func (f *Finding) SetParts(p MessageParts) {
	f.Message, f.Facts.AdviceBytes, f.Facts.Accept = p.Message(), cmp.Or(len(p.Advice), noAdvice), p.Accept
}

// HasLayout reports whether a finding records where its advice is, which needs feature level 21.
func (f Finding) HasLayout() bool { return f.Facts.AdviceBytes != 0 || f.Facts.Accept != "" }

// DropLayouts changes findings to the form that the catalog stores below feature level 21.
func DropLayouts(findings []Finding) {
	for i := range findings {
		findings[i].Facts.AdviceBytes, findings[i].Facts.Accept = 0, ""
	}
}

// Parts returns the parts of the message of a finding about a file with the given name, which may be empty.
func (f Finding) Parts(name string) MessageParts {
	parts := f.textAndAdvice()
	if text, named := strings.CutPrefix(parts.Text, name+": "); named && name != "" {
		parts.Name, parts.Text = name, text
	}
	return parts
}

// textAndAdvice measures from the end of the message, because details may be added to its text later.
func (f Finding) textAndAdvice() MessageParts {
	if !f.HasLayout() {
		return decodeOldParts(f.Message)
	}
	end := len(f.Message) - len(acceptClause(f.Facts.Accept)+".")
	start := end - f.Facts.AdviceBytes
	if len(". ") <= start && start < end {
		parts := MessageParts{Text: f.Message[:start-len(". ")], Advice: f.Message[start:end], Accept: f.Facts.Accept}
		if parts.Message() == f.Message { // unless the message was replaced
			return parts
		}
	}
	return MessageParts{Text: f.Message}
}

// BriefParts is Parts without the details that don't help to correct the fault.
func (f Finding) BriefParts(name string) MessageParts {
	parts := f.Parts(name)
	if brief := f.facts().Brief; brief != "" {
		parts.Name, parts.Text = name, brief
	}
	return parts
}

// AddClause appends a clause to the text of the message, in front of the advice.
func (f *Finding) AddClause(clause string) {
	parts := f.Parts("")
	parts.Text += "; " + clause
	f.SetParts(parts)
}

// RemoveClause undoes the last AddClause.
func (f *Finding) RemoveClause(clause string) {
	parts := f.Parts("")
	parts.Text = strings.TrimSuffix(parts.Text, "; "+clause)
	f.SetParts(parts)
}
