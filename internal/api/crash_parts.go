package api

import (
	"fmt"
	"iter"
	"slices"
)

// A CrashPart is one of several crashes in a log.
type CrashPart struct {
	Threads int       `json:"threads"`    // their number. They follow the threads of the part before
	Info    CrashInfo `json:"crash_info"` // its Thread counts from the first thread of the part
}

// Split yields each crash of a file with a name for it, and with only the modules of its frames. If c has no Parts, it yields c.
// c must be valid.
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

func (c Crash) part(info CrashInfo, threads []CrashThread) Crash {
	modules, index := c.Modules, map[int]int{-1: -1}
	c.Info, c.Parts, c.Trace, c.Threads, c.Modules = info, nil, nil, nil, []CrashModule{}
	c.Notes = slices.DeleteFunc(slices.Clone(c.Notes), func(note string) bool { return note == NoteSeveralCrashes })
	for _, t := range threads {
		t.Frames = slices.Clone(t.Frames)
		for i, f := range t.Frames {
			if _, known := index[f.Module]; !known {
				index[f.Module], c.Modules = len(c.Modules), append(c.Modules, modules[f.Module])
			}
			t.Frames[i].Module = index[f.Module]
		}
		c.Threads = append(c.Threads, t)
	}
	return c
}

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
