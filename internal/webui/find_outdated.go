package webui

import (
	"cmp"
	"slices"

	"symkeep/internal/api"
)

// A link contains the frames of a dump, but not its memory, so it cannot be unwound again. If files were missing, some frames were
// guessed, and symbols that arrive later would make those guesses look like real calls. So a link records what each module had.

// moduleFiles is a set of the kinds of information that the cluster had for a module. Links store these values.
type moduleFiles uint8

const (
	hasNames moduleFiles = 1 << iota
	hasUnwindInfo
	lacksNothing
)

func filesOf(m api.StackModule) (files moduleFiles) {
	if !m.LoadedSymbols {
		return 0
	}
	if !m.MissingRules {
		files |= hasUnwindInfo
	}
	if m.Why == nil {
		files |= lacksNothing
	}
	return files | hasNames
}

// filesByBase returns what the modules of a dump had, by their base address. It returns nil if no other files could change the frames.
func filesByBase(found api.FileStacks) map[api.Hex]moduleFiles {
	if found.Crash == nil || found.Stacks == nil || !dependsOnFiles(found.Crash) {
		return nil
	}
	had := map[api.Hex]moduleFiles{}
	for _, m := range found.Stacks.Modules {
		if m.LoadedSymbols {
			had[m.Base] = filesOf(m)
		}
	}
	return had
}

// dependsOnFiles reports whether a crash was unwound from a dump, and has guessed or missing frames.
func dependsOnFiles(c *api.Crash) bool {
	return slices.ContainsFunc(c.Threads, func(t api.CrashThread) bool {
		isDoubtful := t.Incomplete != "" || slices.ContainsFunc(t.Frames, isGuess)
		return c.Unwound && isDoubtful || slices.ContainsFunc(t.Frames, func(f api.CrashFrame) bool { return f.Scanned })
	})
}

func isGuess(f api.CrashFrame) bool { return f.Guess != "" || f.Scanned }

// improvedModules returns the modules that have more files now than when the link's frames were computed.
func (l fileLink) improvedModules(now api.Stacks) (names []string) {
	if !dependsOnFiles(l.Crash) {
		return nil
	}
	for _, m := range now.Modules {
		if filesOf(m)&^l.Had[m.Base] != 0 {
			names = append(names, m.Filename)
		}
	}
	return names
}

const guessOutdated = "found before the missing files were pushed"

// withGuessesMarked returns a copy of a crash in which every frame from a thread's first guessed caller on is a guess.
func withGuessesMarked(c api.Crash) api.Crash {
	c.Threads = slices.Clone(c.Threads)
	for i, t := range c.Threads {
		frames := slices.Clone(t.Frames)
		isDoubtful := false
		for n := 1; n < len(frames); n++ {
			if isDoubtful = isDoubtful || isGuess(frames[n]); isDoubtful {
				frames[n].Guess = cmp.Or(frames[n].Guess, guessOutdated)
			}
		}
		c.Threads[i].Frames = frames
	}
	return c
}
