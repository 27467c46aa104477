//go:build linux && slow

package e2e

import (
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"symkeep/internal/api"
)

// runtimePackScript makes a runtime pack in the directory $1 from the runtime of the SDK in $2, so that nothing is downloaded.
const runtimePackScript = `set -e
for runtime in "$2"/shared/Microsoft.NETCore.App/*; do :; done
version=${runtime##*/} files=runtimes/linux-x64
pack=$1/Microsoft.NETCore.App.Runtime.linux-x64/$version
mkdir -p "$pack/data" "$pack/$files/lib" "$pack/$files/native" "$1/Microsoft.AspNetCore.App.Runtime.linux-x64/$version"
ln -s "$2"/packs/* "$1"
cd "$pack"
cp "$runtime"/*.dll $files/lib
cp "$runtime"/*.so "$2"/host/fxr/*/*.so $files/native
{
	echo '<FileList>'
	printf '<File Type="Managed" Path="%s"/>' $files/lib/*
	printf '<File Type="Native" Path="%s" DropFromSingleFile="true"/>' $files/native/*
	echo '</FileList>'
} >data/RuntimeList.xml`

// The trimmer removes the unused methods, which changes the tokens of the others. So does the other target framework.
const (
	librarySource = `public static class Library {
    public static int Unused(int n) => n + 1;
#if WINDOWS
    public static int Compatibility() => 2;
#endif
    public static void Call(System.Action action) {
        Vendor.Touch();
        action();
    }
}`
	unusedMethods = `static class Program
    {
        static void Unused() => Fail("never");
#if WINDOWS
        static void OnlyOnWindows() => Fail("never");
#endif`
)

// A solution has an application, a library, a plugin that is not published with it, and a third-party assembly without a PDB.
type solution struct {
	*testing.T
	node     dotnetNode
	sdk, dir string
	env      []string
}

func newSolution(t *testing.T, sdk, framework string) solution {
	t.Helper()
	s := solution{T: t, node: dotnetNode{newCluster(t, 1, nil).nodes[0]}, sdk: sdk, dir: filepath.Join(diskDir(t), "my shop")}
	root, packs := filepath.Dir(sdk), diskDir(t)
	s.env = slices.Concat([]string{"-C", s.dir}, dotnetEnv(t), []string{
		"DOTNET_ROOT=" + root, "NetCoreTargetingPackRoot=" + packs, "SYMKEEP_SERVER=" + s.node.url(), "DOTNET_LTTNG=0",
		"MSBUILDDISABLENODEREUSE=1", "UseSharedCompilation=false", "EnableSingleFileAnalyzer=false", "SymkeepExecutable=" + bin, "SymkeepTraces=true",
		"EnableSourceControlManagerQueries=false", // the directory may be inside this repository
	})
	project := func(properties, items string) string {
		return `<Project Sdk="Microsoft.NET.Sdk"><PropertyGroup>` + properties + `</PropertyGroup><ItemGroup>` + items + `</ItemGroup></Project>`
	}
	const vendor = `<Reference Include="../vendor/Vendor.dll" />`
	single := "<TargetFramework>" + framework + "</TargetFramework>"
	both := fmt.Sprintf(`<TargetFrameworks>%s</TargetFrameworks><TargetFrameworks Condition="'$(Both)' != ''">%[1]s;%[1]s-windows</TargetFrameworks>`, framework)
	shop := strings.NewReplacer("static class Program\n    {", unusedMethods, "action();", "Library.Call(action);")
	for name, text := range map[string]string{
		"symkeep.targets":         string(s.read("../kits/msbuild/symkeep.targets")),
		"Directory.Build.targets": fromManual(t, "xml"),
		"nuget.config":            "<configuration><packageSources><clear /></packageSources></configuration>",
		"Third/Vendor.csproj":     project(single, ""),
		"Third/Vendor.cs":         "public static class Vendor { public static void Touch() => System.GC.KeepAlive(null); }",
		"Plugin/Plugin.csproj":    project(single, ""),
		"Plugin/Plugin.cs":        "public class Plugin { public int Run() => 1; }",
		"Library/Library.csproj":  project(both, vendor),
		"Library/Library.cs":      librarySource,
		"Shop/Shop.cs":            shop.Replace(string(s.read("../internal/symfile/portablepdb/testdata/Shop.cs"))),
		"Shop/Shop.csproj": project(both+"<OutputType>Exe</OutputType><PublishTrimmed>$(Trim)</PublishTrimmed><PublishSingleFile>$(Single)</PublishSingleFile>",
			vendor+`<ProjectReference Include="../Library/Library.csproj" /><ProjectReference Include="../Plugin/Plugin.csproj" ReferenceOutputAssembly="false" />`),
	} {
		write(t, filepath.Join(s.dir, name), text)
	}
	s.run("sh", "-c", runtimePackScript, "sh", packs, root)
	s.run(sdk, "build", "Third", "-o", "vendor")
	s.run("rm", "vendor/Vendor.pdb")
	return s
}

