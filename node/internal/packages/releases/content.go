package releases

import (
	"cmp"
	"path"
	"slices"
	"strings"

	"symkeep/internal/catalog"
	"symkeep/internal/symid"
	"symkeep/internal/validate"
	"symkeep/internal/validate/runtimes"
)

// A content is a package with the facts about its files. It does not change, because requests share it.
type content struct {
	catalog.Package
	variant  map[string]string
	with     string // variantText of variant, and the job
	job, run string // as in catalog.Origin
	parts    []part
	firstErr string // the first error that is no consequence of another one

	lacksOnlyLines bool // all its errors are validate.CodeNoLines
	followsRaise   bool // it was pushed at feature level 21
}

// A part is a program or a debug file, or one slice of a universal file.
type part struct {
	platform
	from       *content
	path, name string
	stem       string // catalog.Stem of the name
	kind       catalog.FileKind
	digest     catalog.Digest
	id         string        // the same for a program and its debug files; empty if debuggers cannot request the file
	buildID    symid.BuildID // see fullBuildID
	link       string        // the debug id of a PE image, which tells builds with the same key apart
	key        symid.Key     // the main key
	wants      []symid.Key   // of files that may have the lines
	dwz        []symid.Key   // of a file in another package without which the lines cannot be read
	coverage   catalog.Coverage
	runtime    runtimes.Kind

	image          bool // the file that runs
	lines, sources bool
	names          bool // of functions
	types, unwind  bool
	warned         bool // a finding says that debug information is missing
	noCode         bool // a finding says that the binary has no code
	unlinked       bool // a finding says that the binary has no debug information, and names no debug file
	displaced      bool // another product owns its id
	ambiguous      bool // a finding says that another program has, or may have, the same key
	published      bool // it has the finding validate.CodePublished
	needsLines     bool // it has the error validate.CodeNoLines
	excused        bool // a finding says that it needs no debug information, or that another package has it
	corrupt        bool // an error says that some of it cannot be read

	// See system.go.
	recordedSystem string // as in catalog.IDs
	formerSystem   string // Linux or macOS, if only recordedSystem has shown that it is for a relative
	knowsSystem    bool   // it would have a recordedSystem if it were for a relative
}

// shippedPrograms returns the programs in files that a client has read.
func shippedPrograms(version string, files []catalog.File) []*program {
	return newContent(catalog.Package{Version: version}, files).programs()
}

// isShipped reports whether the files are from a request, and not from a package.
func (c *content) isShipped() bool { return c.ID == "" }

// place returns the path of a file without its ID, which the path of a Breakpad file contains.
func (p *part) place() string { return strings.ReplaceAll(p.path, p.id, "") }

func hasCode(f catalog.File, codes ...string) bool {
	return slices.ContainsFunc(f.Findings, func(x catalog.Finding) bool { return slices.Contains(codes, x.Code) })
}

func isError(f catalog.Finding) bool { return f.Severity == catalog.Error }

func newContent(p catalog.Package, files []catalog.File) *content {
	c := &content{Package: p, variant: p.VariantLabels()}
	c.with = variantText(c.variant)
	if p.Origin != nil && p.Origin.JobName != "" {
		c.job, c.run = p.Origin.JobName, p.Origin.Run
		c.with += " from the job " + c.job
	}
	var cause, consequence string
	for _, f := range files {
		if isProgram(f) {
			c.addFile(f)
		}
		for _, x := range f.Findings {
			switch {
			case !isError(x):
			case x.Code == "GEN-NOLINES":
				consequence = cmp.Or(consequence, x.Code+" in "+path.Base(f.Path))
			default:
				cause = cmp.Or(cause, x.Code+" in "+path.Base(f.Path))
			}
		}
	}
	c.firstErr = cmp.Or(cause, consequence)
	c.lacksOnlyLines = cause == "" && consequence != "" && !slices.ContainsFunc(p.Findings, isError)
	c.dropBuildSystemFiles()
	refineSystems(c.parts, p.Labels)
	applyRecordedSystems(c.parts)
	c.pairReadyToRun()
	c.dropBundledDependencies()
	c.markLaunchers()
	c.markPyInstallerLaunchers()
	c.markXcodeStubs()
	return c
}

