//go:build linux

package main

import (
	"bytes"
	"context"
	"debug/elf"
	"debug/pe"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"

	"symkeep/internal/validate"
)

// manyAddresses is the size of the large request.
const manyAddresses = 100_000

// A symbolInput is a real debug file, on a node of its own.
type symbolInput struct {
	cfg       config
	peers     symbolPeers
	path      string
	node      *node
	one, many []byte // bodies for /symbolicate/v5
}

// symbolPeers has the paths of the programs that symbolication is compared with.
type symbolPeers struct{ symbolizer, gsymutil, samply, python string }

// symbolicate measures indexes and their answers for the inputs of scripts/indexinputs.sh, and then the stack of a core dump.
func symbolicate(ctx context.Context, cfg config, t *table) error {
	inputs, err := runScript(ctx, "scripts/indexinputs.sh")
	if err != nil {
		return err
	}
	cache, err := runScript(ctx, "scripts/cachedir.sh")
	if err != nil {
		return err
	}
	peers := symbolPeers{"llvm-symbolizer-19", "llvm-gsymutil-19", filepath.Join(cache, "samply/bin/samply"), filepath.Join(cache, "samply/bin/python")}
	for _, name := range []string{"python.debug", "python312.pdb", "jvm.debug"} {
		in := &symbolInput{cfg: cfg, peers: peers, path: filepath.Join(inputs, name)}
		if err := in.measure(ctx, t); err != nil {
			return fmt.Errorf("%s: %w", name, err)
		}
	}
	return coreStack(ctx, cfg, filepath.Join(inputs, "python3.11d"), t)
}

// runScript returns the line that a script prints.
func runScript(ctx context.Context, path string, args ...string) (string, error) {
	cmd := exec.CommandContext(ctx, path, args...)
	cmd.Stderr = os.Stderr
	out, err := cmd.Output()
	if err != nil {
		return "", fmt.Errorf("%s: %w", path, err)
	}
	return strings.TrimSpace(string(out)), nil
}

func (in *symbolInput) name() string { return filepath.Base(in.path) }

func (in *symbolInput) isPDB() bool { return filepath.Ext(in.path) == ".pdb" }

func (in *symbolInput) measure(ctx context.Context, t *table) (err error) {
	if err := in.makeRequests(); err != nil {
		return err
	}
	if in.node, err = startNode(ctx, in.cfg, "symbolicate-"+in.name(), ""); err != nil {
		return err
	}
	defer func() { in.node.stop() }() // a restart replaces the process
	if err := in.node.push(ctx, in.path); err != nil {
		return err
	}
	for _, step := range []func(context.Context, *table) error{in.building, in.agreement, in.manyAnswers} {
		if err := step(ctx, t); err != nil {
			return err
		}
	}
	return nil
}

// makeRequests chooses random addresses in the section .text.
func (in *symbolInput) makeRequests() error {
	f, err := os.Open(in.path)
	if err != nil {
		return err
	}
	defer f.Close()
	size, _ := f.Seek(0, io.SeekEnd)
	id, err := validate.Identify(f, size, in.name())
	if err != nil {
		return err
	}
	start, length, err := in.text(f)
	if err != nil {
		return err
	}
	random := rand.New(rand.NewPCG(1, 2))
	frames := make([][2]uint64, manyAddresses)
	for i := range frames {
		frames[i][1] = start + random.Uint64N(length)
	}
	type job struct {
		MemoryMap [][2]string   `json:"memoryMap"`
		Stacks    [][][2]uint64 `json:"stacks"`
	}
	modules := [][2]string{{in.name(), id.IDs[0].DebugID}}
	in.one, _ = json.Marshal(job{modules, [][][2]uint64{frames[:1]}}) // numbers and texts cannot fail
	in.many, _ = json.Marshal(job{modules, [][][2]uint64{frames}})
	return nil
}

// text returns the offset of the section .text in the module, and its size.
func (in *symbolInput) text(f *os.File) (start, size uint64, err error) {
	if in.isPDB() {
		image, err := pe.Open(strings.TrimSuffix(in.path, "pdb") + "dll")
		if err != nil {
			return 0, 0, err
		}
		defer image.Close()
		s := image.Section(".text")
		return uint64(s.VirtualAddress), uint64(s.VirtualSize), nil
	}
	e, err := elf.NewFile(f)
	if err != nil {
		return 0, 0, err
	}
	for _, p := range e.Progs {
		if s := e.Section(".text"); s != nil && p.Type == elf.PT_LOAD {
			return s.Addr - p.Vaddr, s.Size, nil
		}
	}
	return 0, 0, errors.New("no loaded section .text")
}

// askAddresses sends a body to /symbolicate/v5 of a server. The answer has to name a function.
func askAddresses(ctx context.Context, server string, body []byte) error {
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, server+"/symbolicate/v5", bytes.NewReader(body))
	if err != nil {
		return err
	}
	req.Header.Set("Accept-Encoding", "identity") // so that both servers do the same work
	req.Close = true
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	start, err := io.ReadAll(io.LimitReader(resp.Body, 4<<10))
	if err != nil || !bytes.Contains(start, []byte(`"function":`)) {
		return fmt.Errorf("%s answers %s without a function: %.200s: %v", server, resp.Status, start, err)
	}
	_, err = io.Copy(io.Discard, resp.Body)
	return err
}

// restart stops the node and starts it again. It deletes the indexes in between, unless keep is set.
func (in *symbolInput) restart(ctx context.Context, keep bool) error {
	in.node.stop()
	if !keep {
		if err := os.RemoveAll(filepath.Join(in.node.dir, "data", "indexes")); err != nil {
			return err
		}
	}
	return in.node.start(ctx)
}
