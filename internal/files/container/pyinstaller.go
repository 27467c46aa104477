package container

import (
	"encoding/binary"
	"io"
	"strings"
)

// PyInstaller appends an archive to its launcher. The archive ends with a table of contents and a cookie, both big-endian.
// Source: PyInstaller/archive/writers.py, class CArchiveWriter.
const (
	pyInstallerMagic = "MEI\x0c\x0b\x0a\x0b\x0e"
	pyCookieSize     = 88 // magic, archive size, table offset, table size, Python version, library name
	pyEntrySize      = 18 // entry size, offset, two sizes, compression flag and type; the name follows

	// pyScriptTypes are the entry types without native code: modules, packages, scripts, bytecode archives, options and splash screens.
	pyScriptTypes = "mMszol"
	maxPyTable    = 1 << 20 // a launcher has about ten entries
)

// IsPyInstallerLauncher reports whether a program is the launcher of a PyInstaller directory. Unlike a single-file build, it
// contains only bytecode, and its native libraries are separate files.
func IsPyInstallerLauncher(r io.ReaderAt, size int64) (bool, error) {
	w := &walk{in: &input{r: r}, size: size}
	found := w.isPyInstallerLauncher()
	return found, w.in.err
}

// isPyInstallerLauncher reports whether the file ends with a PyInstaller archive that contains only entries of pyScriptTypes.
func (w *walk) isPyInstallerLauncher() bool {
	at := w.search(w.size-w.tailSize(), w.tailSize(), pyInstallerMagic)
	cookie := w.peek(at, pyCookieSize)
	if len(cookie) < pyCookieSize {
		return false
	}
	tableSize := int64(binary.BigEndian.Uint32(cookie[16:]))
	if tableSize == 0 || tableSize > min(at, maxPyTable) {
		return false
	}
	table := w.peek(at-tableSize, tableSize)
	for len(table) >= pyEntrySize {
		size, kind := int64(binary.BigEndian.Uint32(table)), table[pyEntrySize-1]
		if size < pyEntrySize || size > int64(len(table)) || strings.IndexByte(pyScriptTypes, kind) < 0 {
			return false
		}
		table = table[size:]
	}
	return len(table) == 0
}
