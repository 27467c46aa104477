package explain

import (
	"context"
	"slices"

	"symkeep/internal/catalog"
	"symkeep/internal/validate"
	"symkeep/internal/validate/exempt"
	"symkeep/internal/validate/runtimes"
	"symkeep/raftfsm/view"
)

// PrivacyOf says which third-party servers may see a file name. The name of every pushed binary is private, unless the binary needs no
// debug information, or the name is known to be a vendor's. If the catalog cannot tell, the name is private, because a name that was sent
// cannot be taken back.
func (e *Explainer) PrivacyOf(name string) catalog.Privacy {
	if runtimes.IsWindowsName(name) {
		return catalog.NamePublic
	}
	if e.fsm.IsPrivate(name) {
		return catalog.NamePrivate
	}
	binaries, err := e.fsm.BinariesNamed(name)
	if err != nil {
		return catalog.NamePrivate
	}
	f := &finder{Explainer: e, fsm: e.fsm.Within(catalog.Scope{}), waivers: map[string]exempt.Waivers{}}
	mayBeOwn := slices.ContainsFunc(binaries.Newest, f.mayBeOwn)
	if len(binaries.Newest) == 0 && binaries.Recorded { // only its name is left to judge by
		mayBeOwn = !isNameOfRuntime(name)
	}
	if mayBeOwn || !isNameOfRuntime(name) && slices.ContainsFunc(binaries.Aliased, f.mayBeOwn) {
		return catalog.NameOfBinary
	}
	return catalog.NamePublic
}

func isNameOfRuntime(name string) bool {
	return runtimes.IsLauncherDebugFile(name) || runtimes.KindOf(runtimes.File{Path: catalog.Stem(name) + ".dll"}) != runtimes.None
}

// mayBeOwn reports whether the name of a pushed binary may be that of the user's own software.
func (f *finder) mayBeOwn(ref view.FileRef) bool {
	p, err := f.fsm.Package(ref.Package)
	if err != nil {
		return true
	}
	file, err := f.fsm.File(ref.Package, ref.No)
	if err != nil {
		return true
	}
	b := exempt.Binary{Product: p.Product, System: catalog.IsKnownSystemFile(file.Path)}
	if kind := validate.RuntimeKind(file.Path, false, file.Findings); kind != runtimes.Launcher { // a launcher has its application's name
		b.Runtime = kind
	}
	b.Waived, err = f.isWaived(context.Background(), p, file) // without the scope of a request, so that all readers get the same result
	return err != nil || exempt.Of(b) == catalog.NotExempt
}
