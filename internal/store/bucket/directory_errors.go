package bucket

import (
	"fmt"
	"os"
	"runtime"
	"slices"
	"strings"

	"symkeep/internal/store/bucket/directory"
)

// ErrNoBackup is the kind of ErrRefused for a directory that contains no backup, such as an empty mount point.
var ErrNoBackup = fmt.Errorf("%w because it contains no backup", ErrRefused)

// ErrFull is the kind of ErrRefused for a directory that has no room for an object.
var ErrFull = fmt.Errorf("%w because it is full", ErrRefused)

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
	refused := func(format string, args ...any) *failure { return &failure{ErrRefused, fmt.Sprintf(format, args...)} }
	isInaccessible := resp.Fault == directory.NoDirectory || resp.Fault == directory.Denied
	if isInaccessible && isBelow(dir, hiddenInUnit) && runsUnderSystemd() {
		return refused("systemd hides %s from the service: %s", dir, dropIn("ProtectHome=tmpfs", "BindPaths="+unitPath(dir)))
	}
	switch resp.Fault {
	case directory.Missing:
		return &failure{ErrMissing, ErrMissing.Error()}
	case directory.NotAFile:
		return &failure{ErrDamaged, resp.Detail}
	case directory.NoDirectory:
		return refused("the directory %s does not exist: mount it, or create it for the user that runs the node", dir)
	case directory.NotMounted:
		return refused("nothing is mounted at %s, although /etc/fstab lists it: mount it", resp.Detail)
	case directory.NoBackup:
		return &failure{ErrNoBackup, fmt.Sprintf("%s contains no backup: check that it is mounted", dir)}
	case directory.ReadOnly:
		return refused("%s is read-only: %s", dir, readOnlyAdvice(dir))
	case directory.Denied:
		return refused("permission denied in %s: %s", dir, permissionAdvice(dir))
	case directory.Full:
		return &failure{ErrFull, dir + " is full: " + FullAdvice}
	}
	return &failure{ErrUnavailable, dir + ": " + resp.Detail}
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
