package upstream

import (
	"net/url"
	"path"
	"slices"
	"strings"

	"symkeep/internal/catalog"
	"symkeep/internal/symid"
)

// A Request has everything that an upstream learns of the request of a debugger.
type Request struct {
	Key      symid.Key `json:"key"`                // a result of KeyOf
	Checksum string    `json:"checksum,omitempty"` // header SymbolChecksum
	Relay    Relay     `json:"relay,omitzero"`     // since feature level 14
}

// maxChecksum bounds the checksum of one file, in bytes. It is enough for several hashes.
const maxChecksum = 512

// NewRequest returns the request for a key. It drops the checksum if it is malformed, or if the key is not for a portable PDB.
// The tools of .NET also send the checksums of all earlier files, which may be private. Commas separate the files, and semicolons
// the hashes of one file. Source: dotnet/diagnostics, HttpSymbolStore.cs.
func NewRequest(k symid.Key, checksum string) Request {
	checksum = strings.TrimSpace(checksum[strings.LastIndexByte(checksum, ',')+1:])
	if checksum == "" || len(checksum) > maxChecksum || catalog.SymbolKindOf(k) != catalog.SymbolPortablePDB ||
		strings.ContainsFunc(checksum, func(c rune) bool { return c < ' ' || c > '~' }) {
		return Request{Key: k}
	}
	return Request{Key: k, Checksum: strings.Clone(checksum)}
}

// KeyOf returns the one key for which upstreams are asked. For a section, this is the key of the debug file. ok is false if upstreams
// are not asked for the lookup.
func KeyOf(l symid.Lookup) (k symid.Key, ok bool) {
	if len(l.Keys) == 0 || l.ByCode {
		return k, false
	}
	k = l.Keys[0]
	switch ext := path.Ext(symid.Fold(k.Name)); {
	case k.Kind == symid.KindStore && len(l.Keys) > 1 && l.Keys[1].Kind != symid.KindStore && !isDebuggerSupport(k.Name):
		k = l.Keys[1] // an image by its own build id or UUID
	case k.Kind == symid.KindWasm, ext == ".wasm", ext == ".dwp": // the id may look like the id of a PE image or a PDB
		if i := slices.IndexFunc(l.Keys, func(k symid.Key) bool { return k.Kind == symid.KindStore }); i >= 0 {
			k = l.Keys[i]
		}
	}
	if k.Kind == symid.KindBuildID || k.Kind == symid.KindSource {
		k.ID = unpadded(k.ID)
	}
	return k, k.Valid() == nil
}

// unpadded removes the zeros that SSQP clients append to a build id of 8 or 16 bytes.
func unpadded(id string) string {
	for _, n := range []int{8, 16} {
		if len(id) == 20 && strings.Trim(id[n:], "\x00") == "" {
			return id[:n]
		}
	}
	return id
}

// HasOwnID reports whether the file for a key contains the id of the key. Sources do not, nor do files that are stored under the id of
// another file.
func HasOwnID(k symid.Key) bool {
	switch {
	case catalog.SymbolKindOf(k) == catalog.SymbolSource:
		return false
	case k.Kind == symid.KindStore && (strings.Contains(k.ID, "-coreclr-") || path.Ext(symid.Fold(k.Name)) == ".dwp"):
		return false
	}
	return k.Kind != symid.KindPE && k.Kind != symid.KindStore || !isDebuggerSupport(k.Name)
}

// isDebuggerSupport reports whether a file belongs to the debugger support of .NET, which is stored under the id of the runtime.
// Source: dotnet/symstore, SSQP_CLR_Private_Key_Conventions.md.
func isDebuggerSupport(name string) bool {
	name = strings.TrimPrefix(symid.Fold(name), "lib")
	return slices.ContainsFunc([]string{"mscordac", "mscordbi", "sos.", "sos_"}, func(p string) bool { return strings.HasPrefix(name, p) })
}

// FileName returns a base name for the file of a key.
func FileName(k symid.Key) string {
	switch id := symid.BuildID(k.ID); {
	case k.Kind == symid.KindBreakpad:
		return symid.SymStem(k.Name) + ".sym"
	case k.Name != "":
		return symid.BaseName(k.Name)
	case k.Artifact == symid.Debuginfo:
		return id.String() + ".debug"
	default:
		return id.String()
	}
}

// Paths returns the escaped paths at which most servers have the file for a key: the plain file, and then the cabinet if there can be
// one. It returns nil if the protocol has no path for the key. Ids have the case that symstore.exe writes, and names the case that
// the client sent, because stores in buckets compare case.
func Paths(p catalog.Protocol, k symid.Key) []string {
	paths := k.Paths()
	switch {
	case p == catalog.ProtocolDebuginfod && (k.Kind == symid.KindBuildID || k.Kind == symid.KindSource):
		return []string{escape("buildid/" + symid.BuildID(k.ID).String() + debuginfodArtifact(k))}
	case p == catalog.ProtocolDebuginfod || k.Kind == symid.KindSource:
		return nil
	case k.Kind == symid.KindBuildID:
		paths = paths[1:] // without the path for debuginfod
	case isSymStoreKey(k):
		id := k.StoreID()
		if catalog.SymbolKindOf(k) == catalog.SymbolPortablePDB {
			id = strings.ToUpper(id)
		}
		return storePaths(k.Name, id)
	}
	for i := range paths {
		paths[i] = escape(paths[i])
	}
	return paths
}

// isSymStoreKey reports whether a key is for an image or a PDB, the files that symstore.exe stores.
func isSymStoreKey(k symid.Key) bool { return k.Kind == symid.KindPE || k.Kind == symid.KindPDB }

// storePaths returns the escaped paths of the plain and the packed file.
func storePaths(name, id string) []string {
	folder := name + "/" + id + "/"
	return []string{escape(folder + name), escape(folder + symid.PackedName(name))}
}

func debuginfodArtifact(k symid.Key) string {
	switch k.Artifact {
	case symid.Source:
		return "/source" + k.Name
	case symid.Debuginfo:
		return "/debuginfo"
	}
	return "/executable"
}

// escape escapes the elements of a path. This includes the plus sign, as in libstdc++, which buckets would read as a space.
func escape(p string) string {
	elements := strings.Split(p, "/")
	for i, e := range elements {
		elements[i] = strings.ReplaceAll(url.PathEscape(e), "+", "%2B")
	}
	return strings.Join(elements, "/")
}

var probeGUID = symid.GUID([]byte("symkeep-probe-id"))

// probeRequest returns a request for a file that no server has.
func probeRequest(u catalog.Upstream) Request {
	id := symid.DebugID{GUID: probeGUID, Age: 1}
	switch {
	case u.Protocol == catalog.ProtocolDebuginfod:
		return Request{Key: symid.BuildIDKey(symid.BuildID(id.GUID[:]), symid.Debuginfo, "")}
	case u.Protocol == catalog.ProtocolBreakpad:
		return Request{Key: symid.BreakpadKey("probe.pdb", id)}
	case u.NeedsChecksum:
		return checksumProbe()
	}
	return Request{Key: symid.PDBKey("probe.pdb", id)}
}

// checksumProbe is probeRequest for a server that needs a checksum.
func checksumProbe() Request {
	return Request{Key: symid.PDBKey("probe.pdb", symid.DebugID{GUID: probeGUID, Age: symid.PortableAge}), Checksum: "SHA256:" + strings.Repeat("0", 64)}
}
