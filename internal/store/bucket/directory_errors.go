package bucket

import (
	"fmt"
	"os"
	"runtime"
	"slices"
	"strings"

	"symkeep/internal/errmsg"
	"symkeep/internal/store/bucket/directory"
)

// ErrNoBackup is the kind of ErrRefused for a directory that contains no backup, such as an empty mount point.
var ErrNoBackup = errmsg.Errorf(ErrRefused, "the directory contains no backup")

// ErrFull is the kind of ErrRefused for a directory that has no room for an object.
var ErrFull = errmsg.Errorf(ErrRefused, "the directory is full")

// FullAdvice says how to make room in a backup directory.
const FullAdvice = "add disk space, or remove old builds with `symkeep package purge`"

// The directories that deploy/systemd/symkeep.service makes writable, and those that it hides.
var (
	writableInUnit = []string{"/mnt", "/srv", "/backup"}
	hiddenInUnit   = []string{"/home", "/root", "/run/user", "/tmp", "/var/tmp"}
)

// directoryFailure explains the fault of a response. A directory that isn't there never gives ErrMissing, because that would count as
// the loss of an object.
func directoryFailure(dir string, resp directory.Response) *failure {
	refused := func(text, advice string) *failure { return &failure{kind: ErrRefused, text: text, advice: advice} }
	isInaccessible := resp.Fault == directory.NoDirectory || resp.Fault == directory.Denied
	if isInaccessible && isBelow(dir, hiddenInUnit) && runsUnderSystemd() {
		return refused("systemd hides "+dir+" from the service", dropIn("ProtectHome=tmpfs", "BindPaths="+unitPath(dir)))
	}
	switch resp.Fault {
	case directory.Missing:
		return &failure{kind: ErrMissing, text: ErrMissing.Error()}
	case directory.NotAFile:
		return &failure{kind: ErrDamaged, text: resp.Detail}
	case directory.NoDirectory:
		return refused("the directory "+dir+" does not exist", "mount it, or create it for the user that runs the node")
	case directory.NotMounted:
		return refused("nothing is mounted at "+resp.Detail+", although /etc/fstab lists it", "mount it")
	case directory.NoBackup:
		return &failure{kind: ErrNoBackup, text: dir + " contains no backup", advice: "check that it is mounted"}
	case directory.ReadOnly:
		return refused(dir+" is read-only", readOnlyAdvice(dir))
	case directory.Denied:
		return refused("permission denied in "+dir, permissionAdvice(dir))
	case directory.Full:
		return &failure{kind: ErrFull, text: dir + " is full", advice: FullAdvice}
	}
	return &failure{kind: ErrUnavailable, text: dir + ": " + resp.Detail}
}

func readOnlyAdvice(dir string) string {
	const remount = "mount it read-write"
	switch {
	case runtime.GOOS != "linux":
		return remount
	case isBelow(dir, writableInUnit): // the unit skips those that don't exist when it starts
		return remount + ", or restart the service if you have created the directory since it started"
	}
	return remount + "; under systemd, which allows only " + strings.Join(writableInUnit, ", ") + ", " + dropIn("ReadWritePaths="+unitPath(dir))
}

func permissionAdvice(dir string) string {
	if runtime.GOOS == "windows" {
		return "give the service access with `icacls \"" + dir + "\" /grant \"NT SERVICE\\symkeep:(OI)(CI)M\"`; on a file server, give it to this computer's account"
	}
	return fmt.Sprintf("make user ID %d the owner of the directory and its backup, and run all nodes with that ID", os.Getuid())
}

// dropIn returns advice to add settings to the systemd unit. An alarm has only one line.
func dropIn(settings ...string) string {
	return "run `systemctl edit symkeep`, add the lines `[Service]` and `" + strings.Join(settings, "` and `") + "`, and restart the service"
}

// unitPath returns a path as a word of systemd.syntax(7). The minus sign lets the service start while the directory is missing.
func unitPath(dir string) string {
	word := "-" + strings.ReplaceAll(dir, "%", "%%")
	if strings.ContainsAny(word, ` "'\`) {
		return `"` + strings.NewReplacer(`\`, `\\`, `"`, `\"`).Replace(word) + `"`
	}
	return word
}

// runsUnderSystemd relies on a variable that systemd sets for units with StateDirectory. Others also reach interactive shells.
func runsUnderSystemd() bool { return os.Getenv("STATE_DIRECTORY") != "" }

func isBelow(dir string, parents []string) bool {
	return slices.ContainsFunc(parents, func(parent string) bool { return strings.HasPrefix(dir+"/", parent+"/") })
}
