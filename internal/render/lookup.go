package render

import (
	"slices"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/internal/render/remedy"
)

// A Lookup is a module or a key with its answer, as the page Find and the command `symkeep find` show it. Its texts begin in
// lower case, like the texts of the API.
type Lookup struct {
	Name    string
	Key     *api.FindResponse // nil if the module has no key
	Role    api.KeyRole
	Problem string // reason why the module has no key

	Parts  api.Advisory // as in api.ModuleReport
	Waived bool         // likewise
}

func newLookup(name string, m *api.ModuleReport) Lookup {
	return Lookup{Name: name, Problem: m.Problem, Parts: m.Parts, Waived: m.Waived}
}

// State returns the answer in one or two words.
func (l Lookup) State() string {
	switch a := l.Key; {
	case a == nil:
		return "unknown"
	case a.Answer == api.AnswerUpstream:
		return "served by " + a.Upstream
	case a.IsServed():
		return "served"
	case a.Answer == api.AnswerNeverSeen && len(a.Near) > 0:
		return "near miss"
	case a.Answer == api.AnswerNeverSeen:
		return "missing"
	default:
		return string(a.Answer)
	}
}

// VendorState is State for a module of the system, which can only come from an upstream.
func (l Lookup) VendorState() string {
	if l.IsWaived() && (l.Key == nil || !l.Key.IsServed()) {
		return "accepted gap"
	}
	if l.Key != nil && UpstreamCell(l.Key.Upstreams) != "" {
		return UpstreamCell(l.Key.Upstreams)
	}
	return l.PlainState()
}

// PlainState is like State, but describes a near miss in words that need no explanation.
func (l Lookup) PlainState() string {
	switch {
	case l.Role == api.KeyDebug && l.hasOtherArtifact():
		return "binary only"
	case l.Role == api.KeyImage && l.hasOtherArtifact():
		return "debug info only"
	case l.Key != nil && l.Key.Answer == api.AnswerNeverSeen:
		return "missing"
	}
	return l.State()
}

// hasOtherArtifact reports whether the binary is served instead of the debug info, or the reverse.
func (l Lookup) hasOtherArtifact() bool {
	if l.Key == nil || l.Key.Answer != api.AnswerNeverSeen || len(l.Key.Near) == 0 {
		return false
	}
	return l.Key.Near[0].Relation == api.OtherArtifact && l.Key.Near[0].State == catalog.StateGood
}

// IsWaived reports whether a product has accepted that the module has no debug information.
func (l Lookup) IsWaived() bool {
	if l.Key == nil {
		return l.Waived
	}
	return l.Key.Exempt == catalog.ExemptWaiver
}

// Difference describes how a similar key differs.
func Difference(r api.Relation) string {
	return map[api.Relation]string{
		api.OtherArtifact: "the binary or debug info from the same build",
		api.OtherForm:     "the same build in another format",
		api.OtherName:     "the same file under another name",
		api.OtherAge:      "a relinked version of the same binary",
		api.OtherID:       "another build",
	}[r]
}

// Reason returns the reason why the file is not served.
func (l Lookup) Reason() string {
	a := l.Key
	switch {
	case a == nil:
		return l.Problem
	case a.IsServed():
		return ""
	case a.Answer != api.AnswerNeverSeen || a.Note != "":
		return a.Text
	case len(a.Upstreams) > 0:
		return l.notPushed() + "; " + UpstreamAnswers(a.Upstreams)
	}
	return l.notPushed()
}

// IsNeverPushed reports whether Reason can only say that nobody has uploaded the symbols.
func (l Lookup) IsNeverPushed() bool {
	a := l.Key
	isUnknown := a != nil && a.Answer == api.AnswerNeverSeen && a.Note == "" && len(a.Upstreams)+len(a.Near) == 0
	return isUnknown && !l.MayBeOutOfScope() && l.Role != api.KeyImage
}

// notPushed says what was pushed instead of a file that no package has.
func (l Lookup) notPushed() string {
	if l.MayBeOutOfScope() {
		return "not found in the products that this token can read"
	}
	if len(l.Key.Near) == 0 && l.Role == api.KeyImage {
		return "the binary was not pushed"
	}
	if len(l.Key.Near) == 0 {
		return "no symbols uploaded"
	}
	near := l.Key.Near[0]
	if near.IsFailedBuild() {
		return "the push of this build failed"
	}
	switch near.Relation {
	case api.OtherID:
		return "another build was pushed, but not this one"
	case api.OtherArtifact:
		if l.Role == api.KeyImage {
			return "the debug info was pushed, but not the binary itself"
		}
		return "the binary was pushed, but not its debug info"
	case api.OtherAge:
		return "the pushed PDB comes from a different linker run"
	default:
		return "only a similar file was pushed: " + Difference(near.Relation)
	}
}

// OtherProductAdvice is for a file that a scoped token cannot find. It is the same for every key, so it reveals nothing about other products.
const OtherProductAdvice = "if the file belongs to another product, ask an operator for a token that includes that product"

// MayBeOutOfScope reports whether the file may be in a product that the token cannot read.
func (l Lookup) MayBeOutOfScope() bool { return l.Key != nil && l.Key.Limited && len(l.Key.Near) == 0 }

// Advice returns what to do if the file is not served.
func (l Lookup) Advice() remedy.Remedy {
	switch {
	case l.Key == nil && catalog.SaysOnlyNoBuildID(l.Problem):
		return remedy.Say("link it with `-Wl,--build-id` and push that build, because only a build ID can match a crash to its symbols")
	case l.Key == nil || l.Key.IsServed():
		return remedy.Remedy{}
	case l.Key.IsUnknownBuild() && UpstreamAdvice(l.Key.Upstreams) != "":
		return remedy.Say("%s", UpstreamAdvice(l.Key.Upstreams))
	case l.Key.Answer == api.AnswerNeverSeen && l.MayBeOutOfScope() && l.Key.Remedy == "":
		return remedy.Say("%s; otherwise push its build", OtherProductAdvice)
	case l.Key.Answer == api.AnswerNeverSeen && (len(l.Key.Near) == 0 || l.Key.Near[0].Relation == api.OtherID):
		return remedy.Join("; ", remedy.Say("push the files from the build that you are debugging"), bothForms(l.Key.Remedy, l.Key.Advice))
	}
	return bothForms(l.Key.Next, l.Key.Advice)
}

// bothForms returns a text of a response as a remedy. It has a page form if the response's typed remedy is the same text.
func bothForms(text string, typed remedy.Remedy) remedy.Remedy {
	if typed.Text == text {
		return typed
	}
	return remedy.Say("%s", text)
}

// Package returns the package that the answer is about. The id is empty if there is none.
func (l Lookup) Package() (id catalog.PackageID, product, version string) {
	switch a := l.Key; {
	case a == nil, a.Answer == api.AnswerUpstream:
	case len(a.Found) > 0:
		f := a.Found[max(0, slices.IndexFunc(a.Found, func(f api.FoundFile) bool { return f.Served }))]
		return f.Candidate.Package, f.Product, f.Version
	case len(a.Waiting) > 0:
		return a.Waiting[0].Package, a.Waiting[0].Product, a.Waiting[0].Version
	case len(a.Near) > 0:
		return a.Near[0].Package, a.Near[0].Product, a.Near[0].Version
	}
	return "", "", ""
}
