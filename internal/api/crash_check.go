package api

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/internal/symid"
)

// Limits of the parts of a Crash.
const (
	MaxCrashName  = 1 << 10  // bytes of the name of a module or thread
	MaxCrashText  = 16 << 10 // bytes of any other text
	maxModuleKeys = 16
	maxModuleGaps = 64
	maxRegisters  = 256
	MaxCrashNotes = 32
	MaxCrashRules = 1 << 14 // of all modules together
	MaxCrashRule  = 1 << 10 // bytes
)

// StackBytes returns the size of the stacks of all threads.
func (c *Crash) StackBytes() (n int) {
	for _, t := range c.Threads {
		n += len(t.Stack) + len(t.Interrupted)
		if t.Go != nil {
			n += len(t.Go.Stack)
		}
	}
	return n
}

// MemoryBytes estimates the memory that a crash occupies.
func (c *Crash) MemoryBytes() int {
	const record, entry = 256, 64 // a module, thread or frame; a key, rule or register
	n := c.StackBytes() + len(c.Info.Type) + len(c.Notes)*longest(c.Notes...)
	for _, m := range c.Modules {
		n += record + len(m.Name) + len(m.File) + len(m.Problem)
		for _, e := range m.Exports {
			n += entry + len(e.Name)
		}
		for _, k := range m.Keys {
			n += entry + len(k.Q)
		}
		n += entry * len(m.Gaps)
		for _, r := range m.Rules {
			n += entry + len(r.Rule)
		}
	}
	for _, t := range c.Threads {
		n += record + len(t.Name) + len(t.Incomplete)
		for name := range t.Registers {
			n += entry + len(name)
		}
		for _, e := range t.Exceptions {
			n += record + len(e.Type) + len(e.Cause.Kind) + len(e.Cause.Exception) + len(e.Cause.Message) + len(e.Cause.Guess) +
				len(e.Cause.Source) + len(e.Cause.Signal)
			for name := range e.Registers {
				n += entry + len(name)
			}
		}
		for _, f := range t.Frames {
			n += record + len(f.Symbol) + len(f.Function) + len(f.File) + len(f.Text) + len(f.Guess)
		}
	}
	return n
}

// RuleCount returns the number of the rules of all modules.
func (c *Crash) RuleCount() (n int) {
	for _, m := range c.Modules {
		n += len(m.Rules)
	}
	return n
}

// Validate checks the limits and references of a crash. The error wraps catalog.ErrInvalid, and quotes nothing from a stack.
func (c *Crash) Validate() error {
	if err := c.validate(); err != nil {
		return errmsg.Errorf(catalog.ErrInvalid, "crash: %w", err)
	}
	return nil
}

func (c *Crash) validate() error {
	err := cmp.Or(
		within("threads", len(c.Threads), 1, MaxCrashThreads),
		c.validateParts(),
		within("modules", len(c.Modules), 0, MaxCrashModules),
		within("stack memory in bytes", c.StackBytes(), 0, MaxCrashStack),
		within("rules", c.RuleCount(), 0, MaxCrashRules),
		within("context", c.Context, 0, MaxContext),
		within("length of product or version", max(len(c.Product), len(c.Version)), 0, catalog.MaxText),
		within("length of os or cpu_arch", max(len(c.System.OS), len(c.System.CPU)), 0, MaxCrashName),
		within("length of os_ver", len(c.System.Version), 0, MaxCrashName),
		within("notes", len(c.Notes), 0, MaxCrashNotes),
		within("length of a note", longest(c.Notes...), 0, MaxCrashText),
		within("length of cause", c.Info.Cause.longestText(), 0, MaxCrashText),
		within("length of type", len(c.Info.Type), 0, MaxCrashText),
	)
	if err == nil && c.Info.Thread != nil {
		err = within("crashing_thread", *c.Info.Thread, 0, len(c.Threads)-1)
	}
	if err != nil {
		return err
	}
	for i, m := range c.Modules {
		if err := m.validate(); err != nil {
			return fmt.Errorf("module %d: %w", i, err)
		}
	}
	for i, t := range c.Threads {
		if err := t.validate(len(c.Modules)); err != nil {
			return fmt.Errorf("thread %d: %w", i, err)
		}
	}
	return nil
}

