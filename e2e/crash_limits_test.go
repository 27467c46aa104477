//go:build linux && slow

package e2e

import (
	"bytes"
	"debug/elf"
	"encoding/base64"
	"encoding/binary"
	"fmt"
	"math"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"symkeep/e2e/rig"
	"symkeep/internal/api"
	"symkeep/symhttp/apiv1"
)

// The tests of this file are not parallel, because they measure time.

const (
	crashRoute   = "/api/v1/symbolicate"
	dumpRoute    = "/api/v1/symbolicate/file"
	keysRoute    = "/api/v1/find/file"
	profileRoute = "/symbolicate/v5"
)

// TestCrashLimits sends input just past each limit of count or declared size.
func TestCrashLimits(t *testing.T) {
	const chunked, maxProfile, maxText = "Transfer-Encoding: chunked", 32 << 20, 64 << 20
	n := newMeteredNode(t)
	declared := func(size int64) []string {
		return []string{fmt.Sprint("Content-Length: ", size), "Expect: 100-continue"}
	}
	refuse := func(name, route, want, body string, headers ...string) {
		if highWater(n.cmd.Process.Pid) > 70<<20 {
			n.restart()
		}
		answer, cost := n.post(route, n.save(body), headers...)
		t.Logf("%-28s %5.2f s, %.2f s of processor time, %d MiB", name, cost.elapsed.Seconds(), cost.processor.Seconds(), cost.memory>>20)
		if !strings.Contains(answer, `"invalid"`) || !strings.Contains(answer, want) || cost.processor > 5*time.Second || cost.memory > 200<<20 {
			t.Errorf("%s: %.400s with %v of processor time, want a refusal with %q within 5 s and 200 MiB", name, answer, cost.processor, want)
		}
	}
	refuse("crash: declared size", crashRoute, "the limit is 67108864", "x", declared(api.MaxCrashBody+1)...)
	refuse("crash: size", crashRoute, "the limit of 67108864", strings.Repeat(" ", api.MaxCrashBody+1), chunked)
	refuse("crash: threads", crashRoute, "threads: found", crashJSON("", copies(api.MaxCrashThreads+1, `{"registers":{`+numbered(17, `"r%d":"0x1"`)+`}}`)))
	refuse("crash: modules", crashRoute, "modules: found", crashJSON(modulesJSON(api.MaxCrashModules+1), "{}"))
	refuse("crash: elements", crashRoute, "more than 214688", crashJSON("", `{"frames":[`+copies(214_687, "{}")+"]}"))
	refuse("crash: stack", crashRoute, "stack memory in bytes: found", crashJSON("", `{"stack":"`+strings.Repeat("AAAA", api.MaxCrashStack/3+1)+`"}`))
	refuse("crash: registers", crashRoute, "registers: found", crashJSON("", `{"registers":{`+numbered(257, `"r%d":"0x1"`)+"}}"))
	refuse("crash: rules", crashRoute, "rules: found", crashJSON(`{"rules":[`+numbered(api.MaxCrashRules+1, `{"offset":"%#x"}`)+"]}", "{}"))
	refuse("crash: keys", crashRoute, "keys: found", crashJSON(`{"keys":[`+numbered(17, `{"role":"sym","q":"a/%032X0/a.sym"}`)+"]}", "{}"))

	refuse("profile: declared size", profileRoute, "the limit is 33554432", strings.Repeat(" ", maxProfile+1))
	refuse("profile: size", profileRoute, "the limit of 33554432", strings.Repeat(" ", maxProfile+1), chunked)
	refuse("profile: jobs", profileRoute, "1000 jobs", `{"jobs":[`+copies(1001, profileJSON(1, "[0,1]"))+"]}")
	refuse("profile: frames", profileRoute, "1000000 frames", profileJSON(1, copies(1_000_001, "[0,123456]")))
	refuse("profile: stacks", profileRoute, "1000000 stacks", profileJSON(1, strings.Repeat("],[", 1_000_000)))
	refuse("profile: modules", profileRoute, "1000 modules", profileJSON(1001, numbered(1001, "[%d,1]")))
	refuse("profile: listed modules", profileRoute, "100000 modules", profileJSON(100_001, ""))

	refuse("file: declared size", dumpRoute, "at most 68719476736", "x", declared(api.MaxFindFile+1)...)
	refuse("text: size", dumpRoute, "64 MiB", strings.Repeat("a line.\n", maxText/8+1))
	refuse("text: frames", dumpRoute, "100000 frames", numberedLines(api.MaxCrashFrames+1, sanitizerFrame))
	refuse("text: stacks", dumpRoute, "32768 stacks", strings.Repeat(numberedLines(1, sanitizerFrame)+"\n", api.MaxCrashThreads+1))
	refuse("text: modules", dumpRoute, "16384 modules", numberedLines(api.MaxCrashModules+1, "m%d.dll+0x1234"))
	refuse("log: size", keysRoute, "64 MiB", strings.Repeat("a line.\n", maxText/8+1))
	refuse("log: keys", keysRoute, "at most 20000", numberedLines(apiv1.MaxFileKeys+1, requestedKey))

	const system, modules, threads = 7, 4, 3 // types of streams
	const x64 = 9
	refuse("minidump: streams", dumpRoute, "65536", minidumpOfLists(1<<16+1, nil))
	refuse("minidump: modules", dumpRoute, "100000", minidumpOfLists(3, map[uint32]uint32{system: x64, modules: 100_001, threads: 1}))
	refuse("minidump: threads", dumpRoute, "32768", minidumpOfLists(3, map[uint32]uint32{system: x64, modules: 0, threads: api.MaxCrashThreads + 1}))
	refuse("core: threads", dumpRoute, "at most 65536", coreOfNotes(1<<16+1, 16))
	refuse("core: list of files", dumpRoute, "at most 67108864", coreOfNotes(1, 64<<20+4))
}

