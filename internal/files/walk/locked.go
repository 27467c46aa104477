package walk

import (
	"errors"
	"path"
	"runtime"
	"slices"
	"syscall"

	"symkeep/internal/symid"
)

// Error codes of Windows. Source: Win32, "System Error Codes (0-499)".
const (
	errSharingViolation = syscall.Errno(32)
	errLockViolation    = syscall.Errno(33)
)

// Locked reports whether a file cannot be read because another program has it open. This only happens on Windows.
func Locked(err error) bool {
	return runtime.GOOS == "windows" && (errors.Is(err, errSharingViolation) || errors.Is(err, errLockViolation))
}

// otherExts are extensions of archives, and of programs that IsSymbolName does not know.
var otherExts = []string{
	".zip", ".nupkg", ".snupkg", ".vsix", ".apk", ".aab", ".msix", ".msixsym", ".appx", ".appxsym", ".whl", ".cab", ".deb", ".ddeb", ".rpm",
	".tar", ".tgz", ".gz", ".xz", ".zst", ".bz2", ".com", ".elf",
}

// MayHaveSymbols reports whether a file is named like a symbol file, a program or an archive. The name is all
// that is known of a locked file.
func MayHaveSymbols(file string) bool {
	return IsSymbolName(file) || slices.Contains(otherExts, path.Ext(symid.Fold(file)))
}
