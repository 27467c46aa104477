package debugenv

import (
	"errors"
	"io/fs"
	"path/filepath"
	"slices"
	"strings"

	"symkeep/internal/sys/textfile"
)

// SourceSettings returns a copy of the user's srcsrv.ini in which our source indexes lead to the relay. Unless the environment names
// the file, it is next to the debugger, whose path may be empty. After an error, the copy has only our address.
func (e Environment) SourceSettings(debugger, relayURL string) (string, error) {
	path := e.Value(SourceSettingsVariable)
	if path == "" && debugger != "" {
		path = filepath.Join(filepath.Dir(debugger), "srcsrv.ini")
	}
	text, err := textfile.ReadSmall(path)
	if errors.Is(err, fs.ErrNotExist) {
		err = nil
	}
	return withSourceServer(string(text), relayURL), err
}

// curlWorkaround lists the variables of the manual's workaround for the WinDbg app. Its command applies only to PDBs that define our
// variable. With that variable in the file, it would run for every PDB.
var curlWorkaround = []string{"SYMKEEP_COMMAND", "SYMKEEP_FOREIGN", "SYMKEEP_SUFFIX", "SRCSRVCMD", "SRCSRVTRG"}

func withSourceServer(ini, relayURL string) string {
	var lines []string
	for line := range strings.Lines(ini) {
		lines = append(lines, strings.TrimRight(line, "\r\n"))
	}
	dropped := []string{sourceServer}
	if slices.ContainsFunc(lines, func(line string) bool { return variableOf(line) == curlWorkaround[0] }) {
		dropped = append(dropped, curlWorkaround...)
	}
	lines = slices.DeleteFunc(lines, func(line string) bool { return slices.Contains(dropped, variableOf(line)) })
	const section = "[variables]"
	at := slices.IndexFunc(lines, func(line string) bool { return strings.EqualFold(strings.TrimSpace(line), section) })
	if at < 0 {
		at = len(lines)
		lines = append(lines, section)
	}
	lines = slices.Insert(lines, at+1, sourceServer+"="+relayURL)
	return strings.Join(lines, "\r\n") + "\r\n"
}

// variableOf returns the name that a line defines, in upper case.
func variableOf(line string) string {
	name, _, _ := strings.Cut(line, "=")
	return strings.ToUpper(strings.TrimSpace(name))
}