func (s solution) read(path string) []byte {
	s.Helper()
	b, err := os.ReadFile(path)
	if err != nil {
		s.Fatal(err)
	}
	return b
}

func (s solution) run(args ...string) string {
	s.Helper()
	r := command(s, "env", slices.Concat(s.env, args)...)
	if r.code != 0 {
		s.Fatalf("%q = exit %d\n%s%s", args, r.code, r.stdout, r.stderr)
	}
	return r.stdout
}

// dotnet runs a command with the kit, and returns the paths of the pushed files, except for those inside a bundle.
func (s solution) dotnet(version, args string) string {
	s.Helper()
	common := []string{"Shop", "-c", "Release", "-m:1", "-warnaserror", "-p:SymkeepPush=true", "-p:Version=" + version, "-p:PathMap=" + s.dir + "=/src"}
	out := s.run(slices.Concat([]string{s.sdk}, strings.Fields(args), common)...)
	var paths []string
	for _, id := range regexp.MustCompile(`verdict: good, package (\w+)`).FindAllStringSubmatch(out, -1) {
		for _, m := range regexp.MustCompile(`"path":"([^"/]*)"`).FindAllStringSubmatch(s.run(bin, "package", "show", "--json", id[1]), -1) {
			paths = append(paths, m[1])
		}
	}
	slices.Sort(paths)
	return strings.Join(paths, " ")
}

// checkShipped expects that the assemblies and PDBs in a publish directory are served, and that the program's trace without the PDBs
// gets the lines that the runtime prints with them. It returns the file with that trace.
func (s solution) checkShipped(version, out string) (trace string) {
	s.Helper()
	var result api.Result
	lines := strings.Split(strings.TrimSpace(s.run(bin, "check", "--json", out)), "\n")
	if err := json.Unmarshal([]byte(lines[len(lines)-1]), &result); err != nil {
		s.Fatal(err)
	}
	own := regexp.MustCompile(`(Shop|Library)\.(dll|pdb)$`)
	result.Files = slices.DeleteFunc(result.Files, func(f api.ResultFile) bool { return !own.MatchString(f.Path) })
	if len(result.Files) != 4 {
		s.Errorf("%s has %d of the solution's assemblies and PDBs, want 4", out, len(result.Files))
	}
	for _, f := range result.Files {
		if status, body := get(s, s.node.node, "/"+f.Keys[0]); sha256.Sum256(body) != f.SHA256 {
			s.Errorf("GET %s = %d, want the shipped file", f.Keys[0], status)
		}
	}
	if pushed := s.run(bin, "push", "--product", "directory", "--version", version, "--require", "lines", "--exclude", "Vendor.dll", out); !strings.Contains(pushed, " 0 warnings") {
		s.Errorf("pushing the publish directory:\n%s", pushed)
	}

	const start = `ulimit -c 0; "$0"/Shop 2>&1 | cat`
	want := s.run("sh", "-c", start, out)
	s.run("rm", out+"/Shop.pdb", out+"/Library.pdb")
	without := s.run("sh", "-c", start, out)
	if strings.Count(want, ":line ") < 50 || strings.Contains(without, ":line ") {
		s.Fatalf("with the PDBs, the program prints\n%s\nand without them\n%s", want, without)
	}
	trace = filepath.Join(s.dir, out+".txt")
	write(s, trace, without)
	wantSameLines(s.T, out, s.run(bin, "symbolicate", "--product", "app", "--version", version, trace), want)
	return trace
}