// TestCrashGrowth expects that ten times the input needs at most twelve times the processor time and the memory.
func TestCrashGrowth(t *testing.T) {
	n := newMeteredNode(t)
	sym, app := filepath.Join(n.cluster.dir, "m0.sym"), filepath.Join(n.cluster.dir, "app")
	writeProgram(t, sym, fmt.Appendf(nil, "MODULE Linux x86_64 A%031X0 m0\nFILE 0 a.c\n%s", 0, numberedLines(10_000, "FUNC %x00 100 0 pushed%[1]d\n%[1]x00 100 7 0")))
	if r := command(t, need(t, "gcc"), "-g", "-pthread", "-Wl,--build-id", "-o", app, "testdata/large_core.c"); r.code != 0 {
		t.Fatal(r.stderr)
	}
	if code, result := push(t, n.url(), "growth", sym, app); code != 0 {
		t.Fatalf("push = %+v", result)
	}
	stack := base64.StdEncoding.EncodeToString(make([]byte, 64))
	for _, tt := range []struct {
		name, route, want string
		size              int
		input             func(size int) (path string)
	}{
		{"modules", crashRoute, "pushed1", 500, func(size int) string {
			return n.save(crashJSON(modulesJSON(size), numbered(size, `{"frames":[{"module":%d,"offset":"0x104"}]}`)))
		}},
		{"frames", crashRoute, "pushed1", 10_000, func(size int) string {
			return n.save(crashJSON(modulesJSON(1), copies(size/500, `{"frames":[`+numbered(500, `{"offset":"%#x04"}`)+"]}")))
		}},
		{"threads and modules", crashRoute, "pushed1", 1600, func(size int) string {
			return n.save(crashJSON(modulesJSON(size), copies(size, `{"registers":{"rip":"0x1000000104","rsp":"0x8000"},"stack_at":"0x8000","stack":"`+stack+`"}`)))
		}},
		{"frames of a profile", profileRoute, "pushed0", 100_000, func(size int) string {
			return n.save(profileJSON(1, copies(size/10_000, numbered(10_000, "[0,1%d1]"))))
		}},
		{"frames of a text", dumpRoute, `"frames"`, 3000, func(size int) string {
			return n.save(strings.Repeat(numberedLines(50, sanitizerFrame)+"\n", size/50))
		}},
		{"lines of a log", dumpRoute + "?find=true", `"frames"`, 10_000, func(size int) string {
			return n.save(numberedLines(size, "2026-01-02 10:11:12 INFO worker.cc:17 request %d for /shop/cart took 12 ms") + numberedLines(5, sanitizerFrame))
		}},
		{"MiB of a core", dumpRoute, `"rest"`, 20, func(size int) string { return dumpCore(t, app, strconv.Itoa(size)) }},
	} {
		t.Run(tt.name, func(t *testing.T) {
			measure := func(path string, times int) (mean requestCost) {
				for range times {
					answer, cost := n.post(tt.route, path)
					if !strings.Contains(answer, tt.want) {
						t.Fatalf("answer = %.600s, want %s", answer, tt.want)
					}
					mean.processor, mean.memory = mean.processor+cost.processor/time.Duration(times), cost.memory
				}
				return mean
			}
			smallInput, largeInput := tt.input(tt.size), tt.input(10*tt.size)
			measure(smallInput, 1) // builds the indexes
			ratio := math.Inf(1)
			for round := 0; round < 8 && ratio > 12; round++ { // a busy machine spoils some rounds, but a quadratic cost all
				n.restart()
				small, large := measure(smallInput, 4), measure(largeInput, 2)
				processor, memory := float64(large.processor)/float64(small.processor), float64(large.memory)/float64(small.memory)
				t.Logf("%d: %v, %d MiB; ten times: %v, %d MiB; ratios %.1f and %.1f",
					tt.size, small.processor, small.memory>>20, large.processor, large.memory>>20, processor, memory)
				ratio = max(processor, memory)
			}
			if ratio > 12 {
				t.Errorf("the cost grows %.1f times, want at most 12", ratio)
			}
		})
	}
}

