//go:build linux && slow

package e2e

import (
	"errors"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// guide runs the commands of docs/windows.md in PowerShell for Linux. symkeep runs under Wine, and the programs of Windows print
// their arguments. msbuild also pushes, with the variables that it gets.
func (s *wineService) guide(t *testing.T) {
	cache, _ := os.UserCacheDir()
	pwsh := filepath.Join(cache, "symkeep/powershell/bin/pwsh")
	if _, err := os.Stat(pwsh); err != nil {
		t.Skip("PowerShell is not installed: run scripts/need.sh wine")
	}
	bin := t.TempDir()
	w := wine{dir: filepath.Join(s.dir, "../ci"), env: slices.DeleteFunc(slices.Clone(s.env), func(v string) bool { return strings.HasPrefix(v, "SYMKEEP_") })}
	w.env = append(w.env, "PATH="+bin+":"+os.Getenv("PATH"), `SYMKEEP_CONFIG_DIR=C:\ci`, "POWERSHELL_TELEMETRY_OPTOUT=1", "POWERSHELL_UPDATECHECK=Off")
	page, err := os.ReadFile("../docs/windows.md")
	if err := errors.Join(err, os.Mkdir(w.dir, 0o755)); err != nil {
		t.Fatal(err)
	}
	const echo = `printf '[%s]' "$@"; echo`
	for name, body := range map[string]string{
		"netsh": echo, "icacls": echo, "net": echo, "sc.exe": echo, "symkeep": `exec wine symkeep "$@"`,
		"msbuild": echo + `; rm login.json && symkeep push --product app --version 1.0 ../work/crash.exe ../work/crash.pdb`,
	} {
		writeProgram(t, filepath.Join(bin, name), []byte("#!/bin/sh\n"+body+"\n"))
	}
	script := `$ErrorActionPreference = 'Stop'; $PSNativeCommandUseErrorActionPreference = $true
		'C', 'D' | ForEach-Object { New-PSDrive $_ FileSystem (Resolve-Path ..) } >$null
	`
	for _, m := range regexp.MustCompile("(?s)```powershell\n(.*?)```|`(sc\\b.*?)`").FindAllStringSubmatch(string(page), -1) {
		script += strings.ReplaceAll(m[1]+m[2], "symbols:8480", s.n.http) + "\n"
	}
	w.write(t, "guide.ps1", []byte(script))
	code, out := w.exec(t, pwsh, "-NoProfile", "-NonInteractive", "-File", "guide.ps1")
	for _, want := range []string{
		"[profile=domain,private]", "[-p:SymkeepPush=true][-p:SymkeepVersion=1.0]", "good", `[NT SERVICE\symkeep:(OI)(CI)F][*S-1-5-32-544:(OI)(CI)F]`,
		`[/grant:CORP\Developers,READ]`, "[start=][delayed-auto]",
	} {
		if code != 0 || !strings.Contains(out, want) {
			t.Fatalf("PowerShell = exit %d, want 0 and %q in:\n%s", code, want, out)
		}
	}
}
