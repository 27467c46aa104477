package validate

import (
	"slices"
	"strings"

	"symkeep/internal/catalog"
	"symkeep/internal/symid"
	"symkeep/internal/validate/exempt"
	"symkeep/internal/validate/runtimes"
)

// CodeNoLines is the check that `--require lines` denies. Which other code a program without
// line information gets depends on its format and on how it was built; this one covers all of
// them. It is made only where a policy denies it, or where no binary has lines: see somelines.go.
const CodeNoLines = "GEN-NOLINES"

// A program is code that should have line information: an image, or one slice of a Mach-O
// file.
type program struct {
	Debug string      // debug id; empty if it has none
	Keys  []symid.Key // under which debuggers find the lines, if another file has them
	Lines bool        // the file itself has the lines
	Named bool        // the file names its functions, more than those it exports
	Go    bool        // the Go linker wrote the file

	// Runtime says that startup code or the standard library of the toolchain has line
	// information, and nothing else.
	Runtime bool
	// NoCode says that the image has only resources or types, so neither it nor its PDB can have lines.
	NoCode bool
}

// noLines has the code of each format for a program that has names and no lines.
var noLines = map[catalog.FileKind]string{
	catalog.KindELF: "ELF-NOLINES", catalog.KindPE: "PE-NOLINES", catalog.KindMachO: "MO-NOLINES", catalog.KindWasm: "WASM-NOLINES",
}

// debugMissing lists the codes that say that a program lacks debug data. A file gets one of
// them, or one about lines.
var debugMissing = codesWith(ExplainsNoLines)

// replaced has, for codes about lines, the finding that they make superfluous because they
// know the cause.
var replaced = map[string]string{"ELF-GO": "ELF-NODEBUG", "PE-NOLINES": "PE-NODEBUG-LINK", "MO-NOLINES": "MO-DSYM-MISSING"}

// checkLines is GEN-NOLINES, the codes of noLines, and ELF-GO: no file of the package has
// the source lines of a program.
func checkLines(p *pkg) error {
	x := indexLines(p)
	launchers, err := p.findLaunchers(x)
	if err != nil {
		return err
	}
	excusesRuntimes := p.excusesRuntimes()
	pyInstaller, xcodeStubs := p.findPyInstallerLaunchers(), p.findXcodeStubs()
	for _, s := range p.subjects {
		without := slices.DeleteFunc(slices.Clone(s.programs), func(g program) bool { return g.Lines || g.NoCode || x.has(s, g) })
		lacksDebugInfo := len(without) > 0 || s.hasFound(debugMissing...)
		binary := exempt.Binary{Runtime: s.runtimeKind(), HasLines: !lacksDebugInfo}
		if launchers[s] || pyInstaller[s.Path] || xcodeStubs[s] {
			binary.Runtime = runtimes.Launcher
		}
		isExempt := lacksDebugInfo && exempt.Of(binary) != catalog.NotExempt
		switch {
		case s.ignored:
		case isExempt && launchers[s]:
			p.excuseMissingLines(s, without, x, catalog.ReasonLauncher)
		case isExempt && excusesRuntimes:
			p.excuseMissingLines(s, without, x, catalog.ReasonRuntime)
		case !s.failed() && slices.ContainsFunc(s.programs, func(g program) bool { return g.NoCode }):
			p.excuseMissingLines(s, nil, x, catalog.ReasonNoCode)
			p.needs = slices.DeleteFunc(p.needs, func(n Need) bool { return n.File == s.No && !p.denies(n.Code) })
		case slices.ContainsFunc(s.Keys, func(k catalog.RankedKey) bool { return x.noCode[k.Key.Index()] }):
			p.drop(s, debugMissing...)
		case p.denies(CodeNoLines) && s.lacksIDForLines():
			s.requireID()
		case p.denies(CodeNoLines):
			if len(without) > 0 || x.loneHalf(s) {
				p.requireLines(s, without)
			}
		default:
			if len(without) > 0 {
				p.warnOfLines(s, without, x)
			}
			if !s.BuildSystem && exempt.Of(binary) == catalog.NotExempt {
				p.survey.add(s, without, x)
			}
		}
		s.noteMisleadingName()
	}
	return nil
}

// missingIDCode returns the code of the finding that s, or one of its slices, has no usable ID. It is empty if there is none.
func (s *subject) missingIDCode() string {
	for _, l := range s.found {
		tooLongForKey := l.Code == "ELF-ID-SIZE" && len(s.Keys) == 0
		if tooLongForKey || HasTrait(l.Code, Unserved) {
			return l.Code
		}
	}
	return ""
}

// lacksIDForLines reports whether s is a binary or a debug file that debuggers cannot request.
func (s *subject) lacksIDForLines() bool {
	if f, ok := s.facts.(*elfFacts); ok && f.isDartForApple() { // its binary gets its lines from a dSYM
		return false
	}
	return s.missingIDCode() != "" && (len(s.programs) > 0 || s.quality[catalog.QualityLines])
}

