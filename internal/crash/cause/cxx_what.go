package cause

import (
	"slices"
	"strings"

	"symkeep/internal/api"
	"symkeep/internal/sys/lazyre"
)

// This file finds the text of a C++ exception. Nothing can run what(), so it looks for the string that what() probably returns.

// what returns the probable message of the exception at the address object. That is the string in a std::runtime_error or
// std::logic_error, which may be a base class or a member, or otherwise the object's only std::string. guess explains why what() might
// return something else.
func (p *process) what(object uint64) (message, guess string) {
	const maxWords, flags = 16, 7
	word := p.arch.Word
	block := object - unwindSize - p.headerSize() - countSize
	end := block - word + p.word(block-word)&^flags // glibc's malloc stores a block's size just before it
	if end <= object || end > object+pageSize {
		end = object + 2*word
	}
	var members []string
	var inherited string
	for at := object; at < min(end, object+maxWords*word); at += word {
		start := p.word(at)
		text := p.text(start)
		hasLength := func(n uint64) bool { return text != "" && min(n, maxMessage) == uint64(len(text)) }
		length, capacity := p.word(start-3*word), p.word(start-2*word)
		isStandard := hasLength(length) && capacity >= length
		switch {
		case isStandard && p.returnsStandardText(p.word(at-word), start):
			return text, ""
		case isStandard:
			inherited = text
		case hasLength(p.word(at+word)) && at+2*word+16 <= end:
			members = append(members, text)
		}
	}
	switch {
	case len(members) == 1:
		return members[0], "the message is the only string in the exception object, but what() may return something else"
	case inherited != "":
		return inherited, "the message comes from the exception's base class, but the derived class may override what()"
	}
	return "", ""
}

// returnsStandardText reports whether what() returns the string at the address text, for the object with this vtable.
func (p *process) returnsStandardText(vtable, text uint64) bool {
	const whatSlot = 2 // after the two destructors
	m, isKnown := p.moduleAt(p.word(vtable + whatSlot*p.arch.Word))
	_, isShared := p.library(cxxRuntimes...)
	if isKnown && isShared {
		return hasAnyPrefix(m.Name, cxxRuntimes)
	}
	// The runtime is linked statically, or the dump lacks the vtable. If the terminate handler has printed this string, it still has the pointer.
	return slices.Contains(p.pointers(), text)
}

var libcxxAbortMessage = lazyre.New(`terminating (?:with|due to) uncaught exception of type ([ -~]+?): ([ -~]*)`)

// printedByLibcxx returns the type and the text that libc++ printed before it aborted, if they are still in the buffer of fprintf below the
// stack pointer. The buffer has no terminator, so the text may end with unrelated characters.
func (p *process) printedByLibcxx() api.Cause {
	const reach = 16 << 10
	m := libcxxAbortMessage().FindSubmatch(p.bytes(p.register(p.arch.SP)-reach, reach))
	if m == nil {
		return api.Cause{}
	}
	c := uncaught(string(m[1]), string(m[2]))
	c.Guess = "the message was recovered from an output buffer, so it may end in garbage or belong to an exception that was caught"
	if strings.HasPrefix(c.Message, c.Exception) { // as for std::bad_alloc
		c.Message = ""
	}
	return c
}
