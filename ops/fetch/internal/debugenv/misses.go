package debugenv

import (
	"io/fs"
	"os"
	"path/filepath"

	"symkeep/internal/sys/lazyre"
)

// A MissCache is the cache directory of elfutils, or "". elfutils records a miss, an HTTP error or a truncated download there as an
// empty file, and then asks no server for that file for ten minutes. Source: debuginfod-client.c in elfutils.
//
// Errors are ignored, because they only leave a miss in place.
type MissCache string

// MissCache returns the cache that elfutils uses in this environment.
func (e Environment) MissCache() MissCache {
	if dir := e.Value("DEBUGINFOD_CACHE_PATH"); dir != "" {
		return MissCache(dir)
	}
	home := e.Value("HOME")
	old := filepath.Join(home, ".debuginfod_client_cache")
	if _, err := os.Stat(old); err == nil && home != "" {
		return MissCache(old)
	}
	if dir := e.Value("XDG_CACHE_HOME"); dir != "" {
		return MissCache(filepath.Join(dir, "debuginfod_client"))
	}
	if home == "" {
		return ""
	}
	return MissCache(filepath.Join(home, ".cache", "debuginfod_client"))
}

var (
	buildIDName   = lazyre.New(`^[0-9a-f]{4,}$`)
	artifactName  = lazyre.New(`^(?:debuginfo$|executable$|source[#-]|section-)`)
	temporaryName = lazyre.New(`\.[0-9A-Za-z]{6}$`)
)

// ForgetAll deletes all cached misses.
func (c MissCache) ForgetAll() {
	dirs, _ := os.ReadDir(string(c))
	for _, dir := range dirs {
		c.Forget(dir.Name())
	}
}

// Forget deletes the cached misses of one build ID, which is in hexadecimal.
func (c MissCache) Forget(buildID string) {
	if c == "" || !buildIDName().MatchString(buildID) {
		return
	}
	dir := filepath.Join(string(c), buildID)
	files, _ := os.ReadDir(dir)
	for _, file := range files {
		if info, err := file.Info(); err == nil && isMiss(info) {
			_ = os.Remove(filepath.Join(dir, file.Name()))
		}
	}
}

// isMiss tells a miss from the temporary file of another debugger's download, which is also empty at first.
func isMiss(file fs.FileInfo) bool {
	isTemporary := file.Mode().Perm() == 0o600 && temporaryName().MatchString(file.Name())
	return file.Mode().IsRegular() && file.Size() == 0 && artifactName().MatchString(file.Name()) && !isTemporary
}