// isProgram reports whether a file is a program or its debug file, or may be one and could not be read.
func isProgram(f catalog.File) bool {
	ext := strings.ToLower(path.Ext(f.Path))
	switch {
	case validate.AnyHasTrait(f.Findings, validate.NoProgram), slices.Contains([]string{".dwo", ".dwp", ".dwz", ".json", ".plist"}, ext),
		strings.Contains(f.Path, ".dwz/"):
		return false
	case f.Kind == "" || f.Kind == catalog.KindBreakpad || systemOfKind[f.Kind] != "":
		return true
	case hasCode(f, "GEN-UNKNOWN"):
		return systemOfExtension[ext] != ""
	}
	return slices.ContainsFunc(f.Findings, isError)
}

func (c *content) addFile(f catalog.File) {
	for arch := range strings.SplitSeq(f.Arch, "+") {
		ids := catalog.IDs{Arch: arch}
		if i := slices.IndexFunc(f.IDs, func(ids catalog.IDs) bool { return ids.Arch == arch || arch == f.Arch }); i >= 0 {
			ids.DebugID, ids.CodeID, ids.BuildID = f.IDs[i].DebugID, f.IDs[i].CodeID, f.IDs[i].BuildID
			ids.System = f.IDs[i].System
		}
		p := newPart(f, ids)
		p.from = c
		c.parts = append(c.parts, p)
	}
}

func newPart(f catalog.File, ids catalog.IDs) part {
	has := func(q catalog.Quality) bool { return slices.Contains(f.Quality, q) }
	p := part{path: f.Path, name: path.Base(f.Path), kind: f.Kind, digest: f.SHA256, id: ids.DebugID, warned: validate.AnyHasTrait(f.Findings, validate.UselessLines)}
	p.lines, p.sources, p.names = has(catalog.QualityLines) && !p.warned, has(catalog.QualitySources), has(catalog.QualityPublic)
	p.types, p.displaced = has(catalog.QualityTypes), hasCode(f, "GEN-OWNER")
	p.buildID = fullBuildID(f.Kind, ids)
	p.recordedSystem, p.corrupt = ids.System, validate.IsCorrupt(f.Findings)
	p.unwind, p.coverage = has(catalog.QualityUnwind), f.Coverage
	p.unlinked = hasCode(f, "ELF-NODEBUG", "ELF-NOLINES", "PE-NODEBUG-LINK", "WASM-NODBG") && !hasCode(f, "ELF-DLINK-MISSING")
	p.published = hasCode(f, validate.CodePublished)
	p.ambiguous = hasCode(f, "GEN-SAME-ID") || hasCode(f, "PE-TS0") && !hasCode(f, "GEN-DUP")
	if f.Kind == catalog.KindPE {
		p.link = ids.DebugID
	}
	if len(f.Keys) > 0 {
		p.key = f.Keys[0]
	}
	if f.Kind == catalog.KindBreakpad {
		p.name = cmp.Or(p.key.Name, p.name)
	}
	p.stem, p.platform = catalog.Stem(p.name), platform{systemOf(f.Kind, p.name, ids), ids.Arch}
	p.image = f.Kind == catalog.KindPE || f.Kind == catalog.KindWasm || f.Kind != catalog.KindPDB && p.key.Artifact == symid.Executable
	if id, err := symid.ParseDebugID(ids.DebugID); err == nil {
		p.addWants(id, ids)
	} else if f.Kind == catalog.KindPE && ids.CodeID != "" {
		p.id, p.wants = withoutPDB+ids.CodeID+p.stem, []symid.Key{p.key}
		if strings.HasPrefix(ids.CodeID, "00000000") { // without a timestamp, all builds of one size share the id
			p.id, p.wants = withoutPDB+f.SHA256.String(), nil
		}
	}
	for _, x := range f.Findings {
		p.addFinding(x)
	}
	module := path.Join(path.Dir(p.path), p.name) // a Breakpad file has the name of its module
	p.runtime = validate.RuntimeKind(module, p.system == dotNET, f.Findings)
	return p
}