// A meteredNode measures what requests cost a node and its children.
type meteredNode struct {
	*node
	cluster *cluster
}

type requestCost struct {
	elapsed, processor time.Duration
	memory             int64 // the peak of the node since its start, plus the peak of its child
}

func newMeteredNode(t *testing.T) meteredNode {
	program, err := buildVariant(rig.Variant{}) // the race detector multiplies time and memory
	if err != nil {
		t.Fatal(err)
	}
	c := &cluster{t: t, dir: diskDir(t), bin: program}
	c.found(1, nil)
	return meteredNode{c.nodes[0], c}
}

// restart resets the peak memory.
func (n meteredNode) restart() {
	n.kill()
	n.start()
	n.cluster.waitHealthy(1)
}

func (n meteredNode) save(body string) (path string) {
	path = filepath.Join(n.cluster.dir, strconv.Itoa(len(body)))
	if err := os.WriteFile(path, []byte(body), 0o600); err != nil {
		n.t.Fatal(err)
	}
	return path
}

func (n meteredNode) post(route, path string, headers ...string) (answer string, cost requestCost) {
	out := filepath.Join(n.cluster.dir, "answer")
	args := []string{"-sS", "-X", "POST", "-T", path, "-o", out, "--expect100-timeout", "60", n.url() + route}
	for _, h := range headers {
		args = append(args, "-H", h)
	}
	pid, done := n.cmd.Process.Pid, make(chan struct{})
	var watcher sync.WaitGroup
	watcher.Go(func() {
		for {
			select {
			case <-done:
				return
			case <-time.After(10 * time.Millisecond):
				for _, child := range children(pid) {
					cost.memory = max(cost.memory, highWater(child))
				}
			}
		}
	})
	begun, used := time.Now(), n.processorTime()
	r := command(n.t, need(n.t, "curl"), args...)
	close(done)
	watcher.Wait()
	cost = requestCost{time.Since(begun), n.processorTime() - used, cost.memory + highWater(pid)}
	if r.code != 0 {
		return r.stderr, cost
	}
	text, _ := os.ReadFile(out)
	return string(text[:min(len(text), 1<<20)]), cost
}

