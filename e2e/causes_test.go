//go:build linux && amd64 && slow

package e2e

import (
	"bytes"
	"encoding/json"
	"io"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"symkeep/internal/api"
)

// plantedCauses has the ways in which testdata/causes.cc ends, with their causes.
var plantedCauses = map[string]string{
	"assert":            `assertion "how != "assert""`,
	"free":              `corrupt heap "free(): double free detected in tcache 2"`,
	"smash":             `smashed stack "stack smashing detected"`,
	"thread":            `uncaught std::out_of_range "map::at"`,
	"second":            `uncaught std::out_of_range "map::at"`,
	"future":            `uncaught std::out_of_range "map::at"`,
	"terminate-handler": `uncaught std::out_of_range "map::at"`,
	"catching":          `uncaught std::out_of_range "map::at" [guess]`,
	"own":               `uncaught shop::OutOfStock "no tea"`,
	"noexcept":          `uncaught shop::OutOfStock "no tea"`,
	"rethrow":           `uncaught shop::OutOfStock "no tea"`,
	"member":            `uncaught shop::Declined "the card has expired" [guess]`,
	"int":               "uncaught int",
	"memory":            "out of memory std::bad_alloc",
	"null":              "null pointer",
	"handled-null":      "null pointer",
	"overflow":          "stack overflow",
	"handled-overflow":  "stack overflow",
	"outside":           "signal from outside",
	"again-null":        "null pointer",
	"again-wild":        "",
	"raise":             "",
	"abort":             "",
	"caught":            "",
	"kill":              "",
	"wild":              "",
	"handled-wild":      "",
	"handled-alarm":     "",
}

func TestCauses(t *testing.T) {
	t.Parallel()
	n := newCluster(t, 1, nil).nodes[0]
	for _, link := range []string{"-pie", "-no-pie", "-static"} {
		app := filepath.Join(t.TempDir(), "app")
		code := map[bool]string{true: "-fpie", false: "-fno-pie"}[link == "-pie"]
		runTool(t, "g++", link, code, "-g", "-O2", "-w", "-pthread", "-fstack-protector-strong", "-U_FORTIFY_SOURCE", "-Wl,--build-id", "-o", app, "testdata/causes.cc")
		mustPush(t, n.url(), link[1:], app)
		for how, want := range plantedCauses {
			core := dumpCore(t, app, how)
			stacks := coreStacks(t, n, core)
			if got := stacks.Info.Cause; got.String() != want {
				t.Errorf("%s %s: cause %s (%s), want %s", link, how, got, got.Guess, want)
			}
			if link == "-pie" && slices.Contains([]string{"assert", "thread", "own", "rethrow", "memory"}, how) {
				checkLocalNames(t, n, core, stacks)
			}
			os.Remove(core)
		}
	}
}

// checkLocalNames checks that the libraries of this machine add names, that the node gets neither them nor the message, and that the cause
// and the signature do not need them.
func checkLocalNames(t *testing.T, n *node, core string, with api.Stacks) {
	t.Helper()
	if frames := with.Crashing.Frames; frames[0].Export != "" || frames[1].Export != "raise" || frames[2].Export != "abort" {
		t.Errorf("%s: exports %q, %q, %q, want none, raise and abort", with.Info.Cause, frames[0].Export, frames[1].Export, frames[2].Export)
	}
	if without := coreStacks(t, n, core, "--sysroot", t.TempDir()); without.Info.Cause != with.Info.Cause || without.Signature.ID != with.Signature.ID {
		t.Errorf("without libraries: %s, %+v, want %s, %+v", without.Info.Cause, without.Signature, with.Info.Cause, with.Signature)
	}
	target, _ := url.Parse(n.url())
	proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		var crash api.Crash
		if err := json.Unmarshal(body, &crash); err != nil && len(body) > 0 {
			t.Error(err)
		}
		sent := slices.Clone(body)
		for _, thread := range crash.Threads {
			sent = append(sent, thread.Stack...)
		}
		for _, private := range []string{`"message"`, "how !=", "map::at", "no tea", `"abort"`} {
			if bytes.Contains(sent, []byte(private)) {
				t.Errorf("%s: the node got %s", with.Info.Cause, private)
			}
		}
		r.Body = io.NopCloser(bytes.NewReader(body))
		httputil.NewSingleHostReverseProxy(target).ServeHTTP(w, r)
	}))
	defer proxy.Close()
	if r := symkeep(t, "symbolicate", "--server", proxy.URL, core); !strings.Contains(r.stdout, "abort (libc.so.6+") {
		t.Errorf("%s: no row names abort:\n%s%s", with.Info.Cause, r.stdout, r.stderr)
	}
}
