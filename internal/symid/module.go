package symid

import (
	"encoding/binary"
	"encoding/hex"
	"hash/maphash"
	"path"
	"strings"
)

// A Module stands for the result of one link: a program or library, with its debug files. Keys of the same link have a Module in
// common. It is a hash that differs between processes, so it must not be stored.
type Module uint64

var moduleSeed = maphash.MakeSeed()

// Module returns the module with this debug id.
func (d DebugID) Module() Module {
	if d.Age == PortableAge {
		d.Age = 1 // the age in the record of the image
	}
	// A build id becomes a GUID in the byte order of its file, which a key does not tell.
	if swapped := GUIDFromLE(d.GUID[:]); string(swapped[:]) < string(d.GUID[:]) {
		d.GUID = swapped
	}
	return Module(maphash.Comparable(moduleSeed, d))
}

// AppendModules appends the modules that a file with this key may belong to. The key of a PE image does not lead to its PDB, so
// callers add the module of the image's debug id. ofPE says that the file is a PE image, whose build id is a GUID and an age.
func (k Key) AppendModules(to []Module, ofPE bool) []Module {
	switch k.Kind {
	case KindPDB, KindBreakpad:
		return append(to, k.debugID().Module())
	case KindBuildID, KindMachO, KindWasm:
		if ofPE && len(k.ID) == 20 {
			return append(to, k.debugID().Module())
		}
		return append(to, BuildID(k.ID).DebugID(binary.BigEndian).Module())
	case KindPE:
		stem := strings.TrimSuffix(k.Name, path.Ext(k.Name)) // with a fixed timestamp, unrelated images share an id
		return append(to, Module(maphash.String(moduleSeed, k.ID+Fold(stem))))
	case KindStore:
		for _, own := range k.meant() {
			if to = own.AppendModules(to, false); !strings.HasPrefix(k.ID, codePrefix) {
				to = own.AppendAssigned(to)
			}
		}
	}
	return to
}

// AppendAssigned appends the module of the files that a symbol index assigns to a PE image, whatever their names are.
func (k Key) AppendAssigned(to []Module) []Module {
	if k.Kind != KindPE {
		return to
	}
	return append(to, Module(maphash.String(moduleSeed, k.ID)))
}

// ModuleStarts returns how the ids of the keys begin that may have a module in common with k, see AppendModules.
func (k Key) ModuleStarts() (starts []BareID) {
	switch k.Kind {
	case KindPE:
		id := Fold(k.StoreID())
		return []BareID{{Kind: KindPE, ID: k.ID}, {Kind: KindStore, ID: id}, {Kind: KindStore, ID: codePrefix + id}}
	case KindStore:
		for _, own := range k.meant() {
			starts = append(starts, own.ModuleStarts()...)
		}
		return starts
	}
	var guid GUID
	copy(guid[:], k.ID)
	for _, form := range []GUID{guid, GUIDFromLE(guid[:])} {
		id := strings.TrimRight(string(form[:]), "\x00") // a short build id is padded
		for _, kind := range []Kind{KindPDB, KindBreakpad, KindBuildID, KindMachO, KindWasm} {
			starts = append(starts, BareID{Kind: kind, ID: id})
		}
		for _, prefix := range []string{"", msfzPrefix, "elf-buildid-", "elf-buildid-sym-", "mach-uuid-", "mach-uuid-sym-"} {
			starts = append(starts, BareID{Kind: KindStore, ID: prefix + hex.EncodeToString([]byte(id))})
		}
	}
	return starts
}

// meant returns keys for everything that the id of a KindStore key can mean.
func (k Key) meant() []Key {
	if plain, ok := Uncompressed(k); ok {
		return []Key{plain}
	}
	return storeKeys(k.Name, strings.TrimPrefix(k.ID, codePrefix))
}
