package fetch

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/spf13/pflag"

	"symkeep/internal/api"
	"symkeep/internal/errmsg"
	"symkeep/internal/render"
	"symkeep/internal/render/remedy"
	"symkeep/internal/render/tools"
	"symkeep/internal/sys/durable"
	"symkeep/ops"
)

const (
	scriptName = "dsymForUUID" // the name that Apple's tools use for such a program
	scriptHead = "#!/bin/sh\n# Written by `symkeep dsym-for-uuid --install`.\n"
	// scriptTail ends the list of programPaths.
	scriptTail = ` \
	"$HOME/.local/bin/symkeep"
do
	[ -f "$program" ] && [ -x "$program" ] && exec "$program" dsym-for-uuid "$@"
done
command -v symkeep >/dev/null && exec symkeep dsym-for-uuid "$@"
echo "symkeep was not found: install it, and run 'symkeep dsym-for-uuid --install' again" >&2
exit 127
`
)

// installScript writes a script that runs this command with the current settings, and prints its path.
func (o *dsymOptions) installScript(ctx context.Context, flags *pflag.FlagSet, args []string) error {
	dir, err := scriptDirOf(args)
	if err != nil {
		return err
	}
	path := filepath.Join(dir, scriptName)
	if tools.Sh.Word(path) != path {
		return errmsg.New(ops.ErrUsage, remedy.Say("pass another directory, such as /Users/Shared"),
			"lldb cannot run %q, because it doesn't quote spaces or special characters", path)
	}
	tokenFile := flags.Lookup("token-file").Value.String() // first, because reading the token clears it
	clients, err := o.servers.Clients()                    // rejects a missing server or an unreadable token now, rather than in Xcode
	if err != nil {
		return err
	}
	for _, c := range clients {
		c.Close()
	}
	if info, err := os.Stat(tokenFile); err != nil || !info.Mode().IsRegular() { // a pipe can be read only once
		tokenFile = ""
	}
	script, err := o.script(flags, tokenFile)
	if err != nil {
		return err
	}
	if err := writeScript(path, script); err != nil {
		return err
	}
	if flags.Changed("server") {
		render.Wrap(o.env.Stderr, "note: ", "the script uses "+clients[0].Base()+", even if you log in to another server later")
	}
	if err := flags.Lookup("token-file").Value.Set(tokenFile); err != nil { // from here on, the credentials are those of the script
		return err
	}
	if reason := o.whyNoToken(ctx, clients[0]); reason != "" {
		render.Wrap(o.env.Stderr, "warning: ", "the script has no token, "+reason+": run `symkeep login`, or install it again with --token-file")
	}
	_, err = fmt.Fprintln(o.env.Stdout, path)
	return err
}

// whyNoToken explains why the script probably needs a token that it will not have. It returns "" if all is well.
func (o *dsymOptions) whyNoToken(ctx context.Context, inShell *api.Client) string {
	const patience = 2 * time.Second
	clients, err := o.servers.Clients()
	if err != nil {
		return ""
	}
	for _, c := range clients {
		defer c.Close()
	}
	if clients[0].HasToken() {
		return ""
	}
	if inShell.HasToken() {
		return "because Xcode cannot read one from SYMKEEP_TOKEN or a pipe"
	}
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	if errors.Is(clients[0].Ping(ctx), api.ErrRefused) {
		return "but the server requires one"
	}
	return ""
}

func scriptDirOf(args []string) (string, error) {
	switch len(args) {
	case 0:
		home, err := os.UserHomeDir()
		if err != nil {
			return "", errmsg.New(ops.ErrUsage, remedy.Say("pass a directory for the script"), "%v", err)
		}
		return filepath.Join(home, ".local", "bin"), nil
	case 1:
		return filepath.Abs(args[0])
	}
	return "", ops.Usage("got %s, but --install takes at most one directory", render.Count(len(args), "argument"))
}

// script returns the text of the script. It stores the settings as defaults for their variables, so that flags and variables still
// override them.
func (o *dsymOptions) script(flags *pflag.FlagSet, tokenFile string) (string, error) {
	programs, err := programPaths()
	if err != nil {
		return "", err
	}
	var text strings.Builder
	var pathErr error
	setDefault := func(variable, value string) {
		if value != "" {
			fmt.Fprintf(&text, "[ -n \"$%[1]s\" ] || export %[1]s=%s\n", variable, tools.Sh.Word(value))
		}
	}
	setPath := func(variable, path string) {
		if path != "" {
			absolute, err := filepath.Abs(path)
			pathErr = cmp.Or(pathErr, err)
			setDefault(variable, absolute)
		}
	}
	if flags.Changed("server") {
		setDefault("SYMKEEP_SERVER", strings.Join(flags.Lookup("server").Value.(pflag.SliceValue).GetSlice(), ","))
	}
	if o.env.LoginFile != "" {
		setPath("SYMKEEP_CONFIG_DIR", filepath.Dir(o.env.LoginFile))
	}
	setPath("SYMKEEP_TOKEN_FILE", tokenFile)
	setPath("SYMKEEP_CA", flags.Lookup("ca").Value.String())
	setPath("SYMKEEP_DSYM_CACHE", o.cacheDir)
	if o.cacheBytes.Bytes != nil {
		setDefault("SYMKEEP_DSYM_CACHE_BYTES", fmt.Sprint(*o.cacheBytes.Bytes))
	}
	text.WriteString("for program in")
	for _, program := range programs {
		text.WriteString(" \\\n\t" + tools.Sh.Word(program))
	}
	return scriptHead + text.String() + scriptTail, pathErr
}

// programPaths returns where the script looks for the CLI. An upgrade may move it, and Xcode doesn't have the shell's PATH.
func programPaths() (paths []string, _ error) {
	program, err := os.Executable()
	if err != nil {
		return nil, err
	}
	// A package manager's link survives an upgrade, unlike the versioned directory that it points to.
	if typed, err := exec.LookPath(os.Args[0]); err == nil {
		if typed, err = filepath.Abs(typed); err == nil && isSameFile(typed, program) {
			paths = append(paths, typed)
		}
	}
	paths = append(paths, program)
	for _, dir := range append(filepath.SplitList(os.Getenv("PATH")), "/opt/homebrew/bin", "/usr/local/bin") {
		if path := filepath.Join(dir, "symkeep"); filepath.IsAbs(dir) && !slices.Contains(paths, path) {
			paths = append(paths, path)
		}
	}
	return slices.Compact(paths), nil
}

func isSameFile(a, b string) bool {
	x, errA := os.Stat(a)
	y, errB := os.Stat(b)
	return errA == nil && errB == nil && os.SameFile(x, y)
}

// writeScript creates or replaces the script, but never replaces another program. Only its owner can read it, because a URL may
// contain a token.
func writeScript(path, script string) error {
	old, err := os.ReadFile(path)
	switch {
	case errors.Is(err, os.ErrNotExist):
	case err != nil:
		return err
	case !bytes.HasPrefix(old, []byte(scriptHead)):
		return errmsg.New(nil, remedy.Say("remove it, or pass another directory"), "%s already exists and was not written by symkeep", path)
	}
	if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
		return err
	}
	if err := durable.WriteFile(filepath.Dir(path), scriptName, []byte(script)); err != nil {
		return err
	}
	return os.Chmod(path, 0o700)
}
