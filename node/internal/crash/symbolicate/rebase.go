package symbolicate

import (
	"slices"

	"symkeep/internal/api"
	"symkeep/internal/crash/addrmap"
	"symkeep/internal/symid"
)

// The debug file, the pushed image and the running copy of a non-PIE executable can have three different bases: see addrmap.BaseShift.
// All offsets in a Module are relative to Module.Base, and are converted for each of its files.

// SetLoadAddress records the module's address in the crashed process; 0 means unknown. It returns a warning if lookups may be
// wrong, or an empty string.
func (m *Module) SetLoadAddress(address uint64) (guess string) {
	m.loadAddress = address
	usesBreakpad := len(m.parts) > 0 && m.parts[0].role == api.KeySym
	isELF := slices.ContainsFunc(m.keys[api.KeyImage], func(l symid.Lookup) bool { return l.Keys[0].Kind == symid.KindBuildID })
	if usesBreakpad && isELF && looksPatched(address) {
		return "patchelf appears to have changed the base address, and Breakpad files do not record the original one"
	}
	return ""
}

// looksPatched reports whether an address is slightly below a base that linkers give to non-PIE executables.
func looksPatched(address uint64) bool {
	const lld, gnu, gnuX86, maxAdded = 0x200000, 0x400000, 0x8048000, 512 << 10
	return slices.ContainsFunc([]uint64{lld, gnu, gnuX86}, func(base uint64) bool { return address < base && base-address <= maxAdded })
}

// Base returns the link-time address of offset 0. It is 0 if the module has only a Breakpad file.
func (m *Module) Base() uint64 {
	base := m.originalBase()
	if m.HasFixedAddresses() {
		base += addrmap.BaseShift(m.loadAddress, base)
	}
	return base
}

// originalBase returns the highest base of the files, because patching only ever lowers it.
func (m *Module) originalBase() (base uint64) {
	for _, p := range m.parts {
		base = max(base, p.index.Base())
	}
	return base
}

// HasFixedAddresses reports whether the module is an ELF executable that is not position-independent.
func (m *Module) HasFixedAddresses() bool {
	return slices.ContainsFunc(m.parts, func(p *part) bool { return p.index.Info().FixedAddresses })
}

// shift returns what has to be added to an offset in the module to get the offset in one of its files.
func (m *Module) shift(p *part) uint64 {
	switch {
	case !m.HasFixedAddresses():
		return 0
	case p.role == api.KeySym:
		return addrmap.BaseShift(m.Base(), m.originalBase())
	}
	return addrmap.BaseShift(m.Base(), p.index.Base())
}
