//go:build linux && slow

package e2e

import (
	"crypto/rand"
	"fmt"
	"html"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// An uploaderJob runs the commands of the manual and of Connect against one node.
type uploaderJob struct {
	kitBuild
	url   string   // for debuggers: without TLS, and with a token
	lines []string // of both pages
}

// TestUploaderCommands runs each documented command with each version of its program, over HTTPS and with a token. dotnet also uses an
// open node, because it has special rules for plain HTTP.
func TestUploaderCommands(t *testing.T) {
	t.Parallel()
	b := newKitBuild(t)
	server, ca := strings.TrimSpace(b.run(0, "printenv", "SYMKEEP_SERVER")), strings.TrimSpace(b.run(0, "printenv", "SYMKEEP_CA"))
	manual, err := os.ReadFile("../docs/uploaders.md")
	if err != nil {
		t.Fatal(err)
	}
	text := strings.NewReplacer("\\\n", "", "https://symbols.example.org", server, "PRODUCT", "app").Replace(string(manual))
	dataDir := filepath.Dir(filepath.Dir(ca))
	debugger := mustRun(t, 0, "", "token", "create", "--data-dir", dataDir, "--debugger", "developers")
	url := strings.Replace(server, "https:", "http:", 1) + "/t/" + strings.TrimSpace(debugger.stdout)
	lines := append(strings.Split(text, "\n"), connectTexts(t, server, "--cacert", ca)...)
	newJob := func(t *testing.T) *uploaderJob {
		dir := t.TempDir()
		env := slices.Concat([]string{"-i", "-C", dir}, b.env[2:], dotnetEnv(t), []string{
			"HOME=" + t.TempDir(), "PATH=" + dir + ":" + os.Getenv("PATH"), "SSL_CERT_FILE=" + ca, "NODE_EXTRA_CA_CERTS=" + ca,
			"SENTRY_DISABLE_UPDATE_CHECK=true", "SENTRY_CLI_NO_UPDATE_CHECK=1", "SENTRY_CLI_NO_TELEMETRY=1",
		})
		return &uploaderJob{kitBuild{t, dir, b.token, env}, url, lines}
	}
	open := newCluster(t, 1, nil).nodes[0].url()
	for _, sdk := range []string{"8.0", "9.0"} {
		t.Run("dotnet "+sdk, func(t *testing.T) { newJob(t).nuget(needConda(t, "dotnet-sdk-"+sdk+"/lib/dotnet/dotnet"), open) })
	}
	t.Run("dotnet", func(t *testing.T) { newJob(t).nuget(needDotnet(t), open) })
	for version, folder := range map[string]string{"2": "sentry-cli-2", "3": "@sentry/cli-linux-x64"} {
		t.Run("sentry-cli "+version, func(t *testing.T) {
			j := newJob(t)
			j.sentry("sentry-cli", needNPM(t, folder+"/bin/sentry-cli"))
			j.sentryPlugins(server, "sentry-cli", "upload-proguard"+map[string]string{"2": " --app-id app --version 1"}[version])
		})
	}
	t.Run("sentry-cli 4", func(t *testing.T) {
		j := newJob(t)
		j.sentry("sentry", need(t, "node"), needNPM(t, "@sentry/cli/dist/bin.cjs"))
		j.sentryPlugins(server, "sentry", "proguard upload")
	})
}

// needConda skips the test without a program from conda-forge, even in CI, which may lack micromamba.
func needConda(t *testing.T, path string) string {
	t.Helper()
	cache, _ := os.UserCacheDir()
	path = filepath.Join(cache, "symkeep", path)
	if _, err := os.Stat(path); err != nil {
		t.Skipf("%v: install micromamba, and run scripts/need.sh uploaders", err)
	}
	return path
}

// connectTexts returns the texts between the tags of the page Connect.
func connectTexts(t *testing.T, url string, curlArgs ...string) []string {
	t.Helper()
	page := string(curl(t, url+"/ui/connect", curlArgs...).body)
	return strings.Split(html.UnescapeString(regexp.MustCompile(`<[^>]*>`).ReplaceAllString(page, "\n")), "\n")
}

// documented returns the lines that match a pattern, and checks their number.
func (j *uploaderJob) documented(pattern string, want int) []string {
	j.t.Helper()
	re := regexp.MustCompile(pattern)
	found := slices.DeleteFunc(slices.Clone(j.lines), func(line string) bool { return !re.MatchString(line) })
	if len(found) != want {
		j.t.Fatalf("lines with %s = %q, want %d", pattern, found, want)
	}
	return found
}

// install puts a program on the PATH of the job.
func (j *uploaderJob) install(name string, program ...string) {
	j.write(name, "#!/bin/sh\nexec '"+strings.Join(program, "' '")+`' "$@"`)
	j.run(0, "chmod", "+x", name)
}

func (j *uploaderJob) shell(code int, line string) string {
	j.t.Helper()
	return j.run(code, "sh", "-ec", line)
}

// packages returns the ids of the packages of the node, newest first.
func (j *uploaderJob) packages() []string {
	j.t.Helper()
	return regexp.MustCompile(`(?m)^\w{26}\b`).FindAllString(j.run(0, bin, "package", "list"), -1)
}

// wantPDB runs a command, and checks that it makes a package from which the node serves the PDB.
func (j *uploaderJob) wantPDB(line string) {
	j.t.Helper()
	before := j.packages()
	out := j.shell(0, regexp.MustCompile(`App\.\d\.\d\.\d`).ReplaceAllString(line, "app.1.0.0"))
	after := j.packages()
	if slices.Equal(before, after) {
		j.t.Fatalf("%s makes no package:\n%s", line, out)
	}
	key := regexp.MustCompile(`app\.pdb/\w+/app\.pdb`).FindString(j.run(0, bin, "package", "show", "--json", after[0]))
	curl(j.t, j.url+"/"+key).want(j.t, line, http.StatusOK, []byte(j.read("out/app.pdb")))
}

func (j *uploaderJob) nuget(dotnet, open string) {
	j.install("dotnet", dotnet)
	j.write("nuget.config", "<configuration><packageSources><clear /></packageSources></configuration>")
	j.write("A.cs", "public class A { public int F() => 1; }")
	j.write("app.csproj", `<Project Sdk="Microsoft.NET.Sdk"><PropertyGroup><TargetFramework>net$(NETCoreAppMaximumVersion)</TargetFramework>
		<AppendTargetFrameworkToOutputPath>false</AppendTargetFrameworkToOutputPath><OutputPath>out</OutputPath></PropertyGroup></Project>`)
	j.shell(0, "dotnet pack --include-symbols -p:SymbolPackageFormat=snupkg --disable-build-servers -o .")
	pushes := j.documented("^dotnet nuget push .", 4)
	for _, line := range pushes {
		j.wantPDB(line)
	}
	j.shell(0, "cp app.1.0.0.snupkg app.1.0.0.symbols.nupkg")
	j.wantPDB(strings.Replace(pushes[0], ".snupkg", ".symbols.nupkg", 1))

	j.url, j.lines, j.env = open, connectTexts(j.t, open), append(j.env, "SYMKEEP_SERVER="+open, "SYMKEEP_TOKEN=")
	j.write("nuget.config", j.documented("^<configuration>", 1)[0])
	j.wantPDB(j.documented("^dotnet nuget push .", 2)[0])
}

// compile builds a new program in the folder build, and returns a function that checks that the node serves it with its source.
func (j *uploaderJob) compile() (wantServed func()) {
	j.t.Helper()
	id := fmt.Sprintf("%.20x", rand.Text())
	j.write("main.c", "int main(void) { return 0; } // "+id)
	j.shell(0, "mkdir -p build; "+need(j.t, "gcc")+" -g -Wl,--build-id=0x"+id+" -o build/app main.c")
	return func() {
		j.t.Helper()
		for path, file := range map[string]string{"debuginfo": "build/app", "source" + j.dir + "/main.c": "main.c"} {
			curl(j.t, j.url+"/buildid/"+id+"/"+path).want(j.t, path, http.StatusOK, []byte(j.read(file)))
		}
	}
}

func (j *uploaderJob) sentry(name string, program ...string) {
	j.install(name, program...)
	for _, line := range j.documented("^SENTRY_AUTH_TOKEN=.* "+name+" ", 2) {
		wantServed := j.compile()
		j.shell(0, line)
		wantServed()
		j.wantOnce(j.run(0, bin, "package", "show", "--json", j.packages()[0]), `"version":"1.`)
	}
}

// sentryPlugins runs the other commands of Sentry's plugins. Source: getsentry/sentry-dotnet, Sentry.targets.
func (j *uploaderJob) sentryPlugins(server, name, uploadMapping string) {
	j.env = append(j.env, "SENTRY_URL="+server, "SENTRY_AUTH_TOKEN="+j.token, "SENTRY_ORG=any", "SENTRY_PROJECT=app")
	j.write("mapping.txt", "org.example.Main -> a:\n    1:1:void run():3:3 -> a\n")
	j.write("java/Main.java", "class Main {}")
	before, wantServed := j.packages(), j.compile()
	j.shell(0, name+" info --no-defaults")
	j.shell(0, name+" "+uploadMapping+" mapping.txt")
	j.shell(0, "mkdir jvm; "+name+" debug-files bundle-jvm --output jvm --debug-id 11111111-2222-3333-4444-555555555555 java")
	j.shell(0, name+" debug-files upload --type jvm jvm")
	j.shell(0, name+" debug-files bundle-sources build/app")
	uploadSources := name + " debug-files upload --type sourcebundle build"
	j.wantOnce(j.shell(0, "! "+uploadSources), "has no debug file")
	if after := j.packages(); !slices.Equal(before, after) {
		j.t.Errorf("packages = %q, want only %q", after, before)
	}
	j.run(0, bin, "push", "--product", "app", "--version", "1", "build/app")
	j.shell(0, uploadSources)
	wantServed()
}
