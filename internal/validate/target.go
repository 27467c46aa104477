package validate

import (
	"cmp"

	"symkeep/internal/symfile/elf"
	"symkeep/internal/symfile/pe"
)

// A target is the environment that a binary is built for. Advice that is right for an application can be useless for a kernel, or make
// firmware unbootable.
type target int

const (
	targetApplication target = iota
	targetBareMetal          // any ELF file that may be firmware
	targetStabs              // the same, from a compiler that writes stabs
	targetKernel             // vmlinux or a module
	targetBootImage          // a kernel as the boot loader reads it, such as vmlinuz
	targetUEFI               // without a PDB
)

func elfTarget(f *elf.File) target {
	switch {
	case f.LinuxKernel():
		return targetKernel
	case f.LinuxBootImage():
		return targetBootImage
	case f.Hosted():
		return targetApplication
	case f.Stabs():
		return targetStabs
	}
	return targetBareMetal
}

func peTarget(f *pe.File, refs []Ref) target {
	switch {
	case f.LinuxKernel():
		return targetBootImage
	case f.UEFI() && len(refs) == 0 && !f.HasDWARF():
		return targetUEFI
	}
	return targetApplication
}

func (s *subject) target() target {
	switch f := s.facts.(type) {
	case *elfFacts:
		return f.target
	case *peFacts:
		return f.target
	}
	return targetApplication
}

// Advice to link with a build ID.
const (
	uniqueIDAdvice = "Give each build a unique ID: use a new timestamp or /Brepro for PE, or --build-id=sha1 for ELF"
	noIDAdvice     = "Link your own binaries with -Wl,--build-id (Go: -ldflags=-B=gobuildid)"
	idSizeAdvice   = "Link with -Wl,--build-id=sha1"
	zeroIDAdvice   = "Link your own binaries with -Wl,--build-id=sha1"
)

// withoutLinkerScript has the advice of the codes with linkerScriptAdvice for a file that is not firmware.
var withoutLinkerScript = map[string]string{
	"GEN-SAME-ID": uniqueIDAdvice, "ELF-NOID": noIDAdvice + thirdPartyAdvice, "ELF-ID-SIZE": idSizeAdvice, "ELF-ID0": zeroIDAdvice + thirdPartyAdvice,
}

// linkerScriptAdvice follows all advice to link with a build ID. GNU ld places a note that the script doesn't mention in front of the code.
const linkerScriptAdvice = "; for firmware, first add `.note.gnu.build-id : { KEEP(*(.note.gnu.build-id)) } >FLASH` to the linker script, " +
	"after the code and before any /DISCARD/, or the note can displace the vector table and the device will not boot"

const (
	kernelLinesAdvice = "Enable CONFIG_DEBUG_INFO in the kernel configuration, and push vmlinux and the modules before they are stripped"
	kernelSplitAdvice = "Disable CONFIG_DEBUG_INFO_SPLIT in the kernel configuration"
	bootImageAdvice   = "Skip the boot image with `--exclude`, and push vmlinux, which debuggers use instead"
	stabsAdvice       = "Compile with -gdwarf-4, because this compiler's -g writes the obsolete stabs format, and push the unstripped binary"
	uefiAdvice        = "If it was converted from an ELF file, as with gnu-efi, push that file and skip this one with `--exclude '*.efi'`"
	uefiLinesAdvice   = uefiAdvice + "; otherwise link with /DEBUG, and push the PDB"
)

// targetAdvice replaces the advice in Codes.
var targetAdvice = map[target]map[string]string{
	targetKernel: {
		"ELF-NOID":    "Kbuild adds a build ID, so check whether a later strip or objcopy step removes the .note.gnu.build-id section" + thirdPartyAdvice,
		"ELF-NODEBUG": kernelLinesAdvice,
		"ELF-NOLINES": kernelLinesAdvice,
		CodeNoLines:   kernelLinesAdvice + thirdPartyAdvice,
		"ELF-DWO":     kernelSplitAdvice,
		"ELF-DWP":     kernelSplitAdvice,
		"ELF-LTO":     "Compile without -ffat-lto-objects, and don't strip a signed module, because that removes its signature",
		CodePrivate:   "Exclude the file, or install the modules with INSTALL_MOD_STRIP=1, which strips them before they are signed",
	},
	targetBootImage: {
		"ELF-NOID":    bootImageAdvice,
		"ELF-NODEBUG": bootImageAdvice,
		"PE-TS0":      bootImageAdvice,
		CodeNoLines:   bootImageAdvice,
	},
	targetStabs: {
		"ELF-NOLINES": stabsAdvice,
		CodeNoLines:   stabsAdvice + thirdPartyAdvice,
	},
	targetUEFI: {
		"PE-NODEBUG-LINK": uefiLinesAdvice,
		"PE-NOLINES":      uefiLinesAdvice,
		CodeNoLines:       uefiLinesAdvice + thirdPartyAdvice,
		"PE-TS0":          uefiAdvice + "; otherwise link with /Brepro",
	},
}

// advice returns the advice of a code for this file.
func (s *subject) advice(code string) string {
	t := s.target()
	if advice, ok := targetAdvice[t][code]; ok {
		return advice
	}
	if t == targetBareMetal || t == targetStabs {
		return codeByID[code].Advice
	}
	return cmp.Or(withoutLinkerScript[code], codeByID[code].Advice)
}
