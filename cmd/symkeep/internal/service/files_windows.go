package service

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"golang.org/x/sys/windows"

	"symkeep/internal/errmsg"
	"symkeep/internal/render/remedy"
	"symkeep/internal/sys/acl"
	"symkeep/internal/sys/durable"
)

const (
	name       = "symkeep" // acl.ServiceSID depends on it
	account    = `NT SERVICE\` + name
	configFile = "symkeep.yaml"
	logFile    = `logs\symkeep.log`
)

const firstConfig = `# Flags for "symkeep node". Paths are relative to this directory. Restart the service after a change.
data-dir: data
new-cluster: true
secure: true
http-addr: ":8480"
advertise: %q
# backup-dir: D:\symkeep-backup
# share-dir: share
# tls-cert: cert.pfx
# tls-password-file: cert.password
`

// folder returns the folder of symkeep in a folder of Windows.
func folder(id *windows.KNOWNFOLDERID) (string, error) {
	dir, err := windows.KnownFolderPath(id, 0)
	return filepath.Join(dir, name), err
}

// prepareHome creates the folders and the configuration of the service.
func prepareHome(home string) error {
	if err := acl.ServiceReads.Mkdir(home); err != nil {
		return err
	}
	if err := checkOwner(home, 0); err != nil {
		return err
	}
	if err := acl.ServiceReads.Protect(home); err != nil {
		return err
	}
	if err := checkOwner(home, 3); err != nil { // down to the cluster key, now that users can add nothing
		return err
	}
	for _, dir := range []string{"data", "logs", "share"} {
		if err := acl.ServiceWrites.Protect(filepath.Join(home, dir)); err != nil {
			return err
		}
	}
	if _, err := os.Stat(filepath.Join(home, configFile)); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	host, err := os.Hostname()
	if err != nil {
		return err
	}
	return durable.WriteFile(home, configFile, fmt.Appendf(nil, strings.ReplaceAll(firstConfig, "\n", "\r\n"), strings.ToLower(host)))
}

// checkOwner refuses links and files of other users, down to a depth. Every user can create files below ProgramData, and an
// owner can always regain access.
func checkOwner(path string, depth int) error {
	fi, err := os.Lstat(path)
	if err != nil {
		return err
	}
	if fi.Mode()&(fs.ModeSymlink|fs.ModeIrregular) != 0 {
		return errmsg.New(nil, remedy.Say("remove it, and configure other locations in %s instead", configFile), "%s is a link, which is not allowed here", path)
	}
	sd, err := windows.GetNamedSecurityInfo(path, windows.SE_FILE_OBJECT, windows.OWNER_SECURITY_INFORMATION)
	if err != nil {
		return fmt.Errorf("owner of %s: %w", path, err)
	}
	owner, _, err := sd.Owner()
	if err != nil {
		return err
	}
	self, err := windows.GetCurrentProcessToken().GetTokenUser()
	if err != nil {
		return err
	}
	const system, administrators = "S-1-5-18", "S-1-5-32-544"
	if !slices.Contains([]string{system, administrators, acl.ServiceSID, self.User.Sid.String()}, owner.String()) {
		return errmsg.New(nil, remedy.Say("move it elsewhere"),
			"%s is owned by %s instead of the Administrators group, so that user could take control of the service", path, owner)
	}
	if depth == 0 || !fi.IsDir() {
		return nil
	}
	entries, err := os.ReadDir(path)
	for i := 0; err == nil && i < len(entries); i++ {
		err = checkOwner(filepath.Join(path, entries[i].Name()), depth-1)
	}
	return err
}

// copyProgram copies this program to Program Files, where the service can read it and users cannot replace it.
func copyProgram() (string, error) {
	dir, err := folder(windows.FOLDERID_ProgramFiles)
	if err != nil {
		return "", err
	}
	target := filepath.Join(dir, "symkeep.exe")
	self, err := os.Executable()
	if err != nil || strings.EqualFold(self, target) {
		return target, err
	}
	program, err := os.ReadFile(self)
	if err := errors.Join(err, os.MkdirAll(dir, 0o755)); err != nil {
		return "", err
	}
	return target, durable.WriteFile(dir, filepath.Base(target), program)
}