func (m CrashModule) validate() error {
	if m.Base+m.Size < m.Base {
		return fmt.Errorf("size %s at base %s exceeds the 64-bit address space", m.Size, m.Base)
	}
	if m.CodeStart > m.CodeEnd {
		return fmt.Errorf("code_start %s, expected at most code_end %s", m.CodeStart, m.CodeEnd)
	}
	for _, e := range m.Exports {
		if err := within("length of an export name", len(e.Name), 0, MaxCrashName); err != nil {
			return err
		}
	}
	for i, r := range m.Rules {
		if i > 0 && r.Offset <= m.Rules[i-1].Offset {
			return fmt.Errorf("rule %d: offset %s must be greater than %s", i, r.Offset, m.Rules[i-1].Offset)
		}
		if err := within("length of a rule", len(r.Rule), 0, MaxCrashRule); err != nil {
			return err
		}
	}
	for _, k := range m.Keys {
		if !slices.Contains([]KeyRole{KeyImage, KeyDebug, KeySym}, k.Role) {
			return fmt.Errorf("role %.20q, expected %s, %s or %s", k.Role, KeyImage, KeyDebug, KeySym)
		}
		if err := within("length of q", len(k.Q), 1, MaxCrashText); err != nil {
			return err
		}
		if q, err := symid.ParseQuery(k.Q); err != nil || len(q.Lookup.Keys) == 0 {
			return fmt.Errorf("key %.200q, expected a lookup path such as app.pdb/ID/app.pdb", k.Q)
		}
	}
	return cmp.Or(
		m.validateGaps(),
		within("exports", len(m.Exports), 0, MaxCrashRules),
		within("keys", len(m.Keys), 0, maxModuleKeys),
		within("length of name", len(m.Name), 0, MaxCrashName),
		within("length of file", len(m.File), 0, 2*catalog.MaxPath),
		within("length of problem", len(m.Problem), 0, MaxCrashText),
	)
}

func (m CrashModule) validateGaps() error {
	var previousEnd Hex
	for i, gap := range m.Gaps {
		if gap.Start < previousEnd || gap.End <= gap.Start || gap.End > m.Size {
			return fmt.Errorf("gap %d: found %s to %s, expected a range between %s and %s", i, gap.Start, gap.End, previousEnd, m.Size)
		}
		previousEnd = gap.End
	}
	return within("gaps", len(m.Gaps), 0, maxModuleGaps)
}

func (t CrashThread) validate(modules int) error {
	switch {
	case len(t.Frames) > 0 && len(t.Registers) > 0:
		return errors.New("specify either frames or registers, not both")
	case t.StackAt+Hex(len(t.Stack)) < t.StackAt || t.InterruptedAt+Hex(len(t.Interrupted)) < t.InterruptedAt,
		t.Go != nil && t.Go.StackAt+Hex(len(t.Go.Stack)) < t.Go.StackAt:
		return errors.New("the stack exceeds the 64-bit address space")
	}
	for i, f := range t.Frames {
		err := cmp.Or(within("module", f.Module, -1, modules-1),
			within("length of symbol or function", longest(f.Symbol, f.Function), 0, MaxCrashText),
			within("length of file, text or guess", longest(f.File, f.Text, f.Guess), 0, MaxCrashText))
		if err != nil {
			return fmt.Errorf("frame %d: %w", i, err)
		}
	}
	return cmp.Or(t.validateExceptions(), within("registers", len(t.Registers), 0, maxRegisters), within("length of name or incomplete", longest(t.Name, t.Incomplete), 0, MaxCrashName))
}

func longest(texts ...string) (n int) {
	for _, text := range texts {
		n = max(n, len(text))
	}
	return n
}

func within(what string, n, lo, hi int) error {
	if n < lo || n > hi {
		return fmt.Errorf("%s: found %d, expected %d to %d", what, n, lo, hi)
	}
	return nil
}

// Shorten bounds a text of a Crash that is only shown.
func Shorten(text string) string {
	const most = 1000 // bytes
	if len(text) > most {
		text = text[:most] + "…"
	}
	return strings.Clone(strings.ToValidUTF8(text, ""))
}
