//go:build linux && slow

package e2e

import (
	"encoding/json"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"symkeep/internal/api"
)

// dotnetScript builds Shop.cs in the folder $1 with the SDK of the program $2, against the runtime in the folder $3. The other arguments
// are for the compiler. Calling the compiler directly needs no packages.
const dotnetScript = `set -e; out=$1 dotnet=$(readlink -f "$2") runtime=$3; shift 3; mkdir "$out"
for csc in "$(dirname "$dotnet")"/sdk/*/Roslyn/bincore/csc.dll; do :; done
"$dotnet" "$csc" -nologo -nostdlib -r:"$runtime"/System.Private.CoreLib.dll -r:"$runtime"/System.Runtime.dll -r:"$runtime"/System.Console.dll \
  -out:"$out/Shop.dll" "$@" ../internal/symfile/portablepdb/testdata/Shop.cs`

// A dotnetRuntime is a version of .NET, with the program that starts it and the folder of its assemblies.
type dotnetRuntime struct{ version, program, folder string }

// dotnetRuntimes returns the installed ones of the runtimes 6, 8 and 10, the oldest first.
func dotnetRuntimes(t *testing.T, sdk string) (runtimes []dotnetRuntime) {
	t.Helper()
	cache, _ := os.UserCacheDir()
	sdk, _ = filepath.EvalSymlinks(sdk)
	for _, root := range []string{cache + "/symkeep/dotnet-6.0/lib/dotnet", cache + "/symkeep/dotnet-8.0/lib/dotnet", filepath.Dir(sdk)} {
		folders, _ := filepath.Glob(root + "/shared/Microsoft.NETCore.App/*")
		if len(folders) == 0 {
			t.Logf("%s has no runtime: `scripts/need.sh runtimes` installs it", root)
			continue
		}
		runtimes = append(runtimes, dotnetRuntime{filepath.Base(folders[0]), root + "/dotnet", folders[0]})
	}
	if len(runtimes) == 0 {
		t.Skip("no runtime of .NET is installed")
	}
	return runtimes
}

// traces runs Shop.dll, and returns the name of a file with its output. offsets is the value of the switch.
func (r dotnetRuntime) traces(t *testing.T, dll, offsets string, env ...string) (file, text string) {
	t.Helper()
	dir := t.TempDir()
	config := filepath.Join(dir, "Shop.runtimeconfig.json")
	write(t, config, `{"runtimeOptions": {"framework": {"name": "Microsoft.NETCore.App", "version": "`+r.version+`"},
		"configProperties": {"Switch.System.Diagnostics.StackTrace.ShowILOffsets": `+offsets+`}}}`)
	out := command(t, "env", slices.Concat(dotnetEnv(t), env, []string{"sh", "-c", `ulimit -c 0; exec "$@"`, "sh", r.program, "exec", "--runtimeconfig", config, dll})...)
	if !strings.HasPrefix(out.stderr, "Unhandled exception. ") {
		t.Fatalf(".NET %s: exit %d\n%s%s", r.version, out.code, out.stdout, out.stderr)
	}
	file, text = filepath.Join(dir, "traces.txt"), out.stdout+out.stderr
	write(t, file, text)
	return file, text
}

