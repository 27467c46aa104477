package localpath

import (
	"os"
	"path/filepath"
	"strings"

	"golang.org/x/sys/windows"
)

// Real returns the absolute path of an existing file or directory, with links resolved. Use it instead of filepath.EvalSymlinks, which
// fails for a path through a junction or a mounted volume.
func Real(path string) (string, error) {
	path, err := filepath.Abs(path)
	if err != nil {
		return "", err
	}
	if final, ok := finalPath(path); ok {
		return final, nil
	}
	if _, err := os.Stat(path); err != nil {
		return "", err
	}
	// The drivers of some RAM disks and shared folders cannot report the path of an open file.
	if resolved, err := filepath.EvalSymlinks(path); err == nil {
		return resolved, nil
	}
	return path, nil
}

// finalPath lets Windows resolve a path. It requests no access, so it also works for a file that another program has locked.
func finalPath(path string) (string, bool) {
	name, err := windows.UTF16PtrFromString(path)
	if err != nil {
		return "", false
	}
	const share = windows.FILE_SHARE_READ | windows.FILE_SHARE_WRITE | windows.FILE_SHARE_DELETE
	h, err := windows.CreateFile(name, 0, share, nil, windows.OPEN_EXISTING, windows.FILE_FLAG_BACKUP_SEMANTICS, 0)
	if err != nil {
		return "", false
	}
	defer func() { _ = windows.CloseHandle(h) }()
	var buf [windows.MAX_LONG_PATH]uint16
	n, err := windows.GetFinalPathNameByHandle(h, &buf[0], uint32(len(buf)), 0)
	if err != nil || int(n) >= len(buf) {
		return "", false
	}
	final := windows.UTF16ToString(buf[:n])
	if rest, ok := strings.CutPrefix(final, `\\?\UNC\`); ok {
		return `\\` + rest, true
	}
	final = strings.TrimPrefix(final, `\\?\`)
	return filepath.Clean(final), filepath.IsAbs(final)
}
