package main

import (
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
)

// arguments returns the arguments for the root command. The first of argv is the name of the program. Under the name
// symstore the program is that command, because many tools have a setting for the path of symstore.exe only.
func arguments(argv []string) []string {
	args := []string{} // cobra replaces nil with os.Args
	for i, arg := range argv {
		switch {
		case i > 0 && arg == "/?" && !slices.Contains(args, "--"):
			args = append(args, "--help")
		case i > 0:
			args = append(args, arg)
		case strings.TrimSuffix(strings.ToLower(filepath.Base(arg)), ".exe") == "symstore":
			args = append(args, "symstore")
		}
	}
	return args
}

// lookupEnv is os.LookupEnv. On Windows it removes the quotes that `set SYMKEEP_CA="C:\my ca.crt"` leaves in a value.
func lookupEnv(name string) (string, bool) {
	value, ok := os.LookupEnv(name)
	if runtime.GOOS == "windows" && strings.HasPrefix(name, "SYMKEEP_") {
		if s := strings.TrimSpace(value); strings.Count(s, `"`) == 2 && s[0] == '"' && s[len(s)-1] == '"' {
			value = s[1 : len(s)-1]
		}
	}
	return value, ok
}
