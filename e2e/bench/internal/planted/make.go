//go:build linux

package planted

import (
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

var bugLine = regexp.MustCompile(`(?m)^BUG\((\w+), (\w+)\)`)

// A Bug is one fault in a program.
type Bug struct {
	Name  string
	Cause string // a key of causes
	Dumps []string
}

// A Product is a program with the dumps of its bugs.
type Product struct {
	Name    string
	HeldOut bool
	Files   [Builds][]string // to push, by version
	Bugs    []Bug
}

// Make builds all programs in dir, and lets them crash. It reuses the builds and dumps of an earlier call, unless their source has changed.
func Make(ctx context.Context, dir string, wine *crashes.Wine) (all []Product, _ error) {
	for _, p := range programs {
		made, err := p.make(ctx, filepath.Join(dir, p.name), wine)
		if err != nil {
			return nil, fmt.Errorf("program %s: %w", p.name, err)
		}
		all = append(all, made)
	}
	return all, nil
}

func (p program) make(ctx context.Context, root string, wine *crashes.Wine) (Product, error) {
	runs := 2 // of each bug in each build
	if p.windows {
		runs = 1
	}
	made := Product{Name: p.name, HeldOut: p.heldOut}
	source, err := testdata.ReadFile("testdata/" + p.name + ".cc")
	if err != nil {
		return made, err
	}
	for _, m := range bugLine.FindAllStringSubmatch(string(source), -1) {
		made.Bugs = append(made.Bugs, Bug{Name: m[1], Cause: m[2]})
	}
	for build := range Builds {
		dir := filepath.Join(root, strconv.Itoa(build))
		if err := compile(ctx, dir, strings.Repeat("\n", 7*build)+string(source), p.compile(build)); err != nil {
			return made, err
		}
		if made.Files[build], err = filepath.Glob(filepath.Join(dir, "push", "*")); err != nil {
			return made, err
		}
		for i := range runs * len(made.Bugs) {
			bug, run := &made.Bugs[i/runs], strconv.Itoa(i%runs)
			dump := filepath.Join(dir, bug.Name+"-"+run+".dmp")
			if err := p.dump(ctx, dump, wine, bug.Name, run); err != nil {
				return made, err
			}
			bug.Dumps = append(bug.Dumps, dump)
		}
	}
	return made, nil
}

func compile(ctx context.Context, dir, source, script string) error {
	header, err := testdata.ReadFile("testdata/bugs.h")
	write := func(name, text string) error { return os.WriteFile(filepath.Join(dir, name), []byte(text), 0o644) }
	inputs := script + string(header) + source
	if built, _ := os.ReadFile(filepath.Join(dir, "built")); string(built) == inputs {
		return nil
	}
	err = errors.Join(err, os.RemoveAll(dir), os.MkdirAll(filepath.Join(dir, "push"), 0o755), write("bugs.h", string(header)), write("app.cc", source))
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

// dump lets a bug crash, unless its dump exists.
func (p program) dump(ctx context.Context, path string, wine *crashes.Wine, bug, run string) (err error) {
	if _, err := os.Stat(path); err == nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, 10*time.Minute) // includes the setup of Wine
	defer cancel()
	cmd := exec.CommandContext(ctx, "sh", "-ec", "rm -f core*; "+p.crash(), "sh", bug, run)
	if cmd.Dir = filepath.Dir(path); p.windows {
		if cmd.Env, err = wine.Environment(ctx); err != nil {
			return err
		}
	}
	end := cmd.Run()
	cores, err := filepath.Glob(filepath.Join(cmd.Dir, "core*"))
	if err = cmp.Or(err, ctx.Err()); err != nil || len(cores) != 1 {
		return fmt.Errorf("%s: %d dumps, wanted one: set kernel.core_pattern to core: %v", bug, len(cores), cmp.Or(err, end))
	}
	return os.Rename(cores[0], path)
}
