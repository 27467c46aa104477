package render_test

import (
	"slices"
	"strings"
	"testing"

	"symkeep/internal/api"
	"symkeep/internal/crash/signature"
	"symkeep/internal/render"
)

// stacksWith returns the response for a crash of the program "shop". Each thread is a list of FUNCTION or FUNCTION=FILE.
func stacksWith(t *testing.T, rulesText string, threads ...string) api.Stacks {
	t.Helper()
	s := api.Stacks{
		Info:    api.CrashInfo{Type: "SIGSEGV / SEGV_MAPERR", Thread: new(0)},
		Modules: []api.StackModule{{Filename: "shop", LoadedSymbols: true}},
	}
	for _, thread := range threads {
		var stack api.Stack
		for i, call := range strings.Fields(thread) {
			function, file, _ := strings.Cut(call, "=")
			stack.Frames = append(stack.Frames, api.Frame{Frame: i, Module: "shop", Place: api.Place{Function: function, File: file}})
		}
		s.Threads = append(s.Threads, stack)
	}
	var rules signature.Rules
	if err := rules.Read(strings.NewReader(rulesText)); err != nil {
		t.Fatal(err)
	}
	s.Signature = rules.Of(&api.Crash{Info: s.Info, Modules: []api.CrashModule{{Name: "shop"}}}, &s)
	return s
}

const registry = "/home/ci/.cargo/registry/src/index.crates.io-1949cf8c6b5b557f/"

func TestLocationFoldingAndSignatureAgree(t *testing.T) {
	for name, tt := range map[string]struct{ rules, stack, want string }{
		"Go standard library": {"", "bufio.fill=/opt/sdk/src/bufio/bufio.go main.pay=/app/a.go net/http.serve=net/http/server.go", "main.pay"},
		"Go lookalike":        {"", "shop/net.Dial=/src/net/dial.go log.Write=/app/log.go", "shop/net.Dial log.Write"},
		"Go modules":          {"", "a.io/b.F=a.io/b@v1.2.0/f.go c.io/d.G=/app/vendor/c.io/d/g.go shop/vendor.H=/app/vendor/h.go", "shop/vendor.H"},
		"go install":          {"", "a.io/b.F=/go/pkg/mod/a.io/b@v1.2.0/f.go main.main=/go/pkg/mod/a.io/shop@v1.0.0/m.go", "main.main"},
		"cgo":                 {"", "store=/app/a.c _cgo_12ab_Cfunc_store=cgo-gcc-prolog main._Cfunc_store=_cgo_gotypes.go runtime.cgocall=./runtime/cgocall.go main.pay=/app/a.go", "store main.pay"},
		"crates": {"", "hashbrown::get=/rust/deps/hashbrown-0.15.2/src/map.rs wire::take=" + registry + "wire-1.0.0/src/lib.rs shop::pay=src/main.rs " +
			"tokio::poll=/usr/share/cargo/registry/tokio-1.24.2/src/task.rs shop::main=src/main.rs", "shop::pay shop::main"},
		"crate on Windows": {"", `wire::take=C:\Users\ci\.cargo\git\checkouts\wire-12\ab\src\lib.rs shop::pay=C:\shop\main.rs`, "shop::pay"},
		"cargo install":    {"", "wire::take=" + registry + "wire-1.0.0/src/lib.rs till::main=" + registry + "till-2.0.0/src/main.rs main", "till::main main"},
		"only a crate":     {"", "wire::take=" + registry + "wire-1.0.0/src/lib.rs start_thread", "wire::take"},
		"static libc":      {"", "sift trinkle qsort pay=/app/a.c", "pay"},
		"musl with lines":  {"", "get_meta=/build/musl-1.2.5/src/malloc/mallocng/meta.h pay=/app/a.c", "pay"},
		"Zig":              {"", "posix.abort=/opt/zig-0.15/lib/std/posix.zig log.write=/app/log.zig", "log.write"},
		"underscores":      {"", "__memcpy_avx __cxa_finalize=a.cc __shop_MOD_price __grow=/app/a.c", "__shop_MOD_price __grow"},
		"Swift":            {"", "$s4Shop3payyyFyycfU_=/app/a.swift $sIeg_IeyB_TR=/<compiler-generated>", "Shop.pay.closure#1"},
		"crash reporter":   {"", "crashpad::Dump=/app/lib/client.cc pay=/app/a.cc", "pay"},
		"rules":            {"path base\nfunction check", "check=/app/a.c pay=/app/a.c loop=/app/base/b.c main=/app/a.c", "pay main"},
	} {
		s := stacksWith(t, tt.rules, tt.stack)
		crash, want := render.NewCrash(s), strings.Fields(tt.want)
		var unfolded []string
		for _, run := range crash.Threads[0].Runs() {
			for _, c := range run.Calls {
				if !run.Foreign {
					unfolded = append(unfolded, c.Short().Name())
				}
			}
		}
		if crash.Headline.Where != "in "+want[0] || !slices.Equal(unfolded, want) || !slices.Equal(s.Signature.Frames, want) {
			t.Errorf("%s: location %q, unfolded %q, signature %q, want %q", name, crash.Headline.Where, unfolded, s.Signature.Frames, want)
		}
	}
}

func TestIdleThreads(t *testing.T) {
	const worker = "tokio::park=" + registry + "tokio-1.40.0/src/park.rs start_thread"
	s := stacksWith(t, "", "runtime.raise", "runtime.futex main.wait", "runtime.futex runtime.mstart", worker, worker, "runtime.usleep")
	s.Threads[5].Truncated = true
	var idle []int
	for _, thread := range render.NewCrash(s).Threads {
		if thread.Idle {
			idle = append(idle, thread.Count)
		}
	}
	if want := []int{1, 2}; !slices.Equal(idle, want) {
		t.Errorf("counts of idle threads = %v, want %v", idle, want)
	}
}
