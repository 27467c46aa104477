package catalog

// FindingFacts are what programs need to know about a finding besides its code and its links, so that they never read its message. The
// catalog stores them from feature level 18 on. Read them with the methods of Finding, which also handle older findings.
type FindingFacts struct {
	// Typed says that the facts and the links are complete, even where they are empty. Without it, old_texts.go decodes them.
	Typed bool `json:"typed,omitempty"`

	Reason    Reason  `json:"reason,omitempty"`
	Variant   Variant `json:"variant,omitempty"`
	DebugFile string  `json:"debug_file,omitempty"` // the name of the debug file that a binary refers to, or its CodeAlias

	// NotRuntime says that a file has the name of a runtime library, such as System.Shop.dll, but another publisher.
	NotRuntime bool `json:"not_runtime,omitempty"`
	// Brief can replace the Text of the message where its details would not help to correct the fault.
	Brief string `json:"brief,omitempty"`

	// AdviceBytes is the length of the advice near the end of the message, or -1 if there is none. It is stored from feature level 21 on.
	AdviceBytes int `json:"advice_bytes,omitzero"`
	// Accept has the arguments of the `symkeep release accept` command that follows the advice. It is stored from level 21 on.
	Accept string `json:"accept,omitzero"`
}

// A Reason says why a finding has another severity than its code usually has.
type Reason string

// The reasons. Their values are stored. All but the last two make a finding informational.
const (
	ReasonLauncher      Reason = "launcher"       // the file is the .NET launcher
	ReasonRuntime       Reason = "runtime"        // a runtime library, or another launcher
	ReasonBundled       Reason = "bundled"        // a dependency inside a single-file application
	ReasonSystem        Reason = "system"         // an operating system library
	ReasonWaiver        Reason = "waiver"         // the product has accepted the gap
	ReasonBuildSystem   Reason = "build-system"   // the file belongs to the build system
	ReasonScratchFile   Reason = "scratch-file"   // the same, and it is not served
	ReasonBundledUnused Reason = "bundled-unused" // a bundled dependency that is not served
	ReasonSameCode      Reason = "same-code"      // debuggers get another file with the same code
	ReasonNoCode        Reason = "no-code"        // the binary has no code, so it needs no debug information
	ReasonNothingServed Reason = "nothing-served" // the finding is an error, because the package has no file that can be served
	ReasonNoLines       Reason = "no-lines"       // the finding is an error, because no binary in the package has line information
)

// A Variant tells apart the meanings of a code that has several.
type Variant string

// VariantNoDebugFile says that a binary has no debug information because its debug file is not in the package.
const VariantNoDebugFile Variant = "no-debug-file"

// NewFinding returns a finding whose facts and links are complete once the caller has set those that apply.
func NewFinding(code string, severity Severity, message string) Finding {
	return Finding{Code: code, Severity: severity, Message: message, Facts: FindingFacts{Typed: true}}
}

func (f Finding) facts() FindingFacts {
	if f.Facts.Typed {
		return f.Facts
	}
	return decodeOldFacts(f)
}

// Reason returns why the finding has another severity than usual, or "".
func (f Finding) Reason() Reason { return f.facts().Reason }

// Variant returns the meaning of the finding if its code has several, or "".
func (f Finding) Variant() Variant { return f.facts().Variant }

// DebugFile returns the name of the debug file that the finding is about, or "".
func (f Finding) DebugFile() string { return f.facts().DebugFile }

// SaysNotRuntime reports whether the finding is about a file that only has the name of a runtime library.
func (f Finding) SaysNotRuntime() bool { return f.facts().NotRuntime }

// ExcusesThirdPartyFile reports whether a finding is informational because the user ships its file, but has not built it. The state
// machine depends on the result.
func (f Finding) ExcusesThirdPartyFile() bool {
	if f.Severity != Info {
		return false
	}
	reason := f.Reason()
	return reason == ReasonLauncher || reason == ReasonRuntime || reason == ReasonBundled
}
