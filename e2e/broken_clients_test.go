//go:build linux && slow

package e2e

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"symkeep/internal/testenv/freeport"
)

// brokenFileSize is the compressed size of the files whose downloads are broken. It exceeds the buffers on the way.
const brokenFileSize = 40 << 20

// A cachingClient is a real program that downloads one file into its cache.
type cachingClient struct {
	name   string
	family clientFamily
	file   made   // what it should get
	cached string // the pattern for that file in its cache
	// prepare returns a function that downloads from a URL, and returns the output of the program.
	prepare func(t *testing.T, server, cache string, how clientOptions) func() string
}

type clientFamily int

const (
	elfutilsFamily clientFamily = iota
	llvmFamily
	breakpadFamily
	symsrvFamily
)

type clientOptions struct {
	env  []string
	cert *certificate // nil for HTTP
}

// cacheState is what a client has cached for its file.
type cacheState string

const (
	cachedNothing cacheState = "nothing"
	cachedMiss    cacheState = "a miss"
	cachedExact   cacheState = "the exact file"
	cachedCorrupt cacheState = "a corrupt file"
)

func (c cachingClient) inspect(t *testing.T, cache string) cacheState {
	t.Helper()
	paths, _ := filepath.Glob(filepath.Join(cache, c.cached))
	if len(paths) == 0 {
		return cachedNothing
	}
	if info, err := os.Stat(paths[0]); err == nil && info.Size() == 0 && c.family == elfutilsFamily {
		return cachedMiss
	}
	if len(paths) == 1 && hashFile(t, paths[0]) == hashFile(t, c.file.path) {
		return cachedExact
	}
	return cachedCorrupt
}

// inflate appends brokenFileSize bytes that cannot be compressed to a program.
func inflate(t *testing.T, path string, program []byte) made {
	return makeFile(t, path, func(w io.Writer) error {
		w.Write(program)
		_, err := io.CopyN(w, seeded(filepath.Base(path)), brokenFileSize)
		return err
	})
}

func outputOf(cmd *exec.Cmd) func() string {
	return func() string {
		out, err := cmd.CombinedOutput()
		return fmt.Sprintf("%s%v", tail(out, 500), err)
	}
}

// debuginfodClients returns gdb, debuginfod-find and llvm-debuginfod-find.
func debuginfodClients(t *testing.T, dir string) []cachingClient {
	const id = "b70ce2d0b70ce2d0b70ce2d0b70ce2d0b70ce2d0"
	source, program, stripped := filepath.Join(dir, "main.c"), filepath.Join(dir, "program"), filepath.Join(dir, "stripped")
	os.WriteFile(source, []byte("int main(void) { return 0; }\n"), 0o644)
	for _, args := range [][]string{
		{need(t, "gcc"), "-g", "-Wl,--build-id=0x" + id, "-o", program, source},
		{need(t, "strip"), "-g", "-o", stripped, program},
	} {
		if r := command(t, args[0], args[1:]...); r.code != 0 {
			t.Fatalf("%q: %s", args, r.stderr)
		}
	}
	content, _ := os.ReadFile(program)
	file := inflate(t, filepath.Join(dir, "program.debug"), content)
	client := func(name string, family clientFamily, cached string, args ...string) cachingClient {
		return cachingClient{name, family, file, cached, func(t *testing.T, server, cache string, how clientOptions) func() string {
			line := args
			if how.cert != nil {
				line = how.cert.trusting(t, args...)
			}
			cmd := exec.CommandContext(t.Context(), line[0], line[1:]...)
			cmd.Env = append([]string{"PATH=" + os.Getenv("PATH"), "DEBUGINFOD_URLS=" + server, "DEBUGINFOD_CACHE_PATH=" + cache}, how.env...)
			return outputOf(cmd)
		}}
	}
	return []cachingClient{
		client("gdb", elfutilsFamily, id+"/debuginfo", gdb(t, stripped)...),
		client("debuginfod-find", elfutilsFamily, id+"/debuginfo", need(t, "debuginfod-find"), "debuginfo", id),
		client("llvm-debuginfod-find", llvmFamily, "llvmcache-*", need(t, "llvm-debuginfod-find-19", "llvm-debuginfod-find"), "--debuginfo", id),
	}
}

