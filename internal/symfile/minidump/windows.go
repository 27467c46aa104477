package minidump

import (
	"io"
	"slices"
	"strings"

	"symkeep/internal/symfile"
	"symkeep/internal/symid"
)

// This file reads the streams that only dumps from Windows have. They are optional, so damage gives an empty result, and errors are
// those of the reader.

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

// Unloaded returns the last modules that the process of d has unloaded. Source: MINIDUMP_UNLOADED_MODULE_LIST of minidumpapiset.h.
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
		if m.Name, err = text.name(int64(le.Uint32(row[20:]))); err == nil {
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

func (e exception) ofWindows() WindowsException {
	return WindowsException{e.code, e.params, e.address, e.windowsReason(), e.faultAddress(Windows)}
}

// IsThrow reports whether the C++ runtime of Microsoft has raised the exception. The parameters are then a version, the thrown
// object, its ThrowInfo and, except on x86, the base of the image that has the ThrowInfo.
func (e WindowsException) IsThrow() bool {
	return e.Code == cxxException && len(e.Params) >= 3 && uint32(e.Params[0])&^3 == 0x19930520
}
