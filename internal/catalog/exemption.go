package catalog

// An Exemption says why a binary does not need debug information. Package exempt decides that.
type Exemption string

// The exemptions. Their values appear in JSON.
const (
	NotExempt     Exemption = ""
	ExemptRuntime Exemption = "runtime" // a runtime library or a launcher, which comes with a toolchain
	ExemptWaiver  Exemption = "waiver"  // the product has accepted the gap
	ExemptSystem  Exemption = "system"  // an operating system library, which was pushed only for its unwind information
)
