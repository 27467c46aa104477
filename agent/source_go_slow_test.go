//go:build linux && slow

package agent_test

import (
	"bytes"
	"os"
	"runtime"
	"slices"
	"strings"
	"testing"
)

func TestGoSources(t *testing.T) {
	const main = "package main\n\nimport \"example.org/lib\"\n\nfunc main() { lib.Run() }\n"
	const lib = "package lib\n\n//go:noinline\nfunc Run() { println() }\n"
	t.Chdir(tree(t, map[string]string{
		".git/HEAD": "", "svc/go.mod": "module example.org/svc\ngo 1.27\nrequire example.org/lib v1.0.0\nreplace example.org/lib => ../lib\n",
		"svc/cmd/a/main.go": main, "svc/cmd/b/main.go": "\n" + main, "lib/go.mod": "module example.org/lib\n", "lib/lib.go": lib,
	}))
	t.Setenv("GOFLAGS", "-trimpath -buildvcs=false")
	runIn(t, "svc", "go", "build", "-o", "../app", "./cmd/a")
	runIn(t, "svc", "go", "build", "-o", "../loose", "cmd/a/main.go")
	runIn(t, ".", "objcopy", "--only-keep-debug", "app", "app.debug")
	runIn(t, ".", "strip", "-o", "stripped", "app")
	runIn(t, ".", "tar", "cf", "app.tar", "app")
	const ownFile, libFile, standardFile = "example.org/svc/cmd/a/main.go", "example.org/lib@v1.0.0/lib.go", "runtime/proc.go"
	expect := func(pushed string, want ...string) {
		t.Helper()
		got, summary := takenSources(t, strings.Fields(pushed)...)
		got = slices.DeleteFunc(got, func(p string) bool { return !slices.Contains([]string{ownFile, libFile, standardFile, "main.go"}, p) })
		hasOwn := slices.ContainsFunc(want, func(p string) bool { return p != standardFile })
		if !slices.Equal(got, want) || summary.NoneFound == hasOwn {
			t.Errorf("%s: sources = %q, %+v, want %q", pushed, got, summary, want)
		}
	}
	expect("app", libFile, ownFile, standardFile)
	expect("stripped app.debug", libFile, ownFile, standardFile)
	expect("loose", libFile, "main.go", standardFile)
	expect("app.tar")

	binary, err := os.ReadFile("loose")
	if err != nil {
		t.Fatal(err)
	}
	otherVersion := "go0" + runtime.Version()[len("go1"):]
	os.WriteFile("older", bytes.ReplaceAll(binary, []byte(runtime.Version()), []byte(otherVersion)), 0o755)
	expect("older", libFile, "main.go")
	expect("app older", libFile, ownFile, "main.go")

	os.WriteFile("svc/cmd/a/main.go", []byte("\n\n"+main), 0o644)
	expect("app", libFile, standardFile)
	os.Remove("lib/lib.go")
	expect("app", standardFile)
}
