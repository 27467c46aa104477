package cause

import (
	"bytes"
	"slices"
	"strings"

	"symkeep/internal/api"
	"symkeep/internal/sys/lazyre"
)

// This file reads the message of a Go panic or fatal error from a core dump.
//
// Source: g and _panic in Go's src/runtime/runtime2.go, and printBacklog in print.go.

// goPanic reads the panic of the goroutine that the crashing thread runs. The runtime unlinks recovered panics, and converts an error
// value to a string before it prints it. A string constant is stored in the executable, so a core dump does not usually contain it.
func (p *process) goPanic() api.Cause {
	const panicField = 4                // in words from the start of a g
	const linkField, flagsField = 2, 11 // in words from a panic's value
	const maxRepeats = 64
	if p.thread.Go == nil {
		return api.Cause{}
	}
	word := p.arch.Word
	value := p.goPanicValue(p.word(uint64(p.thread.Go.G) + panicField*word))
	// If a deferred function recovers a value and panics with it again, the runtime converts only the first panic.
	for range maxRepeats {
		earlier := p.goPanicValue(p.word(value + linkField*word))
		recoveredAndRepeated := bytes.Equal(p.bytes(earlier+flagsField*word, 2), []byte{1, 1})
		if !recoveredAndRepeated {
			break
		}
		value = earlier
	}
	header := p.word(value + word)
	text := p.sizedText(p.word(header), p.word(header+word))
	if text == "" {
		return api.Cause{}
	}
	return api.Cause{Kind: api.CausePanic, Message: text, Source: api.SourceGoPanic}
}

// goPanicValue returns the address of the interface value in a _panic. Before Go 1.26, a stack pointer precedes it.
func (p *process) goPanicValue(record uint64) uint64 {
	if p.isInModule(p.word(record)) { // the type of the value
		return record
	}
	return record + p.arch.Word
}

// goFatalLine matches the last line in the runtime's output buffer.
var goFatalLine = lazyre.New(`fatal error: ([ -~]{4,200})\n`)

// goFatalError reads errors such as "concurrent map writes". The runtime keeps its latest output in a global buffer for debuggers.
func (p *process) goFatalError() api.Cause {
	// Zero-initialized variables start near the end of the module's file mapping.
	const before, after = 512 << 10, 2 << 20
	m, ok := p.moduleAt(p.register(p.arch.PC))
	if p.thread.Go == nil || !ok {
		return api.Cause{}
	}
	start := uint64(m.Base + m.Size - min(m.Size, before))
	variables := p.bytes(start, before+after)
	var messages []string
	for _, at := range goFatalLine().FindAllSubmatchIndex(variables, -1) {
		startsLine := at[0] > 0 && variables[at[0]-1] <= '\n' // unlike the runtime's own string constant
		if startsLine {
			messages = append(messages, string(variables[at[2]:at[3]]))
		}
	}
	if len(messages) == 0 {
		return api.Cause{}
	}
	c := api.Cause{Kind: api.CausePanic, Message: messages[0], Source: api.SourceGoFatalError}
	switch {
	case len(slices.Compact(messages)) > 1:
		c.Guess = "the dump contains several fatal errors"
	case c.Message == "stack overflow":
		c.Kind, c.Message = api.CauseStackOverflow, ""
	case strings.Contains(c.Message, "out of memory") || strings.Contains(c.Message, "cannot allocate memory"):
		c.Kind = api.CauseOutOfMemory
	}
	return c
}
