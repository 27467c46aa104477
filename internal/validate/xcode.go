package validate

import (
	"slices"

	"symkeep/internal/catalog"
	"symkeep/internal/symid"
	"symkeep/internal/validate/runtimes"
)

// findXcodeStubs returns the stub executables of Xcode's Debug builds, and their dSYMs.
func (p *pkg) findXcodeStubs() map[*subject]bool {
	var paths []string
	factsOf(p, func(s *subject, _ *machoFacts) { paths = append(paths, s.Path) })
	isStub := runtimes.XcodeStubs(paths)
	uuids := map[symid.GUID]bool{}
	factsOf(p, func(s *subject, f *machoFacts) {
		for _, sl := range f.slices {
			uuids[sl.uuid] = uuids[sl.uuid] || isStub[s.Path]
		}
	})
	stubs := map[*subject]bool{}
	factsOf(p, func(s *subject, f *machoFacts) {
		stubs[s] = slices.ContainsFunc(f.slices, func(sl machoSlice) bool { return uuids[sl.uuid] })
	})
	return stubs
}

// excuseEmptyDSYMs makes MO-DSYM-EMPTY informational for the binaries that Xcode adds to an app. It writes a dSYM for them too.
func excuseEmptyDSYMs(p *pkg) error {
	stubs := p.findXcodeStubs()
	factsOf(p, func(s *subject, f *machoFacts) {
		if !f.dsym || !stubs[s] && s.runtimeKind() == runtimes.None {
			return
		}
		for i := range s.found {
			if found := &s.found[i].Finding; found.Code == "MO-DSYM-EMPTY" {
				makeInfo(found, catalog.ReasonRuntime)
			}
		}
	})
	return nil
}