// requireID reports a file without an ID. It records no Need, because no other package can help.
func (s *subject) requireID() {
	advice := s.advice(s.missingIDCode())
	s.addWithAdvice(catalog.Warning, CodeNoLines, 0, "debuggers cannot fetch line information for a file without a usable ID", advice)
}

// addMissingLines reports that s has no line information, with advice that fits the cause. The finding takes the facts and links of
// cause, which is what text describes.
func (s *subject) addMissingLines(code, text string, cause catalog.Finding) {
	if slices.ContainsFunc(s.found, func(l located) bool { return l.dwarf6 }) {
		s.addWithAdvice(catalog.Warning, code, 0, "no line information in a supported DWARF version", dwarf6Advice)
		return
	}
	advice := s.advice(code)
	if code == CodeNoLines && targetAdvice[s.target()][code] == "" {
		advice = s.adviceOnLines(cause) + thirdPartyAdvice
	}
	s.addWithAdvice(catalog.Warning, code, 0, text, advice)
	f := s.last()
	f.Links, f.Facts.Variant, f.Facts.DebugFile = cause.Links, cause.Variant(), cause.DebugFile()
}

// adviceOnLines says how to get line information with the toolchain that has built s.
func (s *subject) adviceOnLines(cause catalog.Finding) string {
	switch {
	case slices.ContainsFunc(s.programs, func(g program) bool { return g.Go }):
		return "Remove -s and -w from -ldflags"
	case s.isAssembly() || s.Kind == catalog.KindPortablePDB:
		return "Build with DebugType=portable, and push the PDB"
	case s.Kind == catalog.KindMachO:
		return "Compile with -g, and push the dSYM"
	case s.Kind == catalog.KindPDB || s.Kind == catalog.KindPE && strings.HasSuffix(symid.Fold(cause.DebugFile()), ".pdb"):
		return "Compile with /Zi, and push the PDB"
	case s.Kind == catalog.KindPE:
		return "Compile with /Zi and push the PDB, or compile with -g for MinGW"
	}
	return "Compile with -g, and push the unstripped binary or its debug file"
}

// requireLines reports a program that has no lines under the one code for all formats.
func (p *pkg) requireLines(s *subject, without []program) {
	text, cause := s.whyNoLines(without)
	p.drop(s, append([]string{"MO-OSO"}, debugMissing...)...)
	s.addMissingLines(CodeNoLines, text, cause)
	p.needLines(s, CodeNoLines, without)
}

// whyNoLines returns the text of CodeNoLines, which includes what other checks found out about the missing debug data.
func (s *subject) whyNoLines(without []program) (text string, cause catalog.Finding) {
	reason, cause := " in the package", catalog.NewFinding("", "", "")
	ref := slices.IndexFunc(s.Refs, func(r Ref) bool { return r.Kind == RefPDB || r.Kind == RefPortablePDB || r.Kind == RefDebugLink })
	missing := slices.IndexFunc(s.found, func(l located) bool { return slices.Contains(debugMissing, l.Code) })
	switch {
	case missing >= 0:
		cause = s.found[missing].Finding
		reason = ": " + cause.Parts(s.name).Text
	case len(without) > 0 && without[0].Runtime:
		reason = ", except for the toolchain's own libraries"
	case ref >= 0 && s.Refs[ref].Name != "" && len(s.Refs[ref].Name) <= mostMessage:
		cause.Facts.DebugFile = s.Refs[ref].Name
		reason += "; its debug file is " + quote(s.Refs[ref].Name)
	}
	return "no line information" + reason, cause
}

// warnOfLines reports a program that names its functions and has no lines, unless a finding
// says already that its debug data is missing.
func (p *pkg) warnOfLines(s *subject, without []program, x *lineIndex) {
	code, text := noLines[s.Kind], "has function names, but no line information"
	named := slices.ContainsFunc(without, func(g program) bool { return g.Named || s.Kind == catalog.KindELF && x.named[g.Debug] })
	switch {
	case without[0].Go && s.Kind == catalog.KindELF:
		code, text, named = "ELF-GO", "a Go binary without DWARF, so debuggers show no lines or variables, although stack traces get lines from Go's own table", true
	case without[0].Runtime:
		text = "has line information only for the toolchain's own libraries"
	}
	if !named || s.failed() || s.unserved() { // damage may have hidden the lines
		return
	}
	p.drop(s, replaced[code])
	if !s.hasFound(debugMissing...) {
		s.addMissingLines(code, text, catalog.Finding{})
		p.needLines(s, code, without)
	}
}

// needLines notes which files would have the lines of programs.
func (p *pkg) needLines(s *subject, code string, without []program) {
	for i, g := range without {
		for _, k := range g.Keys {
			if k.Valid() == nil {
				p.needs = append(p.needs, Need{File: s.No, Code: code, Key: k, Part: i, Lines: true})
			}
		}
	}
}