// samplyClient returns samply, which downloads Breakpad files when a profiler asks it for names.
func samplyClient(t *testing.T, dir string) (cachingClient, bool) {
	home, _ := os.UserCacheDir()
	samply, err := exec.LookPath(filepath.Join(home, "symkeep/samply/bin/samply"))
	if err != nil {
		return cachingClient{}, false
	}
	file := makeSym(t, dir, "broken", 5*brokenFileSize/2)
	in, err := os.Open(file.path)
	if err != nil {
		t.Fatal(err)
	}
	defer in.Close()
	var id string
	fmt.Fscanf(in, "MODULE Linux x86_64 %s", &id)
	profile := filepath.Join(dir, "profile.json")
	os.WriteFile(profile, []byte("{}"), 0o644)
	request := fmt.Sprintf(`{"memoryMap":[["broken",%q]],"stacks":[[[0,4096]]]}`, id)

	prepare := func(t *testing.T, server, cache string, _ clientOptions) func() string {
		ctx, stop := context.WithCancel(t.Context())
		cmd := exec.CommandContext(ctx, samply, "load", profile, "--no-open", "--port", freeport.Port(t),
			"--breakpad-symbol-server", server, "--breakpad-symbol-cache", cache)
		cmd.Env = []string{"HOME=" + t.TempDir()}
		return func() string {
			defer cmd.Wait()
			defer stop()
			return askSamply(cmd, request)
		}
	}
	return cachingClient{"samply", breakpadFamily, file, "broken/" + id + "/broken.sym", prepare}, true
}

// askSamply starts samply, and returns its response to a symbolication request, or an error text.
func askSamply(cmd *exec.Cmd, request string) string {
	out, _ := cmd.StdoutPipe()
	if err := cmd.Start(); err != nil {
		return err.Error()
	}
	var api string
	for lines := bufio.NewScanner(out); api == "" && lines.Scan(); {
		_, api, _ = strings.Cut(lines.Text(), "symbolServer=")
	}
	api, _ = url.QueryUnescape(api)
	resp, err := http.Post(api+"/symbolicate/v5", "application/json", strings.NewReader(request))
	if err != nil {
		return err.Error()
	}
	defer resp.Body.Close()
	body, _ := io.ReadAll(resp.Body)
	return string(tail(body, 500))
}

// symsrvClient returns Microsoft's SymSrv under Wine, if SYMKEEP_SYMSRV is the path of a symsrv.dll for x64.
func symsrvClient(t *testing.T, dir string) (cachingClient, bool) {
	dll, err := os.ReadFile(os.Getenv("SYMKEEP_SYMSRV"))
	if err != nil {
		return cachingClient{}, false
	}
	w, f := bootWine(t), newFixture(t, "broken")
	w.write(t, "symsrv.dll", dll)
	w.build(t, "download.exe", "testdata/symsrv.go")
	file := inflate(t, filepath.Join(dir, "app.exe"), f.read(t, "good/windows/app.exe"))
	os.WriteFile(filepath.Join(dir, "app.pdb"), f.read(t, "good/windows/app.pdb"), 0o644)
	key := strings.Split(f.ids["PE_KEY"], "/")
	prepare := func(t *testing.T, server, cache string, _ clientOptions) func() string {
		store := "Z:" + strings.ReplaceAll(cache, "/", `\`) + "*" + server
		return func() string {
			code, out := w.exec(t, "wine", "download.exe", `C:\work\symsrv.dll`, store, key[0], key[1])
			return fmt.Sprintf("%sexit status %d", out, code)
		}
	}
	return cachingClient{"SymSrv", symsrvFamily, file, "app.exe/*/app.exe", prepare}, true
}
