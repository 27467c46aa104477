//go:build unix && slow

package tools

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

func TestWordsStayText(t *testing.T) {
	words := []string{"a b", "$(echo x)", "`echo x`", "it's", "’; echo x; ‘", "‚‛", "$HOME", "*", "~", "a;b", "a&b|c", "#", "@a", "-a.b", "a,b", "{a,b}", "0x10", `a\`, "é"}
	all := strings.Join(words, "\n")
	steps := []step{{args: append([]string{"printf", `%s\n`}, words...)}, {[]string{"TEXT=" + all}, []string{"printenv", "TEXT"}, t.TempDir()}}
	failing := append(singleStep("false"), singleStep("echo", "more")...)
	cache, _ := os.UserCacheDir()
	for shell, program := range map[Shell]string{Sh: "sh", PowerShell: filepath.Join(cache, "symkeep/powershell/bin/pwsh")} {
		t.Run(filepath.Base(program), func(t *testing.T) {
			if _, err := exec.LookPath(program); err != nil {
				t.Skip("scripts/need.sh wine installs PowerShell with micromamba")
			}
			cmd := exec.CommandContext(t.Context(), program, "-c", shell.line(steps)+"; "+shell.line(failing))
			cmd.Env = append(os.Environ(), "HOME="+t.TempDir(), "TERM=dumb", "POWERSHELL_TELEMETRY_OPTOUT=1", "POWERSHELL_UPDATECHECK=Off",
				"DOTNET_ROOT="+filepath.Join(cache, "symkeep/powershell/lib/dotnet"), "DOTNET_SYSTEM_GLOBALIZATION_INVARIANT=1")
			if got, _ := cmd.CombinedOutput(); string(got) != all+"\n"+all+"\n" {
				t.Errorf("%s\nprints %q, want the words twice", shell.line(steps), got)
			}
		})
	}
}
