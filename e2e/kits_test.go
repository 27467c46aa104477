//go:build linux && slow

package e2e

import (
	"encoding/json"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

const (
	oddVersion = `1 "a";%41 $x`
	oddFile    = `a;b 'c' "d" %41 $e.pdb`
)

// A kitBuild is a project in a folder with an awkward name, and a node that needs a token.
type kitBuild struct {
	t          *testing.T
	dir, token string
	env        []string
}

func newKitBuild(t *testing.T) *kitBuild {
	t.Helper()
	c := &cluster{t: t, dir: diskDir(t)}
	n := c.add("n1", "--secure")
	n.start()
	b := &kitBuild{t: t, dir: filepath.Join(c.dir, "Ann's 100% café")}
	eventually(t, "the node creates a token", func() error {
		r := symkeep(t, "token", "create", "--data-dir", n.dir, "--role", "push-only", "--product", "app", "build")
		if b.token = strings.TrimSpace(r.stdout); r.code != 0 {
			return errors.New(r.stderr)
		}
		return nil
	})
	if err := errors.Join(os.MkdirAll(filepath.Join(b.dir, "tools"), 0o755), os.Symlink(bin, filepath.Join(b.dir, "tools", "symkeep"))); err != nil {
		t.Fatal(err)
	}
	b.env = []string{
		"-C", b.dir, "PATH=" + filepath.Join(b.dir, "tools") + ":" + os.Getenv("PATH"), "GITHUB_ACTIONS=", "TF_BUILD=",
		"SYMKEEP_SERVER=https://" + n.http, "SYMKEEP_CA=" + filepath.Join(n.dir, "security", "ca.crt"), "SYMKEEP_TOKEN=" + b.token,
	}
	return b
}

func (b *kitBuild) write(name, content string) { write(b.t, filepath.Join(b.dir, name), content) }

func (b *kitBuild) read(name string) string {
	b.t.Helper()
	content, err := os.ReadFile(filepath.Join(b.dir, name))
	if err != nil {
		b.t.Fatal(err)
	}
	return string(content)
}

// run runs a command in the project, and returns both of its streams. Arguments in front of the program set variables.
func (b *kitBuild) run(code int, args ...string) string {
	b.t.Helper()
	r := command(b.t, "env", slices.Concat(b.env, args)...)
	out := r.stdout + r.stderr
	if r.code != code || strings.Contains(out, b.token) {
		b.t.Fatalf("%q = exit %d, want %d and no token in the output:\n%s", args, r.code, code, out)
	}
	return out
}

func (b *kitBuild) wantOnce(out string, texts ...string) {
	b.t.Helper()
	for _, text := range texts {
		if n := strings.Count(out, text); n != 1 {
			b.t.Errorf("the output has %q %d times, want once:\n%s", text, n, out)
		}
	}
}

// wantPushed checks the version and the files of the good package that the output of a build names.
func (b *kitBuild) wantPushed(out, version string, files ...string) {
	b.t.Helper()
	id := regexp.MustCompile(`verdict: good, package (\w+)`).FindStringSubmatch(out)
	if id == nil {
		b.t.Fatalf("the build names no good package:\n%s", out)
	}
	shown := b.run(0, bin, "package", "show", "--json", id[1])
	quoted, _ := json.Marshal(version)
	var got []string
	for _, m := range regexp.MustCompile(`"path":"([^"]*)"`).FindAllStringSubmatch(shown, -1) {
		got = append(got, m[1])
	}
	if !strings.Contains(shown, `"version":`+string(quoted)) || !slices.Equal(got, files) {
		b.t.Errorf("the package is %s, want the version %s and the files %q", shown, quoted, files)
	}
}

// fromManual returns the first example in a language from the page about the kits.
func fromManual(t *testing.T, language string) string {
	t.Helper()
	page, err := os.ReadFile("../docs/kits.md")
	m := regexp.MustCompile("(?s)```" + language + "\n(.*?)```").FindSubmatch(page)
	if m == nil {
		t.Fatalf("the manual has no example in %s (%v)", language, err)
	}
	return string(m[1])
}

func (b *kitBuild) copyKit(path string) {
	b.t.Helper()
	kit, err := os.ReadFile(filepath.Join("../kits", path))
	if err != nil {
		b.t.Fatal(err)
	}
	b.write(filepath.Base(path), string(kit))
}

// needDotnet skips the test without dotnet, even in CI, because Debian has no package of it.
func needDotnet(t *testing.T) string {
	t.Helper()
	cache, _ := os.UserCacheDir()
	for _, name := range []string{"dotnet", filepath.Join(cache, "symkeep/dotnet/lib/dotnet/dotnet")} {
		if path, err := exec.LookPath(name); err == nil {
			return path
		}
	}
	t.Skip("dotnet is not installed: `scripts/need.sh kits` installs it from conda-forge if micromamba is on the PATH")
	return ""
}

// dotnetEnv returns variables with which dotnet uses neither the network nor the home directory.
func dotnetEnv(t *testing.T) []string {
	return []string{
		"DOTNET_CLI_HOME=" + t.TempDir(), "DOTNET_NOLOGO=1", "DOTNET_CLI_TELEMETRY_OPTOUT=1", "DOTNET_CLI_UI_LANGUAGE=en",
		"DOTNET_CLI_WORKLOAD_UPDATE_NOTIFY_DISABLE=true", "DOTNET_GENERATE_ASPNET_CERTIFICATE=false", "DOTNET_SYSTEM_GLOBALIZATION_INVARIANT=1",
	}
}

func TestMSBuildKit(t *testing.T) {
	t.Parallel()
	dotnet := needDotnet(t)
	b := newKitBuild(t)
	b.env = append(b.env, dotnetEnv(t)...)
	build := func(code int, variable string, args ...string) string {
		t.Helper()
		return b.run(code, slices.Concat([]string{variable, dotnet, "build", "--disable-build-servers", "-clp:NoSummary", "-p:SymkeepPush=true"}, args)...)
	}
	b.copyKit("msbuild/symkeep.targets")
	b.write("Directory.Build.targets", fromManual(t, "xml"))
	b.write("nuget.config", "<configuration><packageSources><clear /></packageSources></configuration>")
	b.write("A.cs", "public class A { public int F() => 1; }")
	b.write("App.csproj", `<Project Sdk="Microsoft.NET.Sdk"><PropertyGroup>
		<TargetFrameworks>net$(NETCoreAppMaximumVersion)</TargetFrameworks><Version>1.2.3</Version>
		<GenerateRuntimeConfigurationFiles>true</GenerateRuntimeConfigurationFiles>
		<AppendTargetFrameworkToOutputPath>false</AppendTargetFrameworkToOutputPath><OutputPath>out</OutputPath>
	</PropertyGroup></Project>`)

	if out := build(0, "CI=", "-p:SymkeepPush="); strings.Contains(out, "verdict") {
		t.Errorf("the build pushes without SymkeepPush:\n%s", out)
	}
	if config := b.read("out/App.runtimeconfig.json"); strings.Contains(config, "ShowILOffsets") {
		t.Errorf("the switch is set without SymkeepTraces:\n%s", config)
	}
	out := build(0, "CI=", "-flp:verbosity=diagnostic", "-p:SymkeepTraces=true")
	b.wantOnce(b.read("out/App.runtimeconfig.json"), `"Switch.System.Diagnostics.StackTrace.ShowILOffsets": true`)
	b.wantOnce(out, "verdict")
	b.wantPushed(out, "1.2.3", "App.dll", "App.pdb")
	if strings.Contains(b.read("msbuild.log"), b.token) {
		t.Error("the diagnostic log has the token")
	}
	out = build(0, "SYMKEEP_VERSION=2", `-p:SymkeepPaths=out\`, "-p:SymkeepVersion=1 %22a%22%3B%2541 $x", "-p:SymkeepArguments=--quiet\n--verbose=false")
	b.wantPushed(out, oddVersion, "App.dll", "App.pdb")

	b.write("extra/"+oddFile, b.read("out/App.pdb")[:2000])
	out = build(1, "GITHUB_ACTIONS=true", "-p:SymkeepPaths=extra/*.pdb", "-flp:errorsonly")
	b.wantOnce(b.read("msbuild.log"), "PPDB-TRUNC", b.dir+"/extra/"+oddFile+" : error PPDB-TRUNC: the file is truncated")
	b.wantOnce(out, "  ::error file=", ",title=symkeep PPDB-TRUNC::")

	build(1, "SYMKEEP_TOKEN=", "-flp:errorsonly")
	b.wantOnce(b.read("msbuild.log"), "error : symkeep push: ", "exited with status 5")

	// The constructor has a body, but no statement.
	b.write("A.cs", "public interface IClock { long Now(); } public enum Unit { Second } public class Marker {}")
	b.wantOnce(build(0, "CI=", "-warnaserror"), "verdict: good")

	// Only findings may fail a build, because only they have a code to suppress.
	b.write(".git/unreadable", "")
	b.wantOnce(build(0, "CI=", "-warnaserror"), "could not read the Git tag")
	os.RemoveAll(filepath.Join(b.dir, ".git"))

	// The targets of Visual C++ exist only on Windows. This project has the properties and the item that they define.
	fixture := newFixture(t, "kits")
	b.write("native/bin/app.exe", string(fixture.read(t, "good", "windows", "app.exe")))
	b.write("native/symbols/app.pdb", string(fixture.read(t, "good", "windows", "app.pdb")))
	b.write("native/app.vcxproj", `<Project>
		<PropertyGroup>
			<TargetDir>$(MSBuildProjectDirectory)\bin\</TargetDir><TargetName>app</TargetName><TargetPath>$(TargetDir)app.exe</TargetPath>
		</PropertyGroup>
		<ItemDefinitionGroup><Link><ProgramDatabaseFile>symbols\app.pdb</ProgramDatabaseFile></Link></ItemDefinitionGroup>
		<Target Name="Build"><ItemGroup><Link Include="a.obj;b.obj" /></ItemGroup></Target>
		<Import Project="../Directory.Build.targets" />
	</Project>`)
	native := []string{"SYMKEEP_VERSION=3", dotnet, "msbuild", "-nodeReuse:false", "native/app.vcxproj", "-p:SymkeepPush=true"}
	b.wantPushed(b.run(0, native...), "3", "app.exe", "app.pdb")
	if out := b.run(0, append(native, "-p:ConfigurationType=StaticLibrary")...); strings.Contains(out, "verdict") {
		t.Errorf("a static library is pushed:\n%s", out)
	}
	b.wantOnce(b.run(1, append(native, "-p:SymkeepExecutable=missing")...), "error : missing was not found")

	// The command for cmd.exe fails in sh, but the log has it.
	out = b.run(1, append(native, "-p:OS=Windows_NT", `-p:SymkeepPaths=bin\`, "-verbosity:diagnostic")...)
	b.wantOnce(out, `Command="%SYMKEEP_EXECUTABLE%" push --diagnostics msbuild --require lines "`+strings.ReplaceAll(b.dir, "%", "%%")+`/native/bin/"`)
}

func TestCMakeKit(t *testing.T) {
	t.Parallel()
	for _, tool := range []string{"cmake", "make", "ninja", "gcc"} {
		need(t, tool)
	}
	b := newKitBuild(t)
	b.copyKit("cmake/Symkeep.cmake")
	b.write("app.c", "int core(void);\nint main(void) { return core(); }\n")
	b.write("core.c", "int core(void) { return 0; }\n")
	b.write("CMakeLists.txt", `cmake_minimum_required(VERSION 3.16)
		project(app VERSION 1.2.3 LANGUAGES C)
		add_executable(app app.c)
		add_library(core SHARED core.c)
		target_link_libraries(app core)
		`+strings.Replace(fromManual(t, "cmake"), "/usr/share/symkeep/kits/cmake/", "", 1)+`
		symkeep_add_push(odd PRODUCT app VERSION [[`+oddVersion+`]] TARGETS app)
		symkeep_add_push(damaged PRODUCT app TARGETS app PATHS [[../`+oddFile+`]])
	`)
	for dir, generator := range map[string]string{"make": "Unix Makefiles", "ninja": "Ninja Multi-Config"} {
		b.run(0, "cmake", "-G", generator, "-B", dir, "-DCMAKE_BUILD_TYPE=Debug")
		build := []string{"cmake", "--build", dir, "--config", "Debug", "--verbose"}
		if out := b.run(0, build...); strings.Contains(out, "verdict") {
			t.Errorf("%s: the default build pushes:\n%s", generator, out)
		}
		b.wantPushed(b.run(0, append(build, "--target", "push-symbols")...), "1.2.3", "app", "libcore.so")
		b.wantPushed(b.run(0, append(build, "--target", "odd")...), oddVersion, "app")

		b.write(oddFile, "this is no PDB")
		code := map[string]int{"make": 2, "ninja": 1}[dir]
		out := b.run(code, slices.Concat([]string{"TF_BUILD=True", "SYMKEEP_VERSION=2"}, build, []string{"--target", "damaged"})...)
		b.wantOnce(out, b.dir+"/"+oddFile+":1:1: error: ", "[GEN-UNKNOWN]\n", "\n##vso[task.logissue type=error;")
	}

	// Release has no lines, which the example requires. Then the program of Debug is cut off after its build.
	out := b.run(1, "cmake", "--build", "ninja", "--config", "Release", "--target", "push-symbols")
	b.wantOnce(out, "/ninja/Release/app:1:1: error: ")
	b.write("make/app", b.read("make/app")[:5000])
	b.wantOnce(b.run(2, "cmake", "--build", "make", "--target", "push-symbols"), "/make/app:1:1: error: the file is truncated", "[ELF-TRUNC]\n")
}

// TestCMakeKitPDB builds for Windows. There the kit pushes the PDB too, and prints the format of MSBuild.
func TestCMakeKitPDB(t *testing.T) {
	t.Parallel()
	need(t, "cmake")
	need(t, "ninja")
	clang, linker := need(t, "clang-19", "clang"), need(t, "lld-link-19", "lld-link")
	b := newKitBuild(t)
	b.copyKit("cmake/Symkeep.cmake")
	b.write("app.c", "int main(void) { return 0; }\n")
	b.write("CMakeLists.txt", `cmake_minimum_required(VERSION 3.16)
		project(app LANGUAGES C)
		include(Symkeep.cmake)
		set(CMAKE_C_STANDARD_LIBRARIES "")
		add_executable(app app.c)
		target_compile_options(app PRIVATE /GS-)
		target_link_options(app PRIVATE /nodefaultlib /entry:main /manifest:no)
		symkeep_add_push(push ALL PRODUCT app VERSION 1 TARGETS app)
	`)
	compiler := filepath.Join(t.TempDir(), "clang-cl")
	if err := os.Symlink(clang, compiler); err != nil {
		t.Fatal(err)
	}
	b.run(0, "cmake", "-G", "Ninja", "-B", "build", "-DCMAKE_BUILD_TYPE=RelWithDebInfo", "-DCMAKE_SYSTEM_NAME=Windows", "-DCMAKE_C_COMPILER="+compiler,
		"-DCMAKE_LINKER="+linker, "-DCMAKE_C_COMPILER_WORKS=ON", "-DCMAKE_TRY_COMPILE_TARGET_TYPE=STATIC_LIBRARY")
	b.wantPushed(b.run(0, "cmake", "--build", "build"), "1", "app.exe", "app.pdb")
	b.write("build/app.pdb", b.read("build/app.pdb")[:5000])
	b.wantOnce(b.run(1, "cmake", "--build", "build"), "/build/app.pdb : error PDB-TRUNC: ")
}
