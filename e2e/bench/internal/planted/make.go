//go:build linux

package planted

import (
	"bytes"
	"cmp"
	"context"
	"embed"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"time"

	"symkeep/e2e/bench/internal/crashes"
)

//go:embed testdata
var testdata embed.FS

//go:embed testdata/bugs.h
var bugsHeader string

//go:embed testdata/crashpad.h
var crashpadHeader string

// bugLine matches the declaration of a bug, which is a macro call in C++ and a comment in other languages.
var bugLine = regexp.MustCompile(`(?:^|// )BUG\((\w+), (\w+)\)(?:.* message: (.+))?`)

// lineShift is the number of lines by which each build moves the source code down.
const lineShift = 7

// A Bug is one fault in a program.
type Bug struct {
	Name    string
	Cause   string // a key of causes
	Message string // a part of the correct message; empty if the crash has none
	Dumps   []Dump

	line int
}

// A Dump is one crash of a bug.
type Dump struct {
	Path string
	// Location is the correct file and line. If it is empty, neither the location nor the message is scored.
	Location string
	// HasMessage is set if the bug's message occurs anywhere in the file.
	HasMessage bool
}

// A Product is a program with the dumps of its bugs.
type Product struct {
	Name  string
	Set   Set
	Files [Builds][]string // to push, by version
	Bugs  []Bug
}

// Make builds the programs whose file name or set contains filter, and runs each bug to get its dumps in dir.
// It reuses the builds and dumps of an earlier call, unless their source has changed.
func Make(ctx context.Context, dir, filter string, wine *crashes.Wine) (all []Product, _ error) {
	for _, p := range programs {
		if !strings.Contains(p.file+" "+string(p.set), filter) {
			continue
		}
		made, err := p.make(ctx, filepath.Join(dir, p.name()), wine)
		if err != nil {
			return nil, fmt.Errorf("program %s: %w", p.name(), err)
		}
		all = append(all, made)
	}
	return all, nil
}

// make compiles each build of the program under root, and triggers every bug marked in its source to collect crash dumps.
func (p program) make(ctx context.Context, root string, wine *crashes.Wine) (Product, error) {
	runs := 2 // of each bug in each build
	if p.runs == inWine {
		runs = 1
	}
	made := Product{Name: p.name(), Set: p.set}
	source, err := testdata.ReadFile("testdata/" + p.file)
	if err != nil {
		return made, err
	}
	for i, line := range strings.Split(string(source), "\n") {
		if m := bugLine.FindStringSubmatch(line); m != nil {
			made.Bugs = append(made.Bugs, Bug{Name: m[1], Cause: m[2], Message: m[3], line: i + 1})
		}
	}
	for build := range Builds {
		dir := filepath.Join(root, strconv.Itoa(build))
		if err := p.build(ctx, dir, strings.Repeat("\n", lineShift*build)+string(source), p.compile(build)); err != nil {
			return made, err
		}
		if made.Files[build], err = filepath.Glob(filepath.Join(dir, "push", "*")); err != nil {
			return made, err
		}
		for i := range runs * len(made.Bugs) {
			bug, run := &made.Bugs[i/runs], strconv.Itoa(i%runs)
			path := filepath.Join(dir, bug.Name+"-"+run+".dmp")
			if err := p.dump(ctx, path, wine, bug.Name, run); err != nil {
				return made, err
			}
			dump, err := p.describeDump(path, *bug, build)
			if err != nil {
				return made, err
			}
			bug.Dumps = append(bug.Dumps, dump)
		}
	}
	return made, nil
}

// describeDump returns what symkeep should report for a dump.
func (p program) describeDump(path string, bug Bug, build int) (Dump, error) {
	dump := Dump{Path: path}
	if p.set == deployment || p.set == heldOutDeployment {
		dump.Location = fmt.Sprintf("%s:%d", p.sourceName(), bug.line+lineShift*build)
	}
	if bug.Message == "" {
		return dump, nil
	}
	content, err := os.ReadFile(path)
	dump.HasMessage = bytes.Contains(content, []byte(bug.Message))
	return dump, err
}

// build recreates dir with the source and headers, and runs the shell script there. It does nothing if dir was built from the same
// inputs.
func (p program) build(ctx context.Context, dir, source, script string) error {
	write := func(name, text string) error { return os.WriteFile(filepath.Join(dir, name), []byte(text), 0o644) }
	inputs := script + bugsHeader + crashpadHeader + source
	if built, _ := os.ReadFile(filepath.Join(dir, "built")); string(built) == inputs {
		return nil
	}
	err := errors.Join(os.RemoveAll(dir), os.MkdirAll(filepath.Join(dir, "push"), 0o755),
		write("bugs.h", bugsHeader), write("crashpad.h", crashpadHeader), write(p.sourceName(), source))
	if err != nil {
		return err
	}
	cmd := exec.CommandContext(ctx, "sh", "-ec", script)
	cmd.Dir = dir
	if out, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("%s: %w: %.3000s", script, err, out)
	}
	return write("built", inputs)
}

// dump triggers a bug to produce a crash dump, unless the dump already exists.
func (p program) dump(ctx context.Context, path string, wine *crashes.Wine, bug, run string) (err error) {
	if _, err := os.Stat(path); err == nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, 10*time.Minute) // includes the setup of Wine
	defer cancel()
	cmd := exec.CommandContext(ctx, "sh", "-ec", "rm -f core*; "+p.crash(bug, run))
	cmd.Dir = filepath.Dir(path)
	if p.runs == inWine {
		if cmd.Env, err = wine.Environment(ctx); err != nil {
			return err
		}
	}
	end := cmd.Run()
	cores, err := filepath.Glob(filepath.Join(cmd.Dir, "core*"))
	if err == nil {
		err = ctx.Err()
	}
	if err != nil || len(cores) != 1 {
		return fmt.Errorf("%s: %d dumps, expected one: set kernel.core_pattern to core: %v", bug, len(cores), cmp.Or(err, end))
	}
	return os.Rename(cores[0], path)
}
