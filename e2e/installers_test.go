//go:build slow

package e2e

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"symkeep/internal/testenv/tooltest"
)

// TestInstallers checks a release against installers and images from the real tools.
func TestInstallers(t *testing.T) {
	t.Parallel()
	for _, tool := range strings.Fields("gcc clang-19 lld-link-19 7z wixl msiinfo msibuild mksquashfs makensis mke2fs cpio genisoimage") {
		tooltest.Need(t, tool)
	}
	dir := t.TempDir()
	script, _ := filepath.Abs("testdata/installers.sh")
	if r := command(t, "sh", "-c", `cd "$0" && sh "$1" "$2"`, dir, script, needNPM(t, ".bin/asar")); r.code != 0 {
		t.Fatalf("installers.sh = exit %d\n%s", r.code, r.stderr)
	}
	server := newCluster(t, 1, nil).nodes[0].url()
	expect := func(t *testing.T, code int, line string, texts ...string) {
		t.Helper()
		r := symkeep(t, strings.Fields(strings.ReplaceAll(line, "@", dir)+" --server "+server)...)
		for _, text := range texts {
			if r.code != code || !strings.Contains(strings.Join(strings.Fields(r.stdout+r.stderr), " "), text) {
				t.Errorf("%s = exit %d, want %d and %q\n%s%s", line, r.code, code, text, r.stdout, r.stderr)
			}
		}
	}
	const check = "release check shop 1.0 "
	expect(t, 0, "push --product shop --version 1.0 @/pushed/shop.7z", "in 3 files")
	for _, name := range strings.Fields("shop.msi shop.7z app.asar split.asar shop.snap shop.AppImage nested.tgz external external/shop.msi external.tar") {
		expect(t, 0, check+"@/pushed/"+name, "shipped binar")
		expect(t, 3, check+"--json @/other/"+name, `"other-build"`)
	}
	for _, name := range []string{"closed", "closed.tar"} {
		expect(t, 3, check+"@/pushed/linux @/"+name, "symkeep cannot open it, because it is an NSIS installer", "a script with an embedded archive", "an ext4 image",
			"a cpio archive", "an ISO image", "a self-extracting archive", "the file is truncated", "is encrypted", "split.asar.unpacked, which is missing",
			"the one it was built from")
	}
	for _, name := range []string{"msi", "msi.tar"} {
		expect(t, 3, check+"@/pushed/linux @/"+name, "wrapper.msi", "readme.msi", "wrapper around another installer", "mixed.msi/Binary.Setup",
			`its external cabinet "a.cab" was not found`)
	}
	expect(t, 3, check+"@/truncated", "shop.msi A shipped file could not be checked", "1 gap")
	expect(t, 0, check+"@/pushed/external/A.CAB @/pushed/external/shop.msi", "1 shipped binary")
	expect(t, 0, check+"@/pushed", "is complete")
	expect(t, 0, check+"--exclude *.unpacked @/pushed", "is complete")
	// A push ignores installers, or takes them for programs.
	expect(t, 0, "push --product tools --version 1 --exclude *.7z --allow GEN-NOLINES @/closed", "in 2 files")

	t.Run("dotnet", func(t *testing.T) {
		dotnet, project := needDotnet(t), t.TempDir()
		os.WriteFile(project+"/App.cs", []byte(`System.Console.WriteLine("shop");`), 0o644)
		os.WriteFile(project+"/nuget.config", []byte(`<configuration><packageSources><clear/></packageSources></configuration>`), 0o644)
		// The restore would download analyzers and runtimes if it saw PublishSingleFile.
		os.WriteFile(project+"/App.csproj", []byte(`<Project Sdk="Microsoft.NET.Sdk"><PropertyGroup><OutputType>Exe</OutputType>
<TargetFramework>net$(BundledNETCoreAppTargetFrameworkVersion)</TargetFramework>
<SelfContained>false</SelfContained><EnableSingleFileAnalyzer>false</EnableSingleFileAnalyzer></PropertyGroup></Project>`), 0o644)
		cmd := exec.Command("sh", "-c", `"$0" restore --ucr --disable-build-servers &&
"$0" publish --ucr --no-restore --disable-build-servers -p:PublishSingleFile=true -o out`, dotnet)
		cmd.Dir, cmd.Env = project, append(os.Environ(), dotnetEnv(t)...)
		if out, err := cmd.CombinedOutput(); err != nil {
			t.Fatalf("dotnet: %v\n%s", err, out)
		}
		expect(t, 3, check+project+"/out/App", "App/App.dll")
		expect(t, 0, "push --product single --version 1 "+project+"/out", "0 warnings")
		expect(t, 0, "release check single 1 "+project+"/out/App")
		if r := symkeep(t, strings.Fields(check+project+"/bin --json --server "+server)...); !strings.Contains(r.stdout, "App.dll") || strings.Contains(r.stdout, "single-file") {
			t.Errorf("the check of the plain launcher and its assembly prints %s%s", r.stdout, r.stderr)
		}
	})
}