// TestDotnetTraces expects the text that the runtime prints with the PDB, from the text that it prints without.
func TestDotnetTraces(t *testing.T) {
	t.Parallel()
	sdk := needDotnet(t)
	runtimes, dir := dotnetRuntimes(t, sdk), diskDir(t)
	server := newCluster(t, 1, nil).nodes[0].url()
	var file string
	for _, b := range []struct{ version, optimize, env string }{
		{"debug", "-optimize-", "CI="},
		{"release", "-optimize+", "DOTNET_TieredCompilation=0"}, // so the runtime optimizes at once
	} {
		built, shipped := filepath.Join(dir, b.version), filepath.Join(t.TempDir(), "Shop.dll")
		r := command(t, "env", slices.Concat(dotnetEnv(t), []string{"sh", "-c", dotnetScript, "sh", built, sdk, runtimes[0].folder, "-debug:portable", b.optimize})...)
		dll, err := os.ReadFile(filepath.Join(built, "Shop.dll"))
		if err != nil {
			t.Fatalf("build: %v\n%s%s", err, r.stdout, r.stderr)
		}
		write(t, shipped, string(dll))
		if err := os.Rename(built, built+"-pushed"); err != nil { // the runtime also searches where the compiler has written the PDB
			t.Fatal(err)
		}
		mustRun(t, 0, "", "push", "--server", server, "--product", "shop", "--version", b.version, built+"-pushed")
		for _, runtime := range runtimes {
			_, want := runtime.traces(t, filepath.Join(built+"-pushed", "Shop.dll"), "true", b.env)
			var without string
			if file, without = runtime.traces(t, shipped, "true", b.env); strings.Contains(without, ":line ") {
				t.Fatalf(".NET %s has found the PDB:\n%s", runtime.version, without)
			}
			got := mustRun(t, 0, "", "symbolicate", "--server", server, "--product", "shop", "--version", b.version, file).stdout
			wantSameLines(t, ".NET "+runtime.version+", "+b.version, got, want)
			t.Logf(".NET %s, %s: %d frames with lines", runtime.version, b.version, strings.Count(want, ":line "))
			bare, _ := runtime.traces(t, shipped, "false")
			mustRun(t, 1, "ShowILOffsets", "symbolicate", "--server", server, bare)
		}
	}
	if r := mustRun(t, 1, "", "symbolicate", "--server", server, "--product", "shop", file); !strings.Contains(r.stdout, `2 of its builds match "shop"`) {
		t.Errorf("without a version, the output names no builds:\n%s", r.stdout)
	}
	var s api.Stacks
	r := mustRun(t, 0, "", "symbolicate", "--server", server, "--product", "shop", "--version", "release", "--json", file)
	if err := json.Unmarshal([]byte(r.stdout), &s); err != nil || !s.Certain || filepath.Base(s.Crashing.Frames[0].File) != "Shop.cs" || s.Crashing.Frames[0].Line != 34 {
		t.Errorf("JSON = %.2000s, %v, want certain stacks that start at Shop.cs:34", r.stdout, err)
	}
}

func wantSameLines(t *testing.T, name, got, want string) {
	t.Helper()
	gotLines, wantLines := strings.Split(got, "\n"), strings.Split(want, "\n")
	if len(gotLines) != len(wantLines) {
		t.Errorf("%s: got\n%s\nwant\n%s", name, got, want)
		return
	}
	for i := range gotLines {
		if gotLines[i] != wantLines[i] {
			t.Errorf("%s, line %d:\ngot  %s\nwant %s", name, i+1, gotLines[i], wantLines[i])
		}
	}
}

func TestDotnetBuildDirectoryHasNoWarnings(t *testing.T) {
	t.Parallel()
	dotnet := needDotnet(t)
	project := directoryWith(t, map[string][]byte{
		"App.cs":       []byte(`System.Console.WriteLine("shop");`),
		"nuget.config": []byte(`<configuration><packageSources><clear/></packageSources></configuration>`),
		"App.csproj": []byte(`<Project Sdk="Microsoft.NET.Sdk"><PropertyGroup><OutputType>Exe</OutputType>
<TargetFramework>net$(BundledNETCoreAppTargetFrameworkVersion)</TargetFramework></PropertyGroup></Project>`),
	})
	build := command(t, "env", append(dotnetEnv(t), dotnet, "publish", "--disable-build-servers", project)...)
	if build.code != 0 {
		t.Fatalf("dotnet publish: exit %d\n%s%s", build.code, build.stdout, build.stderr)
	}
	mustPrint(t, 0, "0 errors, 0 warnings", "check", project)

	server := newCluster(t, 1, nil).nodes[0].url()
	mustPrint(t, 0, "0 errors, 0 warnings", "push", "--server", server, "--product", "app", "--version", "1", "--require", "lines", project)
	mustPrint(t, 0, "", "release", "check", "--server", server, "app", "1", filepath.Join(project, "bin"))
}
