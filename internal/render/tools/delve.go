package tools

import (
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
)

// delve is not in the table, because it has no guide: it finds a server through the same variable as gdb.
var delve = tool{reads: DWARF, opens: Core, command: delveCommand, otherFiles: delveFiles}

const (
	delveScript    = ".dlv"
	delveConfigDir = ".config"
)

func delveCommand(in Input) []step {
	if in.Go.Path == "" {
		return nil
	}
	s := step{args: []string{"dlv", "core", in.Go.Path, in.Path, "--init", in.Stem + delveScript}}
	if in.needsDelveConfig() {
		s.env = []string{"XDG_CONFIG_HOME=" + in.Stem + delveConfigDir}
	}
	return []step{s}
}

// needsDelveConfig reports whether Delve gets a configuration file instead of the user's, which is the only way to tell it where a
// separate debug file is. Delve would move ~/.dlv there, which it uses on other systems than Linux. It then has to rely on debuginfod.
func (in Input) needsDelveConfig() bool {
	home, _ := os.UserHomeDir()
	_, noOldConfig := os.Stat(filepath.Join(home, ".dlv"))
	return in.Go.IsStripped && runtime.GOOS == "linux" && noOldConfig != nil
}

func delveFiles(in Input) map[string]string {
	var script strings.Builder
	if in.Sources != "" { // for absolute paths, and for the relative ones of -trimpath
		fmt.Fprintf(&script, "config substitute-path / %s\n", quotedPath(in.Sources))
		fmt.Fprintf(&script, "config substitute-path \"\" %s\n", quotedPath(in.Sources))
	}
	if in.delveInit != "" {
		fmt.Fprintf(&script, "source %s\n", in.delveInit)
	}
	files := map[string]string{delveScript: script.String()}
	if in.needsDelveConfig() {
		files[delveConfigDir+"/dlv/config.yml"] = fmt.Sprintf("debug-info-directories: [%q]\n", in.Root)
	}
	return files
}

// cutDelveInit removes the flag --init from the user's arguments, and returns its value. It would replace our script.
func cutDelveInit(args []string) (file string, rest []string) {
	for i, arg := range args {
		if file, ok := strings.CutPrefix(arg, "--init="); ok {
			return file, slices.Concat(args[:i], args[i+1:])
		}
		if arg == "--init" && i+1 < len(args) {
			return args[i+1], slices.Concat(args[:i], args[i+2:])
		}
	}
	return "", args
}
