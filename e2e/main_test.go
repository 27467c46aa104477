//go:build linux

package e2e

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"sync"
	"testing"

	"symkeep/e2e/rig"
)

var (
	bin        string      // the program under test: SYMKEEP_BIN, or one that TestMain builds
	binVariant rig.Variant // how bin was built
	buildDir   string      // for the programs that the tests build

	building sync.Mutex // guards built
	built    = map[rig.Variant]string{}
)

func TestMain(m *testing.M) {
	if code, ok := rig.Child(); ok {
		os.Exit(code)
	}
	if code, ok := identifyChild(); ok {
		os.Exit(code)
	}
	code, err := runTests(m)
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		code = 1
	}
	os.Exit(code)
}

func runTests(m *testing.M) (code int, err error) {
	if buildDir, err = os.MkdirTemp("", "symkeep-e2e"); err != nil {
		return 0, err
	}
	defer os.RemoveAll(buildDir)
	if err := os.Setenv("SYMKEEP_CONFIG_DIR", buildDir); err != nil { // commands must not use the login of the developer
		return 0, err
	}
	checkout, err := filepath.Abs("..")
	if err != nil {
		return 0, err
	}
	if err := os.Setenv("GIT_CEILING_DIRECTORIES", checkout); err != nil { // a release tag on this checkout must not pin test packages
		return 0, err
	}
	if bin = os.Getenv("SYMKEEP_BIN"); bin == "" {
		if bin, err = buildVariant(ownVariant()); err != nil {
			return 0, err
		}
	}
	if binVariant, err = rig.VariantOf(bin); err != nil {
		return 0, err
	}
	built[binVariant] = bin
	code = m.Run()
	if _, err := os.Stat(filepath.Join(buildDir, "login.json")); err == nil {
		return code, errors.New("a test has saved a login that all other tests use: give it its own SYMKEEP_CONFIG_DIR")
	}
	return code, nil
}

// ownVariant has the race detector if the test program has it.
func ownVariant() rig.Variant {
	self, _ := rig.VariantOf("/proc/self/exe") // the zero value will do
	return rig.Variant{Race: self.Race}
}

// buildVariant returns the path of a variant of symkeep. It builds each variant once.
func buildVariant(v rig.Variant) (path string, err error) {
	building.Lock()
	defer building.Unlock()
	if built[v] == "" {
		built[v], err = v.Build(context.Background(), filepath.Join(buildDir, fmt.Sprintf("faults-%t-race-%t", v.Faults, v.Race)))
	}
	return built[v], err
}

// raceEnv returns the variables for a process that the test starts. If bin has the race detector, they make the test fail
// for a data race in that process or its children. Call raceEnv before registering the cleanup that ends the process.
func raceEnv(t testing.TB) []string {
	t.Helper()
	if !binVariant.Race {
		return nil
	}
	dir, err := os.MkdirTemp(buildDir, "races")
	if err != nil {
		t.Error(err)
		return nil
	}
	log := rig.RaceLog(dir)
	t.Cleanup(func() {
		reports, err := log.Reports()
		if err != nil {
			t.Error(err)
		}
		for _, r := range reports {
			t.Errorf("the race detector of a child process reports:\n%s", r)
		}
	})
	return []string{log.Env()}
}
