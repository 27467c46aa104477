package stacks

import (
	"context"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/internal/crash/addrmap"
	"symkeep/internal/symfile/portablepdb"
	"symkeep/internal/symid"
	"symkeep/raftfsm/view"
)

// This file finds the lines of frames in a stack trace of .NET, such as Shop.dll:token 0x6000003+0xc.

// assemblyBuilds returns a build for each portable PDB of a good package. An assembly without its PDB is a build too, because the trace
// may be of that assembly.
func assemblyBuilds(files []view.Build) (builds []build) {
	var guids []string // of the builds
	for _, kind := range []catalog.FileKind{catalog.KindPortablePDB, catalog.KindPE} {
		for _, f := range files {
			if f.File.Kind != kind || f.Package.State != catalog.StateGood || len(f.File.IDs) == 0 {
				continue
			}
			own := pdbGUIDs(f.File)
			if len(own) == 0 || slices.ContainsFunc(own, func(guid string) bool { return slices.Contains(guids, guid) }) {
				continue
			}
			b := build{first: describeBuild(f, f.File.IDs[0]), problem: "the assembly was pushed without a portable PDB: set DebugType to portable or embedded, rebuild, and push the PDB"}
			if at := slices.IndexFunc(f.File.Keys, func(k symid.Key) bool { return k.Kind == symid.KindPDB }); at >= 0 {
				b.keys, b.problem = []api.ModuleKey{{Role: api.KeyDebug, Q: f.File.Keys[at].Query()}}, ""
			}
			builds, guids = append(builds, b), append(guids, own...)
		}
	}
	return builds
}

// pdbGUIDs returns the GUID of a PDB, or the GUIDs of the PDBs of an image. With ReadyToRun, an image has a second PDB for its native code.
func pdbGUIDs(f catalog.File) (guids []string) {
	const size = len(symid.GUID{})
	for _, k := range f.Keys {
		if (k.Kind == symid.KindPDB || k.Kind == symid.KindBuildID) && len(k.ID) >= size {
			guids = append(guids, k.ID[:size])
		}
	}
	return guids
}

// managedFrame adds the file and line to a frame with a token. Code that the compiler has generated has no line, as in the runtime.
func (m *module) managedFrame(ctx context.Context, f api.Frame) (api.Frame, error) {
	f.Token, f.Offset, f.FunctionOffset = f.Origin.Token, 0, new(f.Origin.Offset)
	if m.files == nil || !m.files.HasLines() {
		return f, nil
	}
	declared, err := m.lookUpPart(ctx, f.Origin, portablepdb.Declared)
	if err != nil || declared.Function == "" {
		f.Problem = "this build has no method with that token: the stack trace may be from a different build"
		return f, err
	}
	f.MissingSymbols = false
	part, suffix, known := partOf(f.Origin)
	if !known {
		return f, nil
	}
	l, err := m.lookUpPart(ctx, f.Origin, part)
	switch hasCode := l.Function != "" && !l.FromSymbol; {
	case hasCode:
		f.File, f.Line = l.File, l.Line
	case suffix == "": // the method has no state machine
		f.File, f.Line = declared.File, declared.Line
	default:
		f.Problem = "the method has no " + suffix + " in this build: the stack trace may be from a different build"
	}
	return f, err
}

func (m *module) lookUpPart(ctx context.Context, f api.CrashFrame, part portablepdb.Part) (addrmap.Location, error) {
	address, ok := portablepdb.Address(uint64(f.Token), part, uint64(f.Offset))
	if !ok {
		return addrmap.Location{}, nil
	}
	return m.files.Lookup(ctx, address)
}

var finallyBlock = regexp.MustCompile(`^<>m__Finally([1-9]\d?)\(\)$`)

// partOf returns the part of its method in which a frame runs if the method has a state machine. For an iterator, the runtime
// appends the method of the state machine to the name, as in Items()+MoveNext(). For an async method, it appends nothing.
func partOf(f api.CrashFrame) (part portablepdb.Part, suffix string, known bool) {
	_, suffix, _ = strings.Cut(f.Function, ")+")
	switch block := finallyBlock.FindStringSubmatch(suffix); {
	case f.Starter:
		return portablepdb.Declared, "", true
	case block != nil:
		n, _ := strconv.Atoi(block[1]) // the expression has checked the digits
		return portablepdb.MoveNext + portablepdb.Part(n), suffix, true
	}
	return portablepdb.MoveNext, suffix, suffix == "" || suffix == "MoveNext()"
}