// TestDotnetPublish uses SDK 7, because later ones download the trimmer from NuGet.
func TestDotnetPublish(t *testing.T) {
	t.Parallel()
	s := newSolution(t, needConda(t, "dotnet-sdk-7.0/lib/dotnet/dotnet"), "net7.0")
	const selfContained = " -r linux-x64 --self-contained"
	const all = "Library.dll Library.pdb Plugin.dll Plugin.pdb Shop Shop.dll Shop.pdb"
	const bundled = "Library.pdb Plugin.dll Plugin.pdb Shop Shop.pdb"
	traces := map[string]string{}
	for i, tt := range []struct{ name, build, publish, pushed string }{
		{"framework-dependent", "", "", all},
		{"self-contained", "", selfContained, all},
		{"trimmed", "", selfContained + " -p:Trim=true", all},
		{"no-build", selfContained + " -p:Trim=true", " --no-build", "Library.dll Library.pdb Shop Shop.dll Shop.pdb"},
		{"single-file", "", " -r linux-x64 --no-self-contained -p:Single=true", bundled},
		{"compressed", "", selfContained + " -p:Single=true -p:Trim=true -p:EnableCompressionInSingleFile=true", bundled},
	} {
		t.Run(tt.name, func(t *testing.T) {
			s, version := s, fmt.Sprint(i+1)
			s.T = t
			if tt.build != "" {
				s.dotnet(version, "build -f net7.0"+tt.build)
			}
			if got := s.dotnet(version, "publish -f net7.0 -o "+tt.name+tt.build+tt.publish); got != tt.pushed {
				t.Errorf("the kit pushed %s, want %s", got, tt.pushed)
			}
			if tt.build != "" { // make sure that the trimmer has kept the key, or this case would test nothing
				both := s.run(bin, "check", "--json", "--allow", "GEN-NOLINES", "Library/bin/Release/net7.0/Library.dll", tt.name+"/Library.dll")
				if !strings.Contains(both, `"PE-PUBLISHED"`) {
					t.Errorf("the two forms of the library are not recognized:\n%s", both)
				}
			}
			traces[tt.name] = s.checkShipped(version, tt.name)
			s.run(bin, "release", "check", "app", version, "--previous", "none", "--exclude", "Vendor.dll", tt.name)
		})
	}
	if traces["trimmed"] == "" || traces["self-contained"] == "" {
		return
	}
	wrong := mustRun(t, 1, "", "symbolicate", "--server", s.node.url(), "--product", "app", "--version", "2", traces["trimmed"])
	right := strings.Split(s.run(bin, "symbolicate", "--product", "app", "--version", "3", traces["trimmed"]), "\n")
	for i, line := range strings.Split(wrong.stdout, "\n")[:len(right)] {
		if strings.Contains(line, ":line ") && !strings.HasPrefix(line, right[i]+" [") {
			t.Errorf("with the untrimmed build: %s\nwant no line, or a guess of %s", line, right[i])
		}
	}
}

func TestDotnetPublishTwoFrameworks(t *testing.T) {
	t.Parallel()
	s := newSolution(t, needConda(t, "dotnet/lib/dotnet/dotnet"), "net10.0")
	frameworks := []string{"net10.0", "net10.0-windows"}
	for _, framework := range frameworks {
		s.dotnet("1", "publish -p:Both=true -f "+framework+" -o "+framework)
	}
	for _, framework := range frameworks {
		s.checkShipped("1", framework)
	}

	const withoutPDBs = "publish -f net10.0 -o bare -p:CopyOutputSymbolsToPublishDirectory=false -p:AllowedReferenceRelatedFileExtensions=none"
	if got := s.dotnet("1", withoutPDBs); !strings.Contains(got, "Library.pdb") || !strings.Contains(got, "Shop.pdb") {
		t.Errorf("without PDBs in the publish directory, the kit pushed %s", got)
	}
	s.run("sed", "-i", "s|<OutputType>|<SymkeepPaths>../chosen/Shop.pdb</SymkeepPaths>&|", "Shop/Shop.csproj")
	const chosen = "Library.dll Library.pdb Plugin.dll Plugin.pdb Shop.pdb"
	if got := s.dotnet("1", "publish -f net10.0 -o chosen -nowarn:PDB-ORPHAN"); got != chosen {
		t.Errorf("with SymkeepPaths, the kit pushed %s, want %s", got, chosen)
	}
}
