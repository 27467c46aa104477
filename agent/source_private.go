package agent

import (
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"runtime"
	"slices"
	"strings"

	"symkeep/internal/sys/localpath"
)

// Debug info is data from others: a #line directive in a dependency can name any file on this machine. This file decides which files are
// never uploaded as sources, because they may contain credentials.

var (
	// foreignRoots are top-level directories without source code.
	foreignRoots = []string{"dev", "etc", "proc", "run", "sys"}
	// sharedDirs are the patterns of those directories in foreignRoots in which people build, among the files of other programs.
	sharedDirs = []string{"/dev/shm", "/run", "/run/shm", "/run/user", "/run/user/*", "/run/media", "/run/media/*"}
	// secretDirs never belong to a build.
	secretDirs = []string{"/run/secrets", "/run/credentials"}
	// privateNames are directories in which programs store credentials.
	privateNames = []string{
		".aws", ".azure", ".config", ".docker", ".git", ".gnupg", ".kube", ".password-store", ".pki", ".ssh", ".terraform.d",
	}
	// privateFiles are the usual names of credential files without an extension.
	privateFiles = []string{"_netrc", "credentials", "id_dsa", "id_ecdsa", "id_ed25519", "id_rsa", "kubeconfig", "password", "secret", "secrets", "token"}
	// settingsExtensions are those of settings and keys. No compiler reads such a file.
	settingsExtensions = []string{
		".asc", ".cfg", ".cnf", ".conf", ".config", ".env", ".ini", ".json", ".key", ".pem", ".ppk", ".properties", ".tfstate", ".tfvars",
		".token", ".toml", ".xml", ".yaml", ".yml",
	}
	// hiddenCodeExtensions are those of the hidden files that the .NET SDK and the Linux kernel generate.
	hiddenCodeExtensions = []string{".c", ".cs", ".fs", ".s", ".vb"}
)

// private reports whether the real path of a file is a place for credentials.
func private(local string) bool {
	local = filepath.ToSlash(local)
	names := strings.Split(strings.ToLower(local), "/") // some disks ignore case
	if slices.ContainsFunc(names, func(n string) bool { return slices.Contains(privateNames, n) }) {
		return true
	}
	name := names[len(names)-1]
	isHidden := strings.HasPrefix(name, ".") && !slices.Contains(hiddenCodeExtensions, path.Ext(name))
	return isHidden || slices.Contains(privateFiles, name) || slices.Contains(settingsExtensions, path.Ext(name))
}

// isForeign reports whether the real path of a file is in one of foreignRoots.
func isForeign(local string) bool {
	local = filepath.ToSlash(local)
	if runtime.GOOS == "darwin" {
		local = strings.TrimPrefix(strings.ToLower(local), "/private") // where it has /etc
	}
	root, ok := strings.CutPrefix(local, "/")
	root, _, _ = strings.Cut(root, "/")
	return ok && slices.Contains(foreignRoots, root)
}

// isInBuildDirectory reports whether the real path of a source file is below the build's own directory. That is a directory that the user
// has chosen: the target of a root, the working directory, or the directory of the binary. For a build outside its source tree, the last
// two extend to the parent that they share with the unit, which is the file that the compiler was given.
func (c *collector) isInBuildDirectory(local, unit string, binary *File) bool {
	var dirs []string
	for _, r := range c.roots {
		dirs = append(dirs, realPath(r.To))
	}
	unit, _, _ = strings.Cut(unit, "/@/") // as in compiledHere
	localUnit, hasUnit := c.local(unit)
	for _, dir := range []string{realPath("."), filepath.Dir(realPath(binary.onDisk().Local))} {
		dirs = append(dirs, dir)
		if hasUnit {
			dirs = append(dirs, commonParent(dir, localUnit))
		}
	}
	return slices.ContainsFunc(dirs, func(dir string) bool { return mayBeBuildDirectory(dir) && isWithin(local, dir) })
}

// mayBeBuildDirectory reports whether a real path is below one of sharedDirs, and not one of them itself.
func mayBeBuildDirectory(dir string) bool {
	isShared := slices.ContainsFunc(sharedDirs, func(pattern string) bool {
		matches, _ := path.Match(pattern, dir) // the patterns are valid
		return matches
	})
	isSecret := slices.ContainsFunc(secretDirs, func(secrets string) bool { return isWithin(dir, secrets) })
	return !isShared && !isSecret && (isWithin(dir, "/dev/shm") || isWithin(dir, "/run"))
}

// realPath returns the absolute path without symbolic links, or "" if there is no such file.
func realPath(name string) string {
	name, err := filepath.Abs(name)
	if err == nil {
		name, err = localpath.Real(name)
	}
	if err != nil {
		return ""
	}
	return name
}

func isWithin(name, dir string) bool { return name == dir || strings.HasPrefix(name, dir+"/") }

// commonParent returns dir or its nearest parent that contains a file.
func commonParent(dir, file string) string {
	for !isWithin(file, dir) && dir != filepath.Dir(dir) {
		dir = filepath.Dir(dir)
	}
	return dir
}

// isMorePrivate reports whether only its owner may read a source file, although others may read the binary or its archive.
func isMorePrivate(source fs.FileInfo, binary *File) bool {
	const othersRead = 0o044
	if source.Mode()&othersRead != 0 {
		return false
	}
	built, err := os.Stat(binary.onDisk().Local)
	return err != nil || built.Mode()&othersRead != 0
}
