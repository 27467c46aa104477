//go:build linux

package crashes

import (
	"bytes"
	"context"
	"errors"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"symkeep/internal/symfile/cfi"
	"symkeep/internal/symfile/minidump"
)

// toMinidump replaces a core dump with Breakpad's minidump of it, and removes the frames that the minidump does not have.
func (c *Crash) toMinidump(ctx context.Context, dir string, tools Tools) error {
	core := c.Dump
	c.Dump = strings.TrimSuffix(core, "core") + "dmp"
	if _, err := run(ctx, dir, tools.Core2MD, core, core+".proc", c.Dump); err != nil {
		return err
	}
	threads, err := minidumpThreads(filepath.Join(dir, c.Dump))
	for _, t := range threads {
		i := slices.IndexFunc(c.Stacks, func(s Stack) bool { return s.Thread == t.ID })
		if i < 0 {
			continue
		}
		s := &c.Stacks[i]
		lost := slices.IndexFunc(s.Judge[1:], func(f Frame) bool { return f.stackPointer <= t.Stack.Start || f.stackPointer > t.Stack.End })
		if lost >= 0 {
			s.Judge, s.Cut = s.Judge[:1+lost], true
		}
	}
	return errors.Join(err, os.Remove(filepath.Join(dir, core)))
}

func minidumpThreads(path string) ([]cfi.Thread, error) {
	dump, err := os.ReadFile(path)
	if err != nil {
		return nil, err
	}
	p, err := minidump.Process(bytes.NewReader(dump), int64(len(dump)))
	if err != nil {
		return nil, err
	}
	return p.Threads, nil
}

// A Stackwalker is Breakpad's minidump_stackwalk with a store of symbols.
type Stackwalker struct {
	Bin   string // the folder with dump_syms and minidump_stackwalk
	Store string
}

// Add stores the symbols and the unwind rules of an ELF file.
func (w Stackwalker) Add(ctx context.Context, path string) error {
	text, err := run(ctx, "", filepath.Join(w.Bin, "dump_syms"), path)
	if err != nil {
		return err
	}
	first, _, _ := strings.Cut(text, "\n")
	module := strings.Fields(first) // MODULE Linux x86_64 ID NAME
	if len(module) != 5 {
		return errors.New("dump_syms: no line MODULE for " + path)
	}
	dir := filepath.Join(w.Store, module[4], module[3])
	return errors.Join(os.MkdirAll(dir, 0o755), os.WriteFile(filepath.Join(dir, module[4]+".sym"), []byte(text), 0o644))
}

var (
	walkedThread = regexp.MustCompile(`(?m)^Thread (\d+).*\n(?:.+\n)*`)
	walkedFrame  = regexp.MustCompile(`(?m)^ *\d+  (?:0x\w+|([^!\s]+)(?:!(.*?))?)(?: \[(\S+) : (\d+) .*| \+ 0x\w+)?\n(?:.*\n)*?.* rip = 0x(\w+)(?:.*\n)*? +Found by: (.*)`)
)

// Walk returns the stacks of a minidump in dir by the ids of their threads. Only their addresses are on trial, so a frame with
// a right address gets the places of the judge. A frame that was found by a scan counts as marked.
func (w Stackwalker) Walk(ctx context.Context, dir string, c Crash) (map[uint64]Answer, error) {
	threads, err := minidumpThreads(filepath.Join(dir, c.Dump))
	if err != nil {
		return nil, err
	}
	out, err := run(ctx, dir, filepath.Join(w.Bin, "minidump_stackwalk"), c.Dump, w.Store)
	if err != nil {
		return nil, err
	}
	judged := map[uint64][]Place{}
	for _, s := range c.Stacks {
		for _, f := range s.Judge {
			judged[f.Address] = f.Places
		}
	}
	answers := map[uint64]Answer{}
	for _, thread := range walkedThread.FindAllStringSubmatch(out, -1) {
		var a Answer
		for _, m := range walkedFrame.FindAllStringSubmatch(thread[0], -1) {
			f := Frame{Module: m[1]}
			line, _ := strconv.Atoi(m[4]) // zero if there is none
			f.AddPlace(m[2], m[3], line)
			f.Address, _ = strconv.ParseUint(m[5], 16, 64)
			if places, known := judged[f.Address]; known {
				f.Places = places
			}
			if strings.Contains(m[6], "scanning") {
				f.Mark = "(scan)"
			}
			a.Frames = append(a.Frames, f)
		}
		index, _ := strconv.Atoi(thread[1])
		answers[threads[index].ID] = a
	}
	return answers, nil
}