// withoutPDB begins the id of a PE image that names no PDB.
const withoutPDB = "image "

func (p *part) addWants(id symid.DebugID, ids catalog.IDs) {
	build, _ := symid.ParseBuildID(ids.BuildID) // only ELF and WebAssembly have one
	switch {
	case p.system == dotNET:
		id.Age = symid.PortableAge
		if p.image {
			p.wants = []symid.Key{symid.PDBKey(p.stem+".pdb", id)}
		} else {
			p.wantPDB(p.name, id)
		}
	case p.system == windows:
		p.wantPDB(p.stem+".pdb", id)
	case p.kind == catalog.KindELF:
		p.wants = []symid.Key{symid.BuildIDKey(build, symid.Debuginfo, ""), symid.BreakpadKey(p.name, id)}
	case p.kind == catalog.KindMachO:
		p.wants = []symid.Key{symid.MachOKey(id.GUID, symid.Debuginfo, ""), symid.BreakpadKey(p.name, id)}
	case p.kind == catalog.KindWasm:
		p.wants = []symid.Key{symid.WasmKey(p.name, build)}
	}
}

func (p *part) wantPDB(name string, id symid.DebugID) {
	p.wants = []symid.Key{symid.PDBKey(name, id), symid.MSFZKey(name, id), symid.BreakpadKey(name, id)}
	if id.Age == symid.PortableAge {
		p.system, id.Age = dotNET, 1 // the age in the assembly
	}
	p.id = id.String()
}

// addFinding reads what only the findings record, such as the name of the PDB of an image.
func (p *part) addFinding(x catalog.Finding) {
	p.corrupt = p.corrupt || isError(x) && validate.HasTrait(x.Code, validate.Lost|validate.Unreadable)
	p.excused = p.excused || validate.IsExcused(x) || validate.IsFoundElsewhere(x)
	switch {
	case x.Code == catalog.CodeAltLink:
		p.dwz = x.NeededKeys()
	case validate.HasTrait(x.Code, validate.OwnDebugInfoMissing):
		p.needsLines = p.needsLines || x.Code == validate.CodeNoLines && isError(x)
		p.noCode = p.noCode || x.Reason() == catalog.ReasonNoCode
		elsewhere := x.NeededKeys()
		p.warned = p.warned || x.Severity != catalog.Info || validate.IsExcused(x) || len(elsewhere) > 0
		if name, id, ok := x.MissingPDB(); ok {
			p.wantPDB(name, id)
			p.warned = true // even for an info: the .NET launcher App.exe must not be paired with App.pdb
		}
		for _, k := range elsewhere {
			if k.Kind != symid.KindPDB {
				continue
			}
			if id, err := symid.ParseDebugID(k.StoreID()); err == nil {
				p.wantPDB(k.Name, id)
			}
		}
	}
}

// pairReadyToRun gives an assembly with native code the id of its portable PDB. The catalog has only the id of the first record of
// an image, which may name a PDB for the native code. The validation has compared the other record.
func (c *content) pairReadyToRun() {
	debug, portable := map[string]bool{}, map[string]part{}
	for _, p := range c.parts {
		debug[p.id] = debug[p.id] || !p.image
		if p.kind == catalog.KindPortablePDB && p.id != "" {
			portable[p.stem], portable[path.Dir(p.path)+"/"+p.stem] = p, p
		}
	}
	for i := range c.parts {
		p := &c.parts[i]
		pdb, ok := portable[path.Dir(p.path)+"/"+p.stem]
		if !ok {
			pdb, ok = portable[p.stem]
		}
		if ok && p.kind == catalog.KindPE && p.id != "" && !p.warned && !debug[p.id] && !strings.HasPrefix(p.id, withoutPDB) {
			p.id, p.wants = pdb.id, pdb.wants
		}
	}
}

func (c *content) programs() []*program { return join([]*content{c}) }
