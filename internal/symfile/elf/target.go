package elf

import "slices"

const (
	segDynamic = 2
	tagNeeded  = 1 // DT_NEEDED
)

// Hosted reports whether the file provably runs as a process of an operating system. Firmware and boot loaders don't, although some have
// a dynamic section and an interpreter.
func (f *File) Hosted() bool {
	if f.GoProgram() || f.Section(".note.ABI-tag") != nil || f.Android() {
		return true
	}
	_, needsLibrary := f.dynamicValue(tagNeeded)
	return needsLibrary
}

// Android reports whether the file has the note that the startup code of the Android NDK adds to programs and libraries.
func (f *File) Android() bool { return f.Section(".note.android.ident") != nil }

// LinuxKernel reports whether the file is vmlinux or a kernel module, or the debug file of one.
// Source: Linux, RO_DATA in include/asm-generic/vmlinux.lds.h.
func (f *File) LinuxKernel() bool {
	return f.KernelModule() || f.Section("__param") != nil && f.Section("__modver") != nil
}

// LinuxBootImage reports whether the file is a compressed kernel with the code that unpacks it, as on MIPS and PowerPC.
// Source: Linux, arch/mips/boot/compressed/ld.script and arch/powerpc/boot/zImage.lds.S.
func (f *File) LinuxBootImage() bool {
	return !f.LinuxKernel() && (f.Section(".appended_dtb") != nil || f.Section(".kernel:vmlinux.strip") != nil)
}

// Stabs reports whether the file has debug information in the stabs format, which preceded DWARF.
func (f *File) Stabs() bool { return f.content(".stab") != nil }

// OnlySegments reports whether the file declares no sections, no dynamic segment and no notes that contain a build ID or may have lost
// one. That is how vendors ship the firmware of their devices.
func (f *File) OnlySegments() bool {
	isDynamic := slices.ContainsFunc(f.Segments, func(p Segment) bool { return p.Type == segDynamic })
	if len(f.Sections) > 0 || isDynamic {
		return false
	}
	id, err := f.Identity()
	return err == nil && id.Damage == nil && len(id.BuildIDs) == 0
}
