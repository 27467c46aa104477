package cause

import (
	"cmp"
	"encoding/binary"
	"slices"

	"symkeep/internal/api"
)

// This file finds the exception for which libstdc++ or libc++ has called std::terminate. The functions that throw have its address in
// a register that their callees save, so the address is still in a register or on the stack.
//
// Source: Itanium C++ ABI, "Exception Handling", sections 1.2 and 2.2.

const guessHandled = "the program may have caught the exception before it aborted"

// The values of exception_class in an _Unwind_Exception.
const (
	gnuClass      = 0x474e5543_432b2b00 // GNUCC++
	llvmClass     = 0x434c4e47_432b2b00 // CLNGC++
	dependentFlag = 1                   // std::rethrow_exception has thrown it
)

// cxxRuntimes are the prefixes of the libraries that define the standard exceptions.
var cxxRuntimes = []string{"libstdc++", "libc++"}

// Sizes of the parts in front of a thrown object: the count of its references, the header, and the _Unwind_Exception.
const (
	countSize  = 16
	unwindSize = 32
)

func (p *process) headerSize() uint64 { return (9*p.arch.Word + 8 + 15) &^ 15 }

// A thrown is an exception that has not been freed.
type thrown struct {
	object     uint64
	terminates bool // its header proves that the program has not caught it
	printed    bool // by the terminate handler of libstdc++, which overwrites that proof
	rethrown   bool
}

func (p *process) exception() api.Cause {
	if anyFault().MatchString(p.Info.Type) {
		return api.Cause{}
	}
	all := p.exceptions()
	printed := p.printedByLibcxx()
	if len(all) == 0 {
		return printed
	}
	if proven := slices.DeleteFunc(slices.Clone(all), func(e thrown) bool { return !e.terminates && !e.printed }); len(proven) > 0 {
		all = proven
	}
	e := all[0]
	text, textGuess := p.what(e.object)
	if printed.Message != "" && (text == "" || textGuess != "") {
		text, textGuess = printed.Message, printed.Guess
	}
	typeInfo := p.word(e.object - unwindSize - p.headerSize())
	c := uncaught(cmp.Or(p.typeName(typeInfo), printed.Exception), text)
	c.Rethrown = e.rethrown
	if slices.ContainsFunc(all, func(other thrown) bool { return other.object != e.object }) {
		c.Guess = "the stack refers to several exceptions"
	} else if e.printed {
		c.Source = api.SourceTerminateHandler
	} else if !e.terminates {
		c.Guess = guessHandled
	}
	c.Guess = cmp.Or(textGuess, c.Guess)
	return c
}

// exceptions returns the exceptions that the registers and the stack point to, the innermost first.
func (p *process) exceptions() (all []thrown) {
	runtime, _ := p.library("libstdc++.so")
	seen := map[uint64]bool{}
	for _, pointer := range p.pointers() {
		for _, at := range []uint64{pointer, pointer + p.headerSize(), pointer - unwindSize} {
			if pointer < pageSize || at%16 != 0 || seen[at] {
				continue
			}
			seen[at] = true
			if e, ok := p.thrownAt(at, runtime); ok {
				all = append(all, e)
			}
		}
	}
	return all
}

// thrownAt reads the exception whose _Unwind_Exception may be at an address.
func (p *process) thrownAt(at uint64, runtime api.CrashModule) (e thrown, ok bool) {
	const maxReferences = 1 << 10
	word, header := p.arch.Word, at-p.headerSize()
	class := binary.LittleEndian.Uint64(p.bytes(at, 8))
	// The distance from the reference count to the object, and the address of a dependent exception's pointer to the object.
	var countOffset, primary uint64
	switch vendor := class &^ dependentFlag; {
	case vendor == gnuClass:
		countOffset, primary = unwindSize+p.headerSize()+countSize, header
	case vendor == llvmClass && word == 8:
		countOffset, primary = unwindSize+p.headerSize()+word, header-word
	case vendor == llvmClass:
		countOffset, primary = unwindSize+word, at-word
	default:
		return e, false
	}
	e.object = at + unwindSize
	if class&dependentFlag != 0 {
		e.object = p.word(primary)
	}
	references := p.word(e.object - countOffset)                             // free overwrites it
	handlers := int32(binary.LittleEndian.Uint32(p.bytes(header+5*word, 4))) // std::terminate counts as one
	if references == 0 || references > maxReferences || handlers <= 0 {
		return e, false
	}
	// The default handler of std::terminate catches the exception to print it.
	landingPad := p.word(header + 7*word + 8)
	e.terminates, e.printed = landingPad == 0, contains(runtime, landingPad)
	// The block that has run `throw;` still counts as a handler. So does a block in an own handler for std::terminate.
	e.rethrown = e.object != at+unwindSize || handlers > 2 || handlers == 2 && (e.terminates || e.printed)
	return e, e.terminates || p.isOnStack(p.catchingFrame(at))
}

// catchingFrame returns the stack address at which the unwinder has found the handler for an _Unwind_Exception.
func (p *process) catchingFrame(exception uint64) uint64 {
	return p.word(exception + 8 + 2*p.arch.Word)
}
