package api

import (
	"cmp"
	"slices"
)

// MaxStackExceptions bounds CrashThread.Exceptions.
const MaxStackExceptions = 16

// A StackException is an exception of Windows whose record lies on the stack of a thread, for example because its filter waits in a
// dialog. Handled exceptions leave such records too, so the node checks whether the stack leads to it.
type StackException struct {
	Instruction Hex   `json:"instruction"`
	Frame       Hex   `json:"frame"` // an address in the frame of the function that has raised it
	Cause       Cause `json:"cause,omitzero"`
	ThrowInfo   Hex   `json:"throw_info,omitempty"` // as in Crash

	// If Registers are set, the exception is the crash, and its stack starts with them. Otherwise it only explains an abort.
	Registers map[string]Hex `json:"registers,omitempty"`
	Type      string         `json:"type,omitempty"` // as in CrashInfo
	Address   Hex            `json:"address,omitempty"`
}

// AdoptException makes the StackException with a Frame the cause of the crash, if there is one. It does not change copies of c.
func (c *Crash) AdoptException(frame Hex) {
	for i, t := range c.Threads {
		n := slices.IndexFunc(t.Exceptions, func(e StackException) bool { return e.Frame == frame })
		if n < 0 {
			continue
		}
		e := t.Exceptions[n]
		c.Info.Cause, c.Info.ExceptionFrame, c.ThrowInfo = e.Cause, frame, e.ThrowInfo
		if len(e.Registers) > 0 {
			c.Info.Type, c.Info.Address, c.Info.Thread = e.Type, &e.Address, &i
			c.Threads = slices.Clone(c.Threads)
			c.Threads[i].Registers = e.Registers
		}
		return
	}
}

// WithoutDumpTexts returns the crash without the messages of its StackExceptions and the exports of its modules, which may be private.
func (c Crash) WithoutDumpTexts() Crash {
	c.Threads, c.Modules = slices.Clone(c.Threads), slices.Clone(c.Modules)
	for i := range c.Modules {
		c.Modules[i].Exports = nil
	}
	for i := range c.Threads {
		t := &c.Threads[i]
		t.Exceptions = slices.Clone(t.Exceptions)
		for n := range t.Exceptions {
			t.Exceptions[n].Cause.Message = ""
		}
	}
	return c
}

func (t CrashThread) validateExceptions() error {
	limit := MaxStackExceptions
	if len(t.Registers) == 0 {
		limit = 0
	}
	err := within("exceptions", len(t.Exceptions), 0, limit)
	for _, e := range t.Exceptions {
		err = cmp.Or(err, within("exception registers", len(e.Registers), 0, maxRegisters),
			within("length of an exception's type or cause", max(len(e.Type), e.Cause.longestText()), 0, MaxCrashText))
	}
	return err
}
