//go:build linux

package main

import (
	"bytes"
	"context"
	"crypto/rand"
	"debug/elf"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
)

const (
	assetBytes   = 20_000_000
	seedFunction = "twice"
	seedBuildID  = "build ID of the seed" // 20 bytes
)

// A seedLibrary is a small shared library, which is copied with other build IDs.
type seedLibrary struct {
	stripped, debug []byte
	address         uint64 // in seedFunction
}

func compileSeed(ctx context.Context, dir string) (seed seedLibrary, err error) {
	source := "int " + seedFunction + "(int x) { return 2 * x; }\n"
	if err := errors.Join(makeDirs(dir), os.WriteFile(filepath.Join(dir, "seed.c"), []byte(source), 0o644)); err != nil {
		return seed, err
	}
	script := fmt.Sprintf(`gcc -g -shared -fPIC -Wl,--build-id=%#x -o seed.so seed.c
		objcopy --only-keep-debug seed.so seed.debug
		strip seed.so`, seedBuildID)
	if out, err := shell(ctx, dir, script).CombinedOutput(); err != nil {
		return seed, fmt.Errorf("compile a library: %w: %s", err, out)
	}
	if seed.stripped, err = os.ReadFile(filepath.Join(dir, "seed.so")); err != nil {
		return seed, err
	}
	if seed.debug, err = os.ReadFile(filepath.Join(dir, "seed.debug")); err != nil {
		return seed, err
	}
	f, err := elf.NewFile(bytes.NewReader(seed.debug))
	if err != nil {
		return seed, err
	}
	symbols, err := f.Symbols()
	i := slices.IndexFunc(symbols, func(s elf.Symbol) bool { return s.Name == seedFunction })
	if i < 0 {
		return seed, errors.Join(fmt.Errorf("the library has no symbol %q", seedFunction), err)
	}
	seed.address = symbols[i].Value + symbols[i].Size/2
	return seed, nil
}

// copyTo writes libraries with random build IDs, and their debug files. It returns a sanitizer's stack frame in each.
func (s seedLibrary) copyTo(dir string, count int) (frames []string, _ error) {
	if err := makeDirs(dir); err != nil {
		return nil, err
	}
	for i := range count {
		id := make([]byte, len(seedBuildID))
		rand.Read(id)
		name := fmt.Sprintf("lib%d.so", i)
		for file, data := range map[string][]byte{name: s.stripped, name + ".debug": s.debug} {
			if err := os.WriteFile(filepath.Join(dir, file), bytes.ReplaceAll(data, []byte(seedBuildID), id), 0o644); err != nil {
				return nil, err
			}
		}
		frames = append(frames, fmt.Sprintf("    #%d 0x7f0000001234  (/opt/app/%s+%#x) (BuildId: %x)\n", i, name, s.address, id))
	}
	return frames, nil
}

func writeTrace(path string, frames []string) error {
	return os.WriteFile(path, []byte(strings.Join(frames, "")), 0o644)
}

// wantSeedFrames checks that a tool's output names the library's function in every frame.
func wantSeedFrames(path string, frames int) error {
	out, err := os.ReadFile(path)
	if got := bytes.Count(out, []byte(seedFunction)); err == nil && got < frames {
		return fmt.Errorf("%d frames in %s, wanted %d: %.500s", got, seedFunction, frames, out)
	}
	return err
}

// writeImages writes incompressible files of 1 MB with the signature of a PNG.
func writeImages(_ context.Context, dir string) error {
	image := make([]byte, 1_000_000)
	for i := range assetBytes / len(image) {
		rand.Read(image)
		copy(image, "\x89PNG\r\n\x1a\n")
		if err := os.WriteFile(filepath.Join(dir, fmt.Sprintf("texture%d.png", i)), image, 0o644); err != nil {
			return err
		}
	}
	return nil
}

// copyGoSources copies real text files from Go's source tree. It leaves out the tests, because some contain stack traces.
func copyGoSources(ctx context.Context, dir string) error {
	root, err := exec.CommandContext(ctx, "go", "env", "GOROOT").Output()
	if err != nil {
		return fmt.Errorf("go env GOROOT: %w", err)
	}
	sources := os.DirFS(filepath.Join(strings.TrimSpace(string(root)), "src"))
	copied := 0
	return fs.WalkDir(sources, ".", func(name string, entry fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case copied >= assetBytes:
			return fs.SkipAll
		case name == "cmd" || entry.Name() == "testdata":
			return fs.SkipDir
		case !strings.HasSuffix(name, ".go") || strings.HasSuffix(name, "_test.go"):
			return nil
		}
		data, err := fs.ReadFile(sources, name)
		if err != nil {
			return err
		}
		copied += len(data)
		return os.WriteFile(filepath.Join(dir, strings.ReplaceAll(name, "/", "_")), data, 0o644)
	})
}

// logWithAddresses returns a large log without a stack trace. Every line resembles a frame, so the node has to parse it.
func logWithAddresses() string {
	const line = "#12 0x00007f3a5c2e91d0 request was served from /opt/app/cache+0x1100\n"
	return strings.Repeat(line, 20<<20/len(line)+1)
}

// compileSmallSources writes source files to dir/src, and a library that has a line from each to dir/out. The files contain their
// paths, so different directories share no file.
func compileSmallSources(ctx context.Context, dir string, count int) error {
	if err := makeDirs(filepath.Join(dir, "src"), filepath.Join(dir, "out")); err != nil {
		return err
	}
	var body strings.Builder
	for i := range count {
		path := filepath.Join(dir, "src", fmt.Sprintf("h%d.h", i))
		if err := os.WriteFile(path, []byte("// "+path+"\n"+strings.Repeat("int x;\n", 30)), 0o644); err != nil {
			return err
		}
		fmt.Fprintf(&body, "#line 2 %q\nv += %d;\n", path, i)
	}
	source := "volatile int v;\nvoid f(void) {\n" + body.String() + "}\n"
	if err := os.WriteFile(filepath.Join(dir, "a.c"), []byte(source), 0o644); err != nil {
		return err
	}
	if out, err := shell(ctx, dir, "gcc -g -shared -fPIC -Wl,--build-id -o out/liba.so a.c").CombinedOutput(); err != nil {
		return fmt.Errorf("compile a library: %w: %s", err, out)
	}
	return nil
}
