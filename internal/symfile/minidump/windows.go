package minidump

import (
	"io"
	"slices"
	"strings"

	"symkeep/internal/symfile"
	"symkeep/internal/symid"
)

// This file reads the streams that are specific to Windows dumps. They are optional, so a corrupt stream gives an empty result, and only
// read errors are returned.

const (
	streamUnloaded = 14
	streamUnreal   = 0x10000 // the first type that programs may use

	unloadedLen = 24
	maxUnloaded = 1 << 10 // Windows remembers 64
	maxUnreal   = 1 << 20
)

// readStream returns up to limit bytes of a stream.
func readStream(r io.ReaderAt, size int64, kind uint32, limit int64) ([]byte, error) {
	streams, err := readDirectory(r, size)
	if err != nil {
		return nil, ignoreDamage(err)
	}
	return (&process{r: r, size: size}).optional(streams[kind], limit)
}

// Unloaded returns the modules that the process unloaded most recently. Source: MINIDUMP_UNLOADED_MODULE_LIST in minidumpapiset.h.
func Unloaded(r io.ReaderAt, size int64, d *Dump) (modules []Module, _ error) {
	const headLen = 12
	b, err := readStream(r, size, streamUnloaded, headLen+maxUnloaded*unloadedLen)
	if len(b) < headLen {
		return nil, err
	}
	first, rowLen, count := int64(le.Uint32(b)), int64(le.Uint32(b[4:])), int64(min(le.Uint32(b[8:]), maxUnloaded))
	if rowLen < unloadedLen || first+rowLen*count > int64(len(b)) || count == 0 {
		return nil, nil
	}
	text := &texts{r: r, size: size, left: maxText}
	for row := range slices.Chunk(b[first:][:rowLen*count], int(rowLen)) {
		m := Module{Base: d.address(le.Uint64(row)), Code: symid.CodeID{Timestamp: le.Uint32(row[16:]), ImageSize: le.Uint32(row[8:])}}
		m.Name, err = text.name(int64(le.Uint32(row[20:])))
		if err == nil {
			modules = append(modules, m)
		} else if ignoreDamage(err) != nil {
			return nil, err
		}
	}
	return modules, nil
}

// UnrealContext returns the copy of CrashContext.runtime-xml that Unreal Engine puts into its dumps.
func UnrealContext(r io.ReaderAt, size int64) (string, error) {
	b, err := readStream(r, size, streamUnreal, maxUnreal)
	if xml, _, _ := strings.Cut(wideText(b), "\x00"); strings.Contains(xml, "<FGenericCrashContext>") {
		return xml, nil
	}
	return "", err
}

// A WindowsException is an EXCEPTION_RECORD of winnt.h.
type WindowsException struct {
	Code        uint32
	Params      []uint64
	Instruction uint64
	Reason      string // as in cfi.Process
	Address     uint64 // as in cfi.Process
}

// Exception returns the exception that a dump from Windows records, or the zero value. arch is as in its cfi.Process.
func Exception(r io.ReaderAt, size int64, arch string) (WindowsException, error) {
	b, err := readStream(r, size, streamException, exceptionLen)
	if len(b) < exceptionLen {
		return WindowsException{}, err
	}
	e := decodeException(b[8:], 8)
	if arch == symfile.ArchX86 {
		e.address = uint64(uint32(e.address))
		for i, p := range e.params {
			e.params[i] = uint64(uint32(p))
		}
	}
	return e.ofWindows(), nil
}

// ofWindows converts a raw exception record to a WindowsException, with its name and fault address.
func (e exception) ofWindows() WindowsException {
	return WindowsException{e.code, e.params, e.address, e.windowsReason(), e.faultAddress(Windows)}
}

// IsThrow reports whether e is an MSVC C++ exception. Its parameters are then a version, the thrown object, its ThrowInfo and, except on
// x86, the base address of the image that contains the ThrowInfo.
func (e WindowsException) IsThrow() bool {
	return e.Code == cxxException && len(e.Params) >= 3 && uint32(e.Params[0])&^3 == 0x19930520
}
