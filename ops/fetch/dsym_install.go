package fetch

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"github.com/spf13/pflag"

	"symkeep/internal/render"
	"symkeep/internal/render/tools"
	"symkeep/internal/sys/durable"
	"symkeep/ops"
)

const (
	scriptName = "dsymForUUID" // the name that Apple's tools use for such a program
	scriptHead = "#!/bin/sh\n# Written by `symkeep dsym-for-uuid --install`.\n"
)

// installScript writes a script that runs this command with the current settings, and prints its path.
func (o *dsymOptions) installScript(flags *pflag.FlagSet, args []string) error {
	dir, err := scriptDirOf(args)
	if err != nil {
		return err
	}
	path := filepath.Join(dir, scriptName)
	if tools.Sh.Word(path) != path {
		return ops.Usage("lldb cannot run %q, because it doesn't quote spaces or special characters: pass another directory, such as /Users/Shared", path)
	}
	clients, err := o.servers.Clients() // rejects a missing server or an unreadable token now, rather than in Xcode
	if err != nil {
		return err
	}
	for _, c := range clients {
		c.Close()
	}
	script, err := o.script(flags)
	if err != nil {
		return err
	}
	if err := writeScript(path, script); err != nil {
		return err
	}
	if flags.Changed("server") {
		render.Wrap(o.env.Stderr, "note: ", "the script uses "+clients[0].Base()+", even if you log in to another server later")
	}
	_, err = fmt.Fprintln(o.env.Stdout, path)
	return err
}

func scriptDirOf(args []string) (string, error) {
	switch len(args) {
	case 0:
		home, err := os.UserHomeDir()
		if err != nil {
			return "", ops.Usage("%v: pass a directory for the script", err)
		}
		return filepath.Join(home, ".local", "bin"), nil
	case 1:
		return filepath.Abs(args[0])
	}
	return "", ops.Usage("got %s, but --install takes at most one directory", render.Count(len(args), "argument"))
}

// script returns the text of the script. It stores the settings as defaults for their variables, so that flags and variables still
// override them.
func (o *dsymOptions) script(flags *pflag.FlagSet) (string, error) {
	program, err := os.Executable()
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
	setPath("SYMKEEP_TOKEN_FILE", flags.Lookup("token-file").Value.String())
	setPath("SYMKEEP_CA", flags.Lookup("ca").Value.String())
	setPath("SYMKEEP_DSYM_CACHE", o.cacheDir)
	if o.cacheBytes.Bytes != nil {
		setDefault("SYMKEEP_DSYM_CACHE_BYTES", fmt.Sprint(*o.cacheBytes.Bytes))
	}
	return scriptHead + text.String() + "exec " + tools.Sh.Word(program) + " dsym-for-uuid \"$@\"\n", pathErr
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
		return fmt.Errorf("%s already exists and was not written by symkeep: remove it, or pass another directory", path)
	}
	if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
		return err
	}
	if err := durable.WriteFile(filepath.Dir(path), scriptName, []byte(script)); err != nil {
		return err
	}
	return os.Chmod(path, 0o700)
}