// denies reports whether the policy makes a finding of code an error.
func (p *pkg) denies(code string) bool { return slices.Contains(p.policy.Deny, code) }

// drop removes findings of s that another one replaces. Errors stay, and what the policy makes
// one.
func (p *pkg) drop(s *subject, codes ...string) {
	gone := func(code string) bool { return slices.Contains(codes, code) && !p.denies(code) && !s.hasError(code) }
	p.needs = slices.DeleteFunc(p.needs, func(n Need) bool { return n.File == s.No && gone(n.Code) })
	s.found = slices.DeleteFunc(s.found, func(l located) bool { return gone(l.Code) })
}

func (s *subject) hasFound(codes ...string) bool {
	return slices.ContainsFunc(s.found, func(l located) bool { return slices.Contains(codes, l.Code) })
}

func (s *subject) hasError(code string) bool {
	return slices.ContainsFunc(s.found, func(l located) bool { return l.Code == code && l.Severity == catalog.Error })
}

// A lineIndex holds what leads to the files of a package that have line information.
type lineIndex struct {
	keys  map[symid.IndexKey]bool
	ids   map[string][]string // by debug ID, which Breakpad files share with programs: the fullBuildID of each file
	links map[uint32]bool     // CRC-32 of the PE debug files that are served for a debug link
	named map[string]bool     // debug ids of files with function names, with or without lines
	whole map[string]bool     // debug ids of programs

	noCode map[symid.IndexKey]bool // keys of the PDBs of images without code
}

func indexLines(p *pkg) *lineIndex {
	x := &lineIndex{
		keys: map[symid.IndexKey]bool{}, ids: map[string][]string{}, links: map[uint32]bool{},
		named: map[string]bool{}, whole: map[string]bool{}, noCode: map[symid.IndexKey]bool{},
	}
	for _, s := range p.subjects {
		if s.ignored {
			continue
		}
		for _, id := range s.IDs {
			x.named[id.DebugID] = x.named[id.DebugID] || s.quality[catalog.QualityPublic]
		}
		for _, g := range s.programs {
			x.whole[g.Debug] = true
			for _, k := range g.Keys {
				x.noCode[k.Index()] = g.NoCode
			}
		}
		if !s.quality[catalog.QualityLines] {
			continue
		}
		if sum, linked := p.sums[s]; linked && s.Kind == catalog.KindPE {
			x.links[sum] = true
		}
		if len(s.programs) > 0 { // a slice may have lines, and another one none
			for _, g := range s.programs {
				if g.Lines {
					x.ids[g.Debug] = append(x.ids[g.Debug], s.fullBuildID())
				}
			}
			continue
		}
		for _, id := range s.IDs {
			x.ids[id.DebugID] = append(x.ids[id.DebugID], s.fullBuildID())
		}
		for _, k := range s.Keys {
			x.keys[k.Key.Index()] = true
		}
	}
	delete(x.ids, "")
	delete(x.named, "")
	return x
}

// has reports whether another file of the package has the lines of g, a program of s.
func (x *lineIndex) has(s *subject, g program) bool {
	if own := s.fullBuildID(); own != "" {
		// A Breakpad file may record only the start of the build ID, or none of it.
		return slices.ContainsFunc(x.ids[g.Debug], func(other string) bool { return strings.HasPrefix(own, other) })
	}
	return len(x.ids[g.Debug]) > 0 ||
		slices.ContainsFunc(g.Keys, func(k symid.Key) bool { return x.keys[k.Index()] }) ||
		slices.ContainsFunc(s.Refs, func(r Ref) bool { return r.Kind == RefDebugLink && x.links[r.CRC32] })
}

// fullBuildID returns the build ID in hex if it is longer than the 16 bytes that a debug ID contains. The rest matters, because BOLT
// changes only the last bit.
func (s *subject) fullBuildID() string {
	if len(s.IDs) == 0 || len(s.IDs[0].CodeID) <= 2*len(symid.GUID{}) {
		return ""
	}
	return strings.ToLower(s.IDs[0].CodeID)
}

// loneHalf reports whether s is a PDB, a debug file or a Breakpad file without line information, and
// the package has neither its program nor another file with the lines. It stands for the program
// then.
func (x *lineIndex) loneHalf(s *subject) bool {
	known := func(id catalog.IDs) bool { return x.whole[id.DebugID] || len(x.ids[id.DebugID]) > 0 }
	if len(s.programs) > 0 || s.quality[catalog.QualityLines] || slices.ContainsFunc(s.IDs, known) {
		return false
	}
	if s.Kind == catalog.KindBreakpad {
		return s.quality[catalog.QualityPublic]
	}
	if f, ok := s.facts.(*elfFacts); ok {
		return f.split && f.text != nil && s.quality[catalog.QualityPublic]
	}
	return s.hasFound("PDB-NOLINES", "PDB-STRIPPED", "PPDB-NODOC")
}
