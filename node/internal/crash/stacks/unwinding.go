package stacks

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/internal/crash/addrmap"
	"symkeep/internal/crash/signature"
	"symkeep/internal/crash/unwind"
	"symkeep/internal/render/remedy"
	"symkeep/internal/symfile"
	"symkeep/internal/symfile/calls"
	"symkeep/internal/symfile/cfi"
)

// A callIndex is a Module that may know its calls. node/internal/crash/symbolicate describes the methods.
type callIndex interface {
	HasCalls() bool
	Sites(ctx context.Context, ends symfile.Range) ([]calls.Site, error)
}

// unwinding returns the module for package unwind, or nil if nothing is known about its code.
func (m *module) unwinding(ctx context.Context) unwind.Module {
	switch stored := (storedCode{ctx, m.files}); {
	case len(m.Rules) > 0 && (m.files == nil || !m.files.HasRules()):
		return sentCode{stored, m.Rules}
	case m.files != nil:
		return stored
	}
	return nil
}

// noteRule records whether the cluster lacks the rule for a frame at an offset. Sent rules replace a library of the system, but the
// answer still asks for the program, because other users do not have it.
func (m *module) noteRule(ctx context.Context, offset uint64) (err error) {
	if m.lacksRules || len(m.Rules) > 0 && (m.Vendor || m.System) || m.files != nil && m.files.HasRules() {
		return nil
	}
	var rule cfi.Rule
	if m.files != nil {
		rule, err = m.files.Rule(ctx, offset)
	}
	m.lacksRules = rule == nil
	return err
}

// doubtsApplication reports whether frames of the application were guessed, or may be missing. Guesses that concern only other code,
// such as the startup code below main, need no more than their marks.
func doubtsApplication(out *api.Stacks) bool {
	var classifier signature.Classifier
	for i, s := range out.Threads {
		if s.Certain {
			continue
		}
		foldable, hasApplication := classifier.Foldable(s.Frames)
		if !hasApplication {
			if crashed := out.Info.Thread; crashed == nil || *crashed == i {
				return true
			}
			continue
		}
		end := slices.IndexFunc(s.Frames, func(f api.Frame) bool { return f.Function == "main" }) + 1
		if end == 0 && s.Truncated {
			return true
		}
		for n, f := range s.Frames[:cmp.Or(end, len(s.Frames))] {
			if f.Guess != "" && slices.Contains(foldable[n], false) {
				return true
			}
		}
	}
	return false
}

// adviseOnRules returns a note on how to get the rules of the libraries of the system, if a frame lacks them. The application's own
// modules have their advice in the list of modules.
func (j *job) adviseOnRules(scope catalog.Scope) api.Advisory {
	const maxNames = 4
	var names []string
	for _, m := range j.modules {
		if m.lacksRules && !m.System && m.Vendor && len(m.Keys) > 0 && len(names) < maxNames {
			names = append(names, m.Name)
		}
	}
	if names == nil {
		return api.Advisory{}
	}
	missing := "unwind info is missing for " + strings.Join(names, ", ") + ", so some callers were guessed"
	return api.Advisory{Text: missing, Remedy: adviceOnSystemFiles(j.crash.System.OS, scope)}
}

// adviceOnSystemFiles says how to get the unwind info of an operating system's libraries.
func adviceOnSystemFiles(os string, scope catalog.Scope) remedy.Remedy {
	if os == "Mac OS X" || os == "iOS" {
		return remedy.Say("Apple keeps its system libraries in the dyld shared cache rather than in files. " +
			"For their frames, use the system's own crash report (.ips)")
	}
	advice := remedy.Say("push these files once from the machine that crashed, with `symkeep push --product system --version SYSTEM FILE...`, " +
		"where SYSTEM is any name for that system, such as debian-12")
	if os == "Linux" {
		advice = remedy.Say("%s (`ldd` on your program prints the paths). For a container, push its image with the build instead", advice)
	}
	if strings.HasPrefix(os, "Windows") {
		advice = remedy.Say("an operator can %s", remedy.AddMicrosoft.With())
	}
	if scope.LacksSystem() {
		advice = remedy.Say("%s. If that does not help, %s", askForSystem, advice)
	}
	return remedy.Say("%s. Alternatively, run `symkeep symbolicate` on the machine that crashed, or pass a copy of its files with `--sysroot DIR`", advice)
}

// storedCode has the files of the cluster, with the context of one walk.
type storedCode struct {
	ctx   context.Context
	files Module
}

func (c storedCode) Rule(offset uint64) (cfi.Rule, error) { return c.files.Rule(c.ctx, offset) }

func (c storedCode) Lookup(offset uint64) (addrmap.Location, error) {
	return c.files.Lookup(c.ctx, offset)
}

func (c storedCode) Sites(ends symfile.Range) ([]calls.Site, error) {
	if index, ok := c.files.(callIndex); ok {
		return index.Sites(c.ctx, ends)
	}
	return nil, nil
}

func (c storedCode) Has() unwind.Files {
	index, ok := c.files.(callIndex)
	return unwind.Files{Debug: c.files.HasLines(), Image: c.files.HasRules(), Calls: ok && index.HasCalls()}
}

// sentCode has the rules that came with the crash in place of the image. The files of the cluster may be nil.
type sentCode struct {
	stored storedCode
	rules  []api.CrashRule
}

// from returns the rules from an offset on.
func (c sentCode) from(offset uint64) []api.CrashRule {
	i, _ := slices.BinarySearchFunc(c.rules, api.Hex(offset), func(r api.CrashRule, at api.Hex) int { return cmp.Compare(r.Offset, at) })
	return c.rules[i:]
}

func (c sentCode) Rule(offset uint64) (cfi.Rule, error) {
	if r := c.from(offset); len(r) > 0 && uint64(r[0].Offset) == offset && len(r[0].Rule) > 0 {
		return r[0].Rule, nil
	}
	if c.stored.files == nil {
		return nil, nil
	}
	return c.stored.Rule(offset)
}

func (c sentCode) Lookup(offset uint64) (addrmap.Location, error) {
	if c.stored.files == nil {
		return addrmap.Location{}, nil
	}
	return c.stored.Lookup(offset)
}

func (c sentCode) Sites(ends symfile.Range) (sites []calls.Site, _ error) {
	for _, r := range c.from(max(ends.Start, 1) - 1) {
		if uint64(r.Offset)+1 >= ends.End {
			break
		}
		if r.Call {
			sites = append(sites, calls.Site{Callee: calls.Callee{Kind: calls.Indirect}, End: uint64(r.Offset) + 1})
		}
	}
	return sites, nil
}

func (c sentCode) Has() unwind.Files {
	return unwind.Files{Debug: c.stored.files != nil && c.stored.files.HasLines(), Image: true, Calls: true}
}
