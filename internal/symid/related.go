package symid

import (
	"encoding/binary"
	"encoding/hex"
	"slices"
	"strconv"
	"strings"
)

// The replicated catalog depends on the functions in this file, so other results need a new feature level. For this reason they
// do not call ParseLookup, which may accept more forms in later versions. The results may contain a key twice.

// Aliases returns k, and the keys that a request for k can also mean. A file with one of them may hide the file with k.
func (k Key) Aliases() []Key {
	keys := []Key{k}
	switch k.Kind {
	case KindBuildID, KindMachO:
		keys = append(keys, buildIDForms(BuildID(k.ID), k.Artifact, k.Name)...)
		id, name := "elf-buildid-", k.Name
		if k.Kind == KindMachO {
			id = "mach-uuid-"
		}
		if k.Artifact == Debuginfo {
			id, name = id+"sym-", map[Kind]string{KindBuildID: "_.debug", KindMachO: "_.dwarf"}[k.Kind]
		}
		return append(keys, StoreKey(name, id+BuildID(k.ID).Padded()), StoreKey(name, id+BuildID(k.ID).String()))
	case KindPE, KindPDB, KindWasm:
		ids := []string{hex.EncodeToString([]byte(k.ID)), k.StoreID()}
		if k.Kind == KindPDB {
			ids = append(ids, k.debugID().GUID.String()+strconv.FormatUint(uint64(k.debugID().Age), 10))
		}
		for _, id := range ids {
			keys = withDecimalAge(append(append(keys, hexKeys(k.Name, id)...), StoreKey(k.Name, id)), k.Name, id)
		}
	case KindStore:
		for _, own := range k.OwnKeys() {
			keys = append(keys, own.Aliases()...)
		}
	}
	return keys
}

// buildIDForms returns the keys of an id with more or fewer zeros at its end, as a UUID, and with or without the first age.
func buildIDForms(id BuildID, a Artifact, name string) (keys []Key) {
	const padded = 20
	short := BuildID(strings.TrimRight(string(id), "\x00"))
	for form := short; len(form) <= padded && len(id) <= padded; form += "\x00" {
		keys = append(keys, BuildIDKey(form, a, name))
	}
	if guid := len(GUID{}); len(id) == guid || len(id) == padded && id[guid:] == firstAge {
		keys = append(keys, BuildIDKey(id[:guid], a, name), BuildIDKey(id[:guid]+firstAge, a, name), MachOKey(GUID([]byte(id[:guid])), a, name))
	}
	return keys
}

// Module returns the aliases of k, and the keys of the other files that describe the same program or library: its image, its
// debug file and its Breakpad text.
func (k Key) Module() []Key {
	keys := k.Aliases()
	for _, a := range slices.Clone(keys) {
		switch a.Kind {
		case KindBuildID, KindMachO:
			keys = append(keys, buildIDFiles(BuildID(a.ID), a.Name)...)
		case KindPE:
			keys = append(keys, StoreKey(a.Name, codePrefix+a.StoreID()).asText())
		case KindPDB, KindBreakpad:
			keys = append(keys, debugIDFiles(a.debugID(), a.Name)...)
		case KindStore:
			keys = append(keys, storeFiles(a)...)
		}
	}
	return keys
}

func (k Key) asText() Key {
	k.Artifact = SymText
	return k
}

// buildIDFiles returns the keys of the files of an ELF or Mach-O module.
func buildIDFiles(id BuildID, name string) []Key {
	name = strings.TrimSuffix(name, ".debug")
	keys := []Key{BreakpadKey(name, id.DebugID(binary.LittleEndian)), BreakpadKey(name, id.DebugID(binary.BigEndian))}
	for _, a := range []Artifact{Executable, Debuginfo} {
		keys = append(keys, BuildIDKey(id, a, name))
		if len(id) == len(GUID{}) {
			keys = append(keys, MachOKey(GUID([]byte(id)), a, name))
		}
	}
	return keys
}

// debugIDFiles returns the keys of the files of a module with a debug id. A PE image has the id of its PDB as a build id.
func debugIDFiles(id DebugID, name string) []Key {
	keys := []Key{PDBKey(name, id), MSFZKey(name, id), BreakpadKey(name, id)}
	if id.Age == 0 {
		return append(keys, buildIDFiles(BuildID(id.GUID[:]), name)...)
	}
	if id.Age == PortableAge {
		id.Age = 1
	}
	return append(keys, BuildIDKey(BuildID(debugIDBytes(id)), Executable, ""), BuildIDKey(BuildID(debugIDBytes(id)), Debuginfo, ""))
}

// storeFiles returns the keys of the module whose id is part of a KindStore key: of a compressed PDB, of Breakpad text by code
// id, or of a dwp file.
func storeFiles(k Key) []Key {
	if text, ok := strings.CutPrefix(k.ID, msfzPrefix); ok {
		if id, err := ParseDebugID(text); err == nil {
			return debugIDFiles(id, k.Name)
		}
	}
	if text, ok := strings.CutPrefix(k.ID, codePrefix); ok {
		return hexKeys(k.Name, text)
	}
	if id, err := hex.DecodeString(k.ID); err == nil && len(id) > 0 {
		return buildIDFiles(BuildID(id), k.Name)
	}
	return nil
}

// BuildIDStarts returns how the build id of an ELF module may begin, if k is the key of its Breakpad text. The debug id has
// only the first 16 bytes.
func (k Key) BuildIDStarts() []BuildID {
	if k.Kind != KindBreakpad || k.debugID().Age != 0 {
		return nil
	}
	guid := k.debugID().GUID
	swapped := GUIDFromLE(guid[:])
	return []BuildID{BuildID(swapped[:]), BuildID(guid[:])}
}
