package datadir

import (
	"errors"
	"os"
	"os/exec"
	"os/user"
	"path/filepath"
	"regexp"
	"runtime"
	"strconv"
	"strings"

	"symkeep/internal/errmsg"
	"symkeep/raftfsm"
)

// Command returns the command line that runs a subcommand such as "fsck --repair" on a data directory, as its owner.
func Command(dataDir, subcommand string) string {
	if absolute, err := filepath.Abs(dataDir); err == nil {
		dataDir = absolute
	}
	return switchUser(dataDir) + "symkeep " + subcommand + " --data-dir " + Quote(dataDir)
}

// switchUser returns the prefix that runs a command as the owner. Containers have no sudo, but their commands already run as the owner.
func switchUser(dataDir string) string {
	o, known := nodeOwner(dataDir)
	if !known {
		return ""
	}
	name := "#" + strconv.Itoa(o.uid)
	account, lookupErr := user.LookupId(strconv.Itoa(o.uid))
	if lookupErr == nil {
		name = account.Username
	}
	switch {
	case isInstalled("sudo"):
		return "sudo -u " + Quote(name) + " "
	case os.Geteuid() == 0 && lookupErr == nil && isInstalled("runuser"):
		return "runuser -u " + Quote(name) + " -- "
	}
	return ""
}

func isInstalled(program string) bool {
	_, err := exec.LookPath(program)
	return err == nil
}

var plainWord = regexp.MustCompile(`^[\w./:-]+$`)

// Quote makes text one word for the shell.
func Quote(text string) string {
	switch {
	case runtime.GOOS == "windows": // a path cannot contain a quotation mark
		return `"` + text + `"`
	case plainWord.MatchString(text):
		return text
	}
	return "'" + strings.ReplaceAll(text, "'", `'\''`) + "'"
}

// CorruptionAlarm returns the text of the alarm for a catalog that has failed a check with err.
func CorruptionAlarm(dataDir string, err error) string {
	repair := "stop the node and run `" + Command(dataDir, "fsck --repair") + "`"
	if errors.Is(err, raftfsm.ErrMiscounted) {
		return errmsg.Line(err) + "; no package is lost, but backups may fail: " + repair +
			"; in a cluster, do that on all members at once if all report this, and otherwise replace this node"
	}
	return errmsg.Line(err) + "; this node cannot save backups: " + repair + ", which repairs a single server or says what to do"
}
