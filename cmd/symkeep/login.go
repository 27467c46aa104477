package main

import (
	"path/filepath"
	"runtime"

	"github.com/spf13/cobra"

	"symkeep/internal/auth/oidc"
	"symkeep/ops"
)

// loginFile returns the path at which `symkeep login` stores the login, or "" if the user has no configuration folder. It
// follows os.UserConfigDir, but reads the environment through lookup, so that tests cannot reach the real folder.
func loginFile(lookup func(string) (string, bool)) string {
	below := [][2]string{{"XDG_CONFIG_HOME", "symkeep"}, {"HOME", ".config/symkeep"}}
	switch runtime.GOOS {
	case "windows":
		below = [][2]string{{"AppData", "symkeep"}}
	case "darwin":
		below = [][2]string{{"HOME", "Library/Application Support/symkeep"}}
	}
	if dir, _ := lookup("SYMKEEP_CONFIG_DIR"); dir != "" {
		return filepath.Join(dir, "login.json")
	}
	for _, b := range below {
		if dir, _ := lookup(b[0]); filepath.IsAbs(dir) { // a relative folder could belong to a foreign checkout
			return filepath.Join(dir, b[1], "login.json")
		}
	}
	return ""
}

// applyLogin lets a command use the stored login for the settings that applySettings has not set.
func applyLogin(cmd *cobra.Command, lookup func(string) (string, bool)) {
	ops.UseLogin(cmd.Flags(), func() (ops.Login, error) {
		l, err := ops.ReadLogin(loginFile(lookup))
		if job, _ := lookup(oidc.VarToken); job != "" {
			l.Token = ""
		}
		return l, err
	})
	if dataDir, _ := lookup(ops.EnvName("data-dir")); isAdminCommand(cmd) {
		ops.ServersOf(cmd.Flags()).FallBackToNode(dataDir)
	}
}

// addDataDirFlags lets every admin command use the socket in a data directory. The help describes the flag once, for the root command.
// Only the command line sets it, because the variable must not replace a login or a token: see applyLogin.
func addDataDirFlags(cmd *cobra.Command) {
	for _, sub := range cmd.Commands() {
		addDataDirFlags(sub)
	}
	f := cmd.Flags()
	if isAdminCommand(cmd) && f.Lookup("server") != nil && f.Lookup("data-dir") == nil {
		ops.ServersOf(f).AddDataDir(f)
		f.SetAnnotation("data-dir", ops.OnlyTyped, nil)
		f.Lookup("data-dir").Hidden = true
	}
}

// isAdminCommand reports whether a command can work through the socket in a data directory. The others need the routes for debuggers, or
// a URL that other machines can use.
func isAdminCommand(cmd *cobra.Command) bool {
	for cmd.HasParent() && cmd.Parent().HasParent() {
		cmd = cmd.Parent()
	}
	switch cmd.Name() {
	case "backup", "bucket", "cluster", "find", "missing", "notify", "package", "retention", "status", "token", "upstream", "usage", "whoami":
		return true
	}
	return false
}
