package validate

import "symkeep/internal/catalog"

// reasonClauses explain the reasons in messages.
var reasonClauses = map[catalog.Reason]string{
	catalog.ReasonLauncher:      "this is normal for the .NET launcher",
	catalog.ReasonRuntime:       "this is normal for a runtime library",
	catalog.ReasonBundled:       "this is allowed for a dependency inside a single-file application",
	catalog.ReasonSystem:        "this is normal for a system library",
	catalog.ReasonWaiver:        "the product has accepted this gap",
	catalog.ReasonBuildSystem:   "no action is needed, because the file belongs to the build system",
	catalog.ReasonScratchFile:   "this build system file is not served",
	catalog.ReasonBundledUnused: "this bundled file is not served",
	catalog.ReasonSameCode:      "debuggers get that file, which has the same code",
	catalog.ReasonNoCode:        "this is normal for a binary without code",
	catalog.ReasonNothingServed: "this is an error because no file in the package can be served",
}

// addReason records why a finding has another severity than usual.
func addReason(f *catalog.Finding, reason catalog.Reason) {
	f.Facts.Reason = reason
	f.AddClause(reasonClauses[reason])
}

// makeInfo lowers the severity of a finding, and replaces its advice with the reason why no action is needed.
func makeInfo(f *catalog.Finding, reason catalog.Reason) {
	old := f.Reason()
	saysTheSame := old == catalog.ReasonRuntime && reason == catalog.ReasonSystem
	if old == catalog.ReasonNothingServed || saysTheSame {
		f.RemoveClause(reasonClauses[old])
	}
	f.Severity, f.Policy = catalog.Info, ""
	f.SetParts(catalog.MessageParts{Text: f.Parts("").Text})
	addReason(f, reason)
}
