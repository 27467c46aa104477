package agent

import (
	"cmp"
	"context"
	"encoding/json"
	"os"
	"os/exec"
	"path/filepath"
	"runtime/debug"
	"slices"
	"strings"
	"sync"
	"time"

	"golang.org/x/mod/modfile"
	"golang.org/x/mod/module"
)

// This file finds the directories of Go modules and toolchains on this machine. It never downloads anything.

// A goMachine knows where this machine keeps Go code. Each function does its work when it is first needed.
type goMachine struct {
	env      func() goEnv
	checkout func() []string            // see listCheckout
	modules  func() map[string][]string // the directories of the checkout's modules, by module path
}

// A goEnv has the settings that `go env` prints.
type goEnv struct{ GOROOT, GOMODCACHE string }

func newGoMachine(ctx context.Context) *goMachine {
	m := &goMachine{env: sync.OnceValue(func() goEnv { return readGoEnv(ctx) }), checkout: sync.OnceValue(listCheckout)}
	m.modules = sync.OnceValue(func() map[string][]string {
		modules := map[string][]string{}
		for _, dir := range m.checkout() {
			if name := modulePathIn(dir); name != "" {
				modules[name] = append(modules[name], dir)
			}
		}
		return modules
	})
	return m
}

// readGoEnv asks the go command. Without it, the environment variables and their defaults apply.
func readGoEnv(ctx context.Context) goEnv {
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	cmd := exec.CommandContext(ctx, "go", "env", "-json", "GOROOT", "GOMODCACHE")
	cmd.Env = append(os.Environ(), "GOTOOLCHAIN=local") // otherwise a go.mod could make it download a toolchain
	var env goEnv
	if out, err := cmd.Output(); err == nil && json.Unmarshal(out, &env) == nil {
		return env
	}
	home, _ := os.UserHomeDir()
	goPath, _, _ := strings.Cut(os.Getenv("GOPATH"), string(filepath.ListSeparator))
	goPath = cmp.Or(goPath, filepath.Join(home, "go"))
	return goEnv{GOROOT: os.Getenv("GOROOT"), GOMODCACHE: cmp.Or(os.Getenv("GOMODCACHE"), filepath.Join(goPath, "pkg", "mod"))}
}

// standardLibrary returns the source directory of a toolchain with exactly that version, or "". The toolchain may be the default one,
// one that the go command has downloaded, or one from golang.org/dl.
func (m *goMachine) standardLibrary(version string) string {
	home, _ := os.UserHomeDir()
	roots := []string{m.env().GOROOT, "/usr/local/go"}
	for _, parent := range []string{filepath.Join(m.env().GOMODCACHE, "golang.org"), filepath.Join(home, "sdk")} {
		entries, _ := os.ReadDir(parent) // most machines have neither
		for _, e := range entries {
			roots = append(roots, filepath.Join(parent, e.Name()))
		}
	}
	for _, root := range roots {
		installed, _, _ := strings.Cut(readSmallFile(root, "VERSION"), "\n")
		if installed != "" && strings.TrimSpace(installed) == version {
			return filepath.Join(root, "src")
		}
	}
	return ""
}

// cached returns the directory of a module version in the module cache, or "".
func (m *goMachine) cached(dep *debug.Module) string {
	name, badName := module.EscapePath(dep.Path)
	version, badVersion := module.EscapeVersion(dep.Version)
	if badName != nil || badVersion != nil || m.env().GOMODCACHE == "" {
		return ""
	}
	return realFile(m.env().GOMODCACHE, name+"@"+version)
}

// findModule returns the directory of a module that was built from the checkout, or "". It prefers one that contains the binary or the
// working directory. Otherwise, the checkout must have only one module with that path.
func (b *goBuild) findModule(name string) string {
	for _, dir := range slices.Concat(withParents(filepath.Dir(b.binary)), withParents(realPath("."))) {
		if modulePathIn(dir) == name {
			return dir
		}
	}
	if dirs := b.machine.modules()[name]; len(dirs) == 1 {
		return dirs[0]
	}
	return ""
}

// findMainDir returns the directory of the main module, or "".
func (b *goBuild) findMainDir() string {
	if b.info.Main.Path != "" {
		return b.findModule(b.info.Main.Path)
	}
	for _, dep := range b.info.Deps { // `go build main.go` lists its module as a dependency
		if dep.Version == develVersion {
			return b.findModule(dep.Path)
		}
	}
	return ""
}

// findDependency returns the directory from which a dependency was compiled, or "".
func (b *goBuild) findDependency(dep *debug.Module) string {
	actual := cmp.Or(dep.Replace, dep)
	switch {
	case dep.Version == develVersion:
		return b.findModule(dep.Path)
	case isFromDirectory(dep):
		return cmp.Or(b.vendored(dep), b.findReplacement(dep))
	case actual.Sum == "": // Go omits the checksums of vendored modules, whose files may have been patched
		return cmp.Or(b.vendored(dep), b.machine.cached(actual))
	}
	return cmp.Or(b.machine.cached(actual), b.vendored(dep))
}

// buildDirs returns the directories whose go.mod or go.work may have controlled the build.
func (b *goBuild) buildDirs() (dirs []string) {
	for i, dir := range withParents(cmp.Or(b.mainDir(), realPath("."))) {
		if i == 0 || realFile(dir, "go.work") != "" {
			dirs = append(dirs, dir)
		}
	}
	return dirs
}

// findReplacement returns the directory that a replace directive names, or "".
func (b *goBuild) findReplacement(dep *debug.Module) string {
	for _, dir := range b.buildDirs() {
		local := dep.Replace.Path
		if !filepath.IsAbs(local) {
			local = filepath.Join(dir, local)
		}
		if modulePathIn(local) != "" {
			return local
		}
	}
	return b.findModule(dep.Path)
}

// vendored returns the directory of a dependency in vendor, or "" unless vendor/modules.txt lists the recorded version.
func (b *goBuild) vendored(dep *debug.Module) string {
	heading := "# " + dep.Path + " " + dep.Version
	if dep.Replace != nil {
		heading += " => " + dep.Replace.Path
		if !isFromDirectory(dep) {
			heading += " " + dep.Replace.Version
		}
	}
	for _, dir := range b.buildDirs() {
		for line := range strings.Lines(readSmallFile(dir, "vendor/modules.txt")) {
			if strings.TrimSpace(line) == heading && module.CheckImportPath(dep.Path) == nil {
				return filepath.Join(dir, "vendor", dep.Path)
			}
		}
	}
	return ""
}

// modulePathIn returns the module path that the go.mod in a directory declares, or "".
func modulePathIn(dir string) string { return modfile.ModulePath([]byte(readSmallFile(dir, "go.mod"))) }

// readSmallFile returns the text of a file in a directory, or "" if there is none.
func readSmallFile(dir, name string) string {
	if dir == "" {
		return ""
	}
	return string(readText(filepath.Join(dir, name)))
}