// processorTime returns the sum of utime, stime, cutime and cstime in proc_pid_stat(5).
func (n meteredNode) processorTime() (sum time.Duration) {
	stat, err := os.ReadFile(fmt.Sprintf("/proc/%d/stat", n.cmd.Process.Pid))
	if err != nil {
		n.t.Fatal(err)
	}
	for _, field := range strings.Fields(string(stat[bytes.LastIndexByte(stat, ')')+1:]))[11:15] {
		ticks, _ := strconv.Atoi(field)
		sum += time.Duration(ticks) * 10 * time.Millisecond
	}
	return sum
}

// Formats for numberedLines.
const (
	sanitizerFrame = "    #%d 0x55d1c0a01234 (/opt/app+0x1234) (BuildId: 0123456789abcdef)"
	requestedKey   = "GET /a.pdb/A%031X1/a.pdb"
)

// numberedLines formats the numbers from 0 to n-1, each in a line.
func numberedLines(n int, format string) string {
	var b strings.Builder
	for i := range n {
		fmt.Fprintf(&b, format+"\n", i)
	}
	return b.String()
}

// numbered is numberedLines with commas between the elements.
func numbered(n int, format string) string {
	return strings.TrimSuffix(numberedLines(n, format+","), ",\n")
}

func copies(n int, element string) string { return strings.Repeat(element+",", n-1) + element }

func modulesJSON(n int) string {
	return numbered(n, `{"name":"m%d","base":"0x1%04[1]x00000","size":"0x100000","keys":[{"role":"sym","q":"m%[1]d/A%031[1]X0/m%[1]d.sym"}]}`)
}

func crashJSON(modules, threads string) string {
	return `{"system_info":{"os":"Linux","cpu_arch":"amd64"},"modules":[` + modules + `],"threads":[` + threads + "]}"
}

func profileJSON(modules int, frames string) string {
	return `{"memoryMap":[` + numbered(modules, `["m%d","A%031[1]X0"]`) + `],"stacks":[[` + frames + "]]}"
}

// minidumpOfLists returns a minidump that declares some streams. counts has the first number in each stream, by its type. Zeros follow.
func minidumpOfLists(streams uint32, counts map[uint32]uint32) string {
	const headerBytes, entryBytes, largestRow = 32, 12, 108
	le, b := binary.LittleEndian, make([]byte, headerBytes+entryBytes*streams)
	head := []uint32{le.Uint32([]byte("MDMP")), 0xa793, streams, headerBytes, 0, 0, 0, 0}
	for kind, n := range counts {
		head = append(head, kind, 4+n*largestRow, uint32(len(b)))
		b = append(le.AppendUint32(b, n), make([]byte, n*largestRow)...)
	}
	binary.Encode(b, le, head)
	return string(b)
}

// coreOfNotes returns a core dump for x64 that has only threads, and an empty list of mapped files of some bytes.
func coreOfNotes(threads int, fileList uint32) string {
	const ntFile, statusBytes = 0x46494c45, 336
	note := func(kind, size uint32) []byte {
		head, _ := binary.Append(nil, binary.LittleEndian, []uint32{5, size, kind})
		return slices.Concat(head, []byte("CORE\x00\x00\x00\x00"), make([]byte, size))
	}
	notes := append(bytes.Repeat(note(uint32(elf.NT_PRSTATUS), statusBytes), threads), note(ntFile, fileList)...)
	b, _ := binary.Append(nil, binary.LittleEndian, elf.Header64{Ident: [16]byte{0x7f, 'E', 'L', 'F', 2, 1, 1},
		Type: uint16(elf.ET_CORE), Machine: uint16(elf.EM_X86_64), Version: 1, Phoff: 64, Ehsize: 64, Phentsize: 56, Phnum: 1})
	b, _ = binary.Append(b, binary.LittleEndian, elf.Prog64{Type: uint32(elf.PT_NOTE), Off: 64 + 56, Filesz: uint64(len(notes)), Align: 4})
	return string(b) + string(notes)
}
