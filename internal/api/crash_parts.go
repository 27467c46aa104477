package api

import (
	"fmt"
	"iter"
	"slices"
)

// A CrashPart is one of several crashes in a log.
type CrashPart struct {
	Threads int       `json:"threads"`    // number of threads, which follow the previous part's threads
	Info    CrashInfo `json:"crash_info"` // Thread is relative to the part's first thread
}

// Split yields each crash in a log separately, named file#1, file#2 and so on. Each crash lists only the modules that its frames use. If
// c has no Parts, Split yields c itself. c must be valid.
func (c Crash) Split(file string) iter.Seq2[string, Crash] {
	return func(yield func(string, Crash) bool) {
		if len(c.Parts) == 0 {
			yield(file, c)
		}
		rest := c.Threads
		for i, p := range c.Parts {
			if !yield(fmt.Sprintf("%s#%d", file, i+1), c.part(p.Info, rest[:p.Threads])) {
				return
			}
			rest = rest[p.Threads:]
		}
	}
}

// part returns a copy of c with only the given threads and the modules that they use. It renumbers the frames' module indexes.
func (c Crash) part(info CrashInfo, threads []CrashThread) Crash {
	allModules := c.Modules
	newIndex := map[int]int{-1: -1} // -1 marks a frame without a module
	c.Info = info
	c.Parts, c.Trace, c.Threads = nil, nil, nil
	c.Modules = []CrashModule{}
	c.Notes = slices.DeleteFunc(slices.Clone(c.Notes), func(note string) bool { return note == NoteSeveralCrashes })
	for _, t := range threads {
		t.Frames = slices.Clone(t.Frames)
		for i, f := range t.Frames {
			if _, known := newIndex[f.Module]; !known {
				newIndex[f.Module] = len(c.Modules)
				c.Modules = append(c.Modules, allModules[f.Module])
			}
			t.Frames[i].Module = newIndex[f.Module]
		}
		c.Threads = append(c.Threads, t)
	}
	return c
}

// validateParts checks that each part has at least one thread, and that the parts do not claim more threads than c has.
func (c *Crash) validateParts() error {
	left := len(c.Threads)
	for _, p := range c.Parts {
		if err := within("threads in a part", p.Threads, 1, left); err != nil {
			return err
		}
		left -= p.Threads
	}
	return nil
}
