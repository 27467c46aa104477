//go:build linux

package main

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
)

// deepCrash is a program in Python that aborts with about 50 frames.
const deepCrash = "import os\ndef f(n): list(map(f, [n - 1])) if n else os.abort()\nf(2)"

// A pythonCrash has the paths of a core dump, and of the modules in its stack.
type pythonCrash struct{ core, python, libc string }

// crashPython crashes the interpreter python under gdb, saves a core dump in dir, and locates the system's libc.
func crashPython(ctx context.Context, dir, python string) (pythonCrash, error) {
	c := pythonCrash{core: filepath.Join(dir, "python.core"), python: python}
	gdb := offline(ctx, "gdb", "-nx", "-batch", "-ex", "run", "-ex", "gcore "+c.core, "--args", python, "-c", deepCrash)
	if out, err := gdb.CombinedOutput(); err != nil {
		return c, fmt.Errorf("gdb: %w: %s", err, out)
	}
	var err error
	c.libc, err = systemLibc(ctx)
	return c, err
}

// systemLibc returns the path of this machine's libc.
func systemLibc(ctx context.Context) (string, error) {
	out, err := offline(ctx, "gcc", "-print-file-name=libc.so.6").Output()
	if err != nil {
		return "", fmt.Errorf("gcc: %w", err)
	}
	return filepath.Clean(strings.TrimSpace(string(out))), nil
}

// offline returns a command that asks no symbol server.
func offline(ctx context.Context, name string, args ...string) *exec.Cmd {
	cmd := exec.CommandContext(ctx, name, args...)
	cmd.Env = append(os.Environ(), "DEBUGINFOD_URLS=")
	return cmd
}

func (c pythonCrash) symbolicate(ctx context.Context, n *node) error {
	return wantWholeStack(n.client(ctx, "symbolicate", "--server", n.url(), c.core))
}

// wantWholeStack runs cmd, and returns an error unless it succeeds and prints a stack trace that reaches Python's main function.
func wantWholeStack(cmd *exec.Cmd) error {
	if out, err := cmd.CombinedOutput(); err != nil || !strings.Contains(string(out), "Py_BytesMain") {
		return fmt.Errorf("%s does not reach the start of the stack: %v: %s", cmd, err, out)
	}
	return nil
}

// coreStack compares `symkeep symbolicate` with eu-stack, for a core dump of python.
func coreStack(ctx context.Context, cfg config, python string, t *table) error {
	const pairs = 21
	c, err := crashPython(ctx, cfg.dir, python)
	if err != nil {
		return err
	}
	n, err := startNode(ctx, cfg, "core", "")
	if err != nil {
		return err
	}
	defer n.stop()
	if _, err := n.pushWith(ctx, c.python, c.libc); err != nil {
		return err
	}
	if err := c.symbolicate(ctx, n); err != nil { // builds the indexes
		return err
	}
	seconds, err := timePairs(pairs,
		func(int) error { return c.symbolicate(ctx, n) },
		func(int) error {
			return wantWholeStack(offline(ctx, "eu-stack", "-i", "-s", "--core", c.core, "-e", python))
		})
	if err != nil {
		return err
	}
	t.add(line{
		work:   "stack of a core dump of Python, with the indexes on the disk",
		values: []value{{"symkeep", 1000 * median(seconds[0]), "ms"}, {"eu-stack", 1000 * median(seconds[1]), "ms"}},
		ratios: []ratio{{"the time of eu-stack", seconds[0], seconds[1]}},
	})
	return checkBlanking(ctx, cfg, n, "symbolicate", []string{c.core}, t)
}
