package catalog

import "strings"

// MessageParts are the parts of a finding's message, which reads "NAME: TEXT. ADVICE." They are for composing and displaying messages.
// Decisions use FindingFacts.
type MessageParts struct {
	Name   string // of the file; empty if the message does not begin with it
	Text   string // what was found
	Advice string // one sentence without a full stop; empty if there is nothing to do
}

// Message joins the parts.
func (p MessageParts) Message() string {
	message := p.Text
	if p.Name != "" {
		message = p.Name + ": " + message
	}
	if p.Advice != "" {
		message += ". " + p.Advice + "."
	}
	return message
}

// Parts splits the message of a finding about a file with the given name, which may be empty. It depends only on the punctuation.
func (f Finding) Parts(name string) MessageParts {
	parts := MessageParts{Text: strings.TrimSpace(f.Message)}
	if text, named := strings.CutPrefix(parts.Text, name+": "); named && name != "" {
		parts.Name, parts.Text = name, text
	}
	endsWithSentence := strings.HasSuffix(parts.Text, ".") && !strings.HasSuffix(parts.Text, "...")
	if i := strings.LastIndex(parts.Text, ". "); i >= 0 && endsWithSentence {
		parts.Text, parts.Advice = parts.Text[:i], parts.Text[i+2:len(parts.Text)-1]
	}
	return parts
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
	f.Message = parts.Message()
}

// RemoveClause undoes the last AddClause.
func (f *Finding) RemoveClause(clause string) {
	parts := f.Parts("")
	parts.Text = strings.TrimSuffix(parts.Text, "; "+clause)
	f.Message = parts.Message()
}
