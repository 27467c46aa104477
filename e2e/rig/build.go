//go:build linux

package rig

import (
	"context"
	"debug/buildinfo"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
)

// A Variant is a way to build symkeep. The zero value is the static program that users get.
type Variant struct {
	Faults bool // with the tag "faults", which nodes on a rig need
	Race   bool // with the race detector, which needs a C compiler
}

// Build builds symkeep into dir, and returns the path of the program.
func (v Variant) Build(ctx context.Context, dir string) (string, error) {
	bin := filepath.Join(dir, "symkeep")
	args, cgo := []string{"build", "-trimpath", "-o", bin}, "CGO_ENABLED=0"
	if v.Faults {
		args = append(args, "-tags=faults")
	}
	if v.Race {
		args, cgo = append(args, "-race"), "CGO_ENABLED=1"
	}
	cmd := exec.CommandContext(ctx, "go", append(args, "symkeep/cmd/symkeep")...)
	cmd.Env = append(os.Environ(), cgo)
	if out, err := cmd.CombinedOutput(); err != nil {
		return "", fmt.Errorf("rig: go %s: %w\n%s", strings.Join(args, " "), err, out)
	}
	return bin, nil
}

// VariantOf reads from a Go program how it was built.
func VariantOf(bin string) (Variant, error) {
	info, err := buildinfo.ReadFile(bin)
	if err != nil {
		return Variant{}, fmt.Errorf("rig: %w", err)
	}
	var v Variant
	for _, s := range info.Settings {
		switch s.Key {
		case "-race":
			v.Race = s.Value == "true"
		case "-tags":
			v.Faults = slices.Contains(strings.Split(s.Value, ","), "faults")
		}
	}
	return v, nil
}
