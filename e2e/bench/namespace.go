//go:build linux

package main

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
)

// isolatedVariable tells a child process that it has its own network namespace.
const isolatedVariable = "SYMKEEP_BENCH_ISOLATED"

// isolated calls run in a copy of this program that has its own loopback interface. name is the part that calls isolated.
func isolated(ctx context.Context, cfg config, t *table, name string, run func() error) error {
	if os.Getenv(isolatedVariable) != "" {
		if err := runTool(ctx, "ip", "link", "set", "lo", "up"); err != nil {
			return err
		}
		return run()
	}
	child := exec.CommandContext(ctx, "/proc/self/exe", "-parts", name, "-bin", cfg.bin, "-rounds", strconv.Itoa(cfg.rounds), "-work", cfg.work,
		"-dir", filepath.Join(cfg.dir, name), "-out", filepath.Join(cfg.dir, name+".txt"))
	child.Env = append(os.Environ(), isolatedVariable+"=1")
	child.Stderr = os.Stderr
	child.SysProcAttr = &syscall.SysProcAttr{
		Cloneflags:  syscall.CLONE_NEWUSER | syscall.CLONE_NEWNET,
		UidMappings: []syscall.SysProcIDMap{{HostID: os.Getuid(), Size: 1}},
		GidMappings: []syscall.SysProcIDMap{{HostID: os.Getgid(), Size: 1}},
		Pdeathsig:   syscall.SIGTERM,
	}
	out, err := child.Output()
	if err != nil {
		return fmt.Errorf("in a new user and network namespace: %w", err)
	}
	_, results, _ := strings.Cut(string(out), "\n\n")
	t.add(line{work: strings.TrimSpace(results)})
	return nil
}

// limitLoopback makes the loopback interface like Ethernet with a rate such as 1gbit. Call it only within isolated.
func limitLoopback(ctx context.Context, rate string) error {
	if err := runTool(ctx, "ip", "link", "set", "lo", "mtu", "1500"); err != nil {
		return err
	}
	return runTool(ctx, "tc", "qdisc", "replace", "dev", "lo", "root", "tbf", "rate", rate, "burst", "128kb", "latency", "100ms")
}

func runTool(ctx context.Context, name string, args ...string) error {
	cmd := exec.CommandContext(ctx, systemCommand(name), args...)
	if out, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("%s: %w: %s", cmd, err, out)
	}
	return nil
}
