package api

import "slices"

// MaxStackExceptions bounds CrashThread.Exceptions.
const MaxStackExceptions = 16

// A StackException is a Windows exception record found in a thread's stack memory, for example because the exception filter is showing a
// dialog. Handled exceptions leave such records behind too, so the node checks that unwinding the stack reaches it.
type StackException struct {
	Instruction Hex   `json:"instruction"` // the address of the instruction that raised it
	Frame       Hex   `json:"frame"`       // an address in the frame of the function that raised it
	Cause       Cause `json:"cause,omitzero"`
	ThrowInfo   Hex   `json:"throw_info,omitempty"` // as in Crash

	// If Registers are set, the exception is the crash, and its stack starts with them. Otherwise it only explains an abort.
	Registers map[string]Hex `json:"registers,omitempty"`
	Type      string         `json:"type,omitempty"`    // as in CrashInfo
	Address   Hex            `json:"address,omitempty"` // as in CrashInfo
}

// AdoptException makes the StackException at the given frame address the cause of the crash. It does nothing if there is no such
// exception. Shallow copies of c are not affected.
func (c *Crash) AdoptException(frame Hex) {
	for i, t := range c.Threads {
		n := slices.IndexFunc(t.Exceptions, func(e StackException) bool { return e.Frame == frame })
		if n < 0 {
			continue
		}
		e := t.Exceptions[n]
		c.Info.Cause = e.Cause
		c.Info.ExceptionFrame = frame
		c.ThrowInfo = e.ThrowInfo
		if len(e.Registers) > 0 {
			c.Info.Type = e.Type
			c.Info.Address = &e.Address
			c.Info.Thread = &i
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

// validateExceptions checks the number and size of the thread's exception records. A thread without registers must not have any.
func (t CrashThread) validateExceptions() error {
	limit := MaxStackExceptions
	if len(t.Registers) == 0 {
		limit = 0
	}
	if err := within("exceptions", len(t.Exceptions), 0, limit); err != nil {
		return err
	}
	for _, e := range t.Exceptions {
		if err := within("exception registers", len(e.Registers), 0, maxRegisters); err != nil {
			return err
		}
		textLength := max(len(e.Type), e.Cause.longestText())
		if err := within("length of an exception's type or cause", textLength, 0, MaxCrashText); err != nil {
			return err
		}
	}
	return nil
}
