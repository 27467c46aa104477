package durable

import (
	"errors"
	"os"
	"path/filepath"
	"syscall"
	"time"
	"unsafe"

	"golang.org/x/sys/windows"
)

// Open is os.Open, but others can rename and remove the file while it is open.
func Open(path string) (*os.File, error) { return openShared(path, windows.GENERIC_READ) }

// Rename is os.Rename, but also replaces a file from Open, and retries while another program has a file open.
func Rename(from, to string) error {
	return retry(func() error {
		err := os.Rename(from, to)
		if errors.Is(err, windows.ERROR_ACCESS_DENIED) && replaceOpen(from, to) == nil {
			return nil
		}
		return err
	})
}

// RenameIn is root.Rename, but retries while another program has a file open.
func RenameIn(root *os.Root, from, to string) error {
	return retry(func() error { return root.Rename(from, to) })
}

// Remove is os.Remove, but retries while another program has the file open.
func Remove(path string) error { return retry(func() error { return os.Remove(path) }) }

// IsNoSpace reports whether an error says that the disk is full.
func IsNoSpace(err error) bool {
	return errors.Is(err, syscall.ENOSPC) || errors.Is(err, windows.ERROR_DISK_FULL) ||
		errors.Is(err, windows.ERROR_HANDLE_DISK_FULL) || errors.Is(err, windows.ERROR_DISK_QUOTA_EXCEEDED)
}

// IsReadOnly reports whether an error says that the file system is read-only.
func IsReadOnly(err error) bool { return errors.Is(err, windows.ERROR_WRITE_PROTECT) }

func openShared(path string, access uint32) (*os.File, error) {
	name, err := windows.UTF16PtrFromString(path)
	if err != nil {
		return nil, &os.PathError{Op: "open", Path: path, Err: err}
	}
	const share = windows.FILE_SHARE_READ | windows.FILE_SHARE_WRITE | windows.FILE_SHARE_DELETE
	h, err := windows.CreateFile(name, access, share, nil, windows.OPEN_EXISTING, windows.FILE_FLAG_BACKUP_SEMANTICS, 0)
	if err != nil {
		return nil, &os.PathError{Op: "open", Path: path, Err: err}
	}
	return os.NewFile(uintptr(h), path), nil
}

// replaceOpen renames with the semantics of POSIX, which only NTFS has.
func replaceOpen(from, to string) error {
	to, err := filepath.Abs(to)
	if err != nil {
		return err
	}
	name, err := windows.UTF16FromString(to)
	if err != nil {
		return err
	}
	info := struct { // FILE_RENAME_INFO
		flags  uint32
		_      windows.Handle
		length uint32
		name   [windows.MAX_LONG_PATH]uint16
	}{flags: windows.FILE_RENAME_REPLACE_IF_EXISTS | windows.FILE_RENAME_POSIX_SEMANTICS}
	info.length = uint32(2 * (copy(info.name[:], name) - 1))
	f, err := openShared(from, windows.DELETE)
	if err != nil {
		return err
	}
	defer f.Close()
	return windows.SetFileInformationByHandle(windows.Handle(f.Fd()), windows.FileRenameInfoEx, (*byte)(unsafe.Pointer(&info)), uint32(unsafe.Sizeof(info)))
}

// retry repeats f for about a second, because virus scanners and indexers open new files for a moment.
func retry(f func() error) error {
	for pause := time.Millisecond; ; pause *= 2 {
		err := f()
		if pause > time.Second || !errors.Is(err, windows.ERROR_SHARING_VIOLATION) && !errors.Is(err, windows.ERROR_ACCESS_DENIED) {
			return err
		}
		time.Sleep(pause)
	}
}
