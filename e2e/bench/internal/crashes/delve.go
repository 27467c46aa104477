//go:build linux

package crashes

import (
	"context"
	"os"
	"path/filepath"
	"slices"
)

// askGDBAndDelve is the judge for Go. gdb cannot follow the runtime to another stack, and Delve omits frames around signals.
func askGDBAndDelve(ctx context.Context, dir string, p *Program, tools Tools) (map[string][]Frame, error) {
	stacks, err := askGDB(ctx, dir, p, tools)
	if err != nil {
		return nil, err
	}
	if err := os.WriteFile(filepath.Join(dir, "commands"), []byte("source judge-delve.star\nexit\n"), 0o644); err != nil {
		return nil, err
	}
	for _, c := range p.Crashes {
		if err := writeScript(dir, "delve.star", c.Dump); err != nil {
			return nil, err
		}
		out, err := run(ctx, dir, "env", "XDG_CONFIG_HOME="+dir, tools.Delve, "core", p.judged, c.Dump, "--init", "commands", "--allow-non-terminal-interactive")
		if err != nil {
			return nil, err
		}
		for thread, frames := range p.readJudge(out) {
			stacks[thread] = joinGoStacks(stacks[thread], withoutStandIns(frames))
		}
	}
	return stacks, nil
}

// lastOnStack has the functions of Go's runtime whose callers are on another stack, or that have none.
var lastOnStack = []string{"runtime.systemstack", "runtime.morestack", "runtime.mcall", "runtime.asmcgocall", "runtime.cgocallback", "runtime.goexit"}

// joinGoStacks returns the frames of gdb on the first stack, and then those of Delve.
func joinGoStacks(gdb, delve []Frame) []Frame {
	last := slices.IndexFunc(gdb, func(f Frame) bool { return slices.Contains(lastOnStack, f.Function) })
	if last >= 0 {
		gdb = gdb[:last+1]
	}
	// Delve's places are better, because gdb takes the address of a fault for a return address.
	for ; len(delve) > 0; delve = delve[1:] {
		i := slices.IndexFunc(gdb, func(f Frame) bool { return f.Address == delve[0].Address })
		if i < 0 {
			break
		}
		gdb[i] = delve[0]
	}
	if lost := slices.IndexFunc(delve, func(f Frame) bool { return f.Address == 0 }); lost >= 0 {
		delve = delve[:lost]
	}
	if last < 0 || gdb[last].Function == "runtime.goexit" {
		return gdb
	}
	if gdb[last].Function == "runtime.morestack" { // its caller has no frame yet, so Delve skips the next function
		delve = delve[:min(len(delve), 1)]
	}
	return slices.Concat(gdb, delve)
}

// withoutStandIns removes the frame that Go's runtime pretends to have on a stack that it has left. A tool may show it or not.
func withoutStandIns(frames []Frame) []Frame {
	return slices.DeleteFunc(slices.Clone(frames), func(f Frame) bool { return f.Function == "runtime.systemstack_switch" })
}
