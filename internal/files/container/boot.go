package container

import (
	"encoding/binary"
	"path"
	"slices"
	"strings"

	"symkeep/internal/symfile"
	"symkeep/internal/symfile/elf"
	"symkeep/internal/symfile/pe"
)

// This file recognizes the images that devices boot from. They contain a kernel or programs whose build IDs cannot be read.

const linuxKernel = "a Linux kernel image, or another boot image in that format"

// kernelSignatures identify a kernel that has no PE header. Sources: Linux, the boot protocols in Documentation/arch (x86, arm, arm64,
// riscv), and arch/s390/boot/head.S.
var kernelSignatures = []signature{
	{0x202, "HdrS", ""}, {0x24, "\x18\x28\x6f\x01", ""}, {0x24, "\x01\x6f\x28\x18", ""},
	{0x38, "ARM\x64", ""}, {0x38, "RSC\x05", ""}, {0x10008, "S390EP", ""},
}

// firmwareExts are the extensions of files that are searched for a file system behind a kernel. Reading every large file would be slow.
var firmwareExts = []string{"", ".bin", ".chk", ".fw", ".img", ".rom", ".trx"}

// bootImageKind describes a kernel or firmware image. It returns "" for other files.
func (w *walk) bootImageKind() string {
	switch {
	case w.format == symfile.PE:
		return w.efiKernelKind()
	case w.format == symfile.ELF:
		return w.elfKernelKind()
	case isProgram(w.format):
		return ""
	case slices.ContainsFunc(kernelSignatures, func(s signature) bool { return w.has(s.at, s.magic) }):
		return linuxKernel
	case w.has(0, "\xd0\x0d\xfe\xed") && w.search(0, 4<<10, "\x00\x00\x00\x01images\x00") >= 0: // a device tree with such a node
		return "a U-Boot FIT image"
	case slices.Contains(firmwareExts, strings.ToLower(path.Ext(w.name))) && w.containsSquashfs():
		return "a firmware image with an embedded squashfs file system"
	}
	return ""
}

// efiKernelKind recognizes a kernel with an EFI stub, and a unified kernel image, which has the kernel in a section.
func (w *walk) efiKernelKind() string {
	f, err := pe.Open(w.in, w.size)
	if err == nil && (f.LinuxKernel() || f.UEFI() && f.Section(".linux") != nil) {
		return linuxKernel
	}
	return ""
}

func (w *walk) elfKernelKind() string {
	if f, err := elf.Parse(w.in, w.size); err == nil && f.LinuxBootImage() {
		return linuxKernel
	}
	return ""
}

// containsSquashfs searches the start of the file for a superblock. The magic alone also occurs in boot loaders.
func (w *walk) containsSquashfs() bool {
	const blockSize, blockLog, major, length = 12, 22, 28, 30
	const maxCandidates = 16
	at := int64(-1)
	for range maxCandidates {
		if at = w.search(at+1, max(searchLen-at-1, 0), squashMagic); at < 0 {
			return false
		}
		b, le := w.peek(at, length), binary.LittleEndian
		if len(b) == length && le.Uint16(b[major:]) == 4 && uint64(le.Uint32(b[blockSize:])) == 1<<le.Uint16(b[blockLog:]) {
			return true
		}
	}
	return false
}
