package schema

import (
	"bytes"
	"crypto/sha256"
	"path"
	"slices"

	bolt "go.etcd.io/bbolt"

	"symkeep/internal/catalog"
	"symkeep/internal/symid"
	"symkeep/raftfsm/internal/table"
)

// PrivateKey returns the key of a file name in the bucket of private names. It is a hash, because the row outlives a purge.
func PrivateKey(name string) []byte {
	sum := sha256.Sum256([]byte(catalog.Stem(name)))
	return sum[:16]
}

// BinaryKey is PrivateKey for the mark that a binary had this name, whether or not it had debug information.
func BinaryKey(name string) []byte { return append([]byte{'n'}, PrivateKey(name)...) }

// AliasPrefix returns the first bytes of the keys of AliasKey for a name.
func AliasPrefix(name string) []byte { return append([]byte{'a'}, PrivateKey(name)...) }

// AliasKey returns the key of the row that has the FileKey of a product's latest binary with an alias.
func AliasKey(alias, product string) []byte {
	sum := sha256.Sum256([]byte(product))
	return append(AliasPrefix(alias), sum[:8]...)
}

// AliasIn returns the name that a finding about a file refers to. It returns "" if that has the stem of the file's own name, or if the
// finding says that the file comes from a toolchain or an operating system.
func AliasIn(tx *bolt.Tx, id catalog.PackageID, no int, f catalog.Finding) string {
	alias := f.DebugFile()
	if alias == "" || slices.Contains([]catalog.Reason{catalog.ReasonRuntime, catalog.ReasonLauncher, catalog.ReasonSystem}, f.Reason()) {
		return ""
	}
	file := FileByNo(tx, id, no)
	if file == nil || slices.Contains(catalog.Stems(symid.BaseName(file.Path)), catalog.Stem(alias)) {
		return ""
	}
	return alias
}

// IsBinary reports whether a file is a validated executable or library.
func (r *FileRow) IsBinary() bool {
	binaries := []catalog.FileKind{catalog.KindPE, catalog.KindELF, catalog.KindMachO, catalog.KindWasm}
	return r.Report != nil && slices.Contains(binaries, r.Report.Kind)
}

// BinaryStems returns the stems of a binary's own name and of the names in its keys. It returns nil for other files.
func BinaryStems(f *FileRow) []string {
	if !f.IsBinary() {
		return nil
	}
	stems := catalog.Stems(symid.BaseName(f.Path))
	for _, ranked := range f.Report.Keys {
		if k := ranked.Key; k.Name != "" && k.Kind != symid.KindSource {
			stems = append(stems, catalog.Stems(k.Name)...)
		}
	}
	slices.Sort(stems)
	return slices.Compact(stems)
}

// debugExts mark a file as debug information even if it is so damaged that its report cannot tell.
var debugExts = []string{".pdb", ".sym", ".debug", ".dbg"}

func isDebugName(file string) bool {
	return slices.Contains(debugExts, path.Ext(symid.Fold(symid.BaseName(file))))
}

// PrivateNames returns the names that a file makes private: its own name and the names in its keys, if it has debug
// information. A debug file such as .build-id/ab/cdef.debug does not have the name of its program, so the name of a program
// is also private if another file has debug information for its id. The two files may arrive in any order. The debug information of
// files for which isPublic is true does not count.
func PrivateNames(tx *bolt.Tx, f *FileRow, isPublic func(*FileRow) bool) []string {
	if f.Report == nil || isPublic(f) && (f.Report.HasDebugInfo() || isDebugName(f.Path)) {
		return nil
	}
	var names []string
	base, debug := symid.BaseName(f.Path), f.Report.HasDebugInfo()
	if debug || isDebugName(f.Path) {
		names = append(names, base)
	}
	for _, ranked := range f.Report.Keys {
		switch k := ranked.Key; {
		case k.Kind != symid.KindBuildID && k.Kind != symid.KindMachO:
			if debug && k.Kind != symid.KindSource {
				names = append(names, k.Name)
			}
		case debug && k.Artifact == symid.Debuginfo:
			k.Artifact = symid.Executable
			if program := bestFile(tx, k); program != nil {
				names = append(names, symid.BaseName(program.Path))
			}
		case !debug && k.Artifact == symid.Executable:
			k.Artifact = symid.Debuginfo
			if other := bestFile(tx, k); other != nil && other.Report != nil && other.Report.HasDebugInfo() && !isPublic(other) {
				names = append(names, base)
			}
		}
	}
	return names
}

// bestFile returns the file with the highest rank under a key, from a package in any state, or nil.
func bestFile(tx *bolt.Tx, key symid.Key) *FileRow {
	prefix := KeyPrefix(key.Index())
	k, _ := table.Open(tx, BucketCandidates).Seek(prefix)
	if !bytes.HasPrefix(k, prefix) {
		return nil
	}
	c := DecodeCandidate(k, len(prefix))
	return FileByNo(tx, c.Pkg, c.No)
}
