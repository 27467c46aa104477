package catalog

import (
	"slices"
	"strconv"
	"strings"

	"symkeep/internal/symid"
	"symkeep/internal/sys/lazyre"
)

// This is the only file that reads the words of our own messages, and a lint test enforces that. It decodes two kinds of text: what
// earlier releases have stored, and what a node or a client of the previous release sends.

// oldKinds are the texts with which the previous release ends its errors.
var oldKinds = []string{"invalid", "conflicting state", "unavailable for now", "refused: authentication or permission"}

// OldErrorText returns the text of an error that a node of the previous release has sent, without its kind.
func OldErrorText(message string) string {
	for _, kind := range oldKinds {
		if text, found := strings.CutSuffix(message, ": "+kind); found {
			return text
		}
	}
	return message
}

// SaysNoSuchRoute reports whether the message of a not_found response is about the route of the request. The previous release sends
// and looks for these words, and has no code for them.
func SaysNoSuchRoute(message string) bool { return strings.Contains(message, "no such route") }

var levelInRefusal = lazyre.New(`the cluster uses (\d+):`)

// LevelInRefusal returns the cluster's feature level from the text with which a leader of any release refuses an outdated node.
func LevelInRefusal(refusal string) (level int, found bool) {
	match := levelInRefusal().FindStringSubmatch(refusal)
	if match == nil {
		return 0, false
	}
	level, err := strconv.Atoi(match[1])
	return level, err == nil
}

// The catalog stores only a code and a text for an alarm. These words tell apart the causes that share a code, so they must not change.
const (
	NotBackingUpPrefix = "not backing up: "
	MiscountedText     = "the catalog's counters are wrong"
)

// IsAboutNotBackingUp reports whether an alarm says that the cluster has stopped its backups.
func (a Alarm) IsAboutNotBackingUp() bool { return strings.HasPrefix(a.Text, NotBackingUpPrefix) }

// IsAboutCounters reports whether an alarm says that a catalog's counters differ from its rows.
func (a Alarm) IsAboutCounters() bool { return strings.Contains(a.Text, MiscountedText) }

// OldRefusal returns an error that an earlier release has written to the audit log, without its kind and its advice for commands.
func OldRefusal(message string) string {
	reason, _, _ := strings.Cut(OldErrorText(message), ": set SYMKEEP_TOKEN")
	return reason
}

// NoBuildID begins the problem of a module whose file has no ID, as opposed to a crash that omits it. Links to crashes contain these
// words, and the previous release sends and looks for them.
const NoBuildID = "the module has no build ID"

// SaysNoBuildID reports whether the problem of a module is that its file has no ID.
func SaysNoBuildID(problem string) bool { return strings.HasPrefix(problem, NoBuildID) }

// SaysOnlyNoBuildID is SaysNoBuildID for a problem without details or advice.
func SaysOnlyNoBuildID(problem string) bool { return problem == NoBuildID }

// decodeOldParts splits the message of a finding at its punctuation. Below feature level 21, the catalog does not store where the advice is.
func decodeOldParts(message string) MessageParts {
	message = strings.TrimSpace(message)
	i := strings.LastIndex(message, ". ")
	endsWithSentence := strings.HasSuffix(message, ".") && !strings.HasSuffix(message, "...")
	if i < 0 || !endsWithSentence {
		return MessageParts{Text: message}
	}
	parts := MessageParts{Text: message[:i], Advice: message[i+2 : len(message)-1]}
	advice, command, _ := strings.Cut(parts.Advice, beforeAccept)
	if arguments, found := strings.CutSuffix(command, afterAccept); found && advice+AcceptPlaceholder != parts.Advice {
		parts.Advice, parts.Accept = advice, arguments
	}
	return parts
}

// Below feature level 17, the catalog stores a finding without its FindingLinks, and below level 18 without its FindingFacts. The code
// below recovers them from the message. The state machine replays old logs with these results, so they must never change.

var (
	foundElsewhere = lazyre.New(`(?:: needs|, and) (.+?), which is in (?:package [0-9A-Z]{26}|another product)`)
	missingDWZ     = lazyre.New(` with build id ([0-9a-f]+), which is not in the package`)
	missingPDB     = lazyre.New(`: needs (.+) ([0-9A-F]{32})-([0-9a-f]+)( \(portable\))?, which is not in the package`)
	namedPackage   = lazyre.New(`package ([0-9A-Z]{26})`)
	namedHolder    = lazyre.New(`, which is in package [0-9A-Z]{26}`)
	namedOrigin    = lazyre.New(`: [^:]* is from .* \(package [0-9A-Z]{26}\)[^;]*;`)
	quotedBytes    = lazyre.New(`: it starts with the bytes [0-9a-f]*`)
	truncatedFile  = lazyre.New(`: the file is cut off: ([^;]* bytes); `)
)

// oldReasons has the clause with which the text of a finding ends, for each reason.
var oldReasons = map[string]Reason{
	"this is normal for the .NET launcher":                              ReasonLauncher,
	"this is normal for a runtime library":                              ReasonRuntime,
	"this is allowed for a dependency inside a single-file application": ReasonBundled,
	"this is normal for a system library":                               ReasonSystem,
	"the product has accepted this gap":                                 ReasonWaiver,
	"no action is needed, because the file belongs to the build system": ReasonBuildSystem,
	"this build system file is not served":                              ReasonScratchFile,
	"this bundled file is not served":                                   ReasonBundledUnused,
	"debuggers get that file, which has the same code":                  ReasonSameCode,
	"this is normal for a binary without code":                          ReasonNoCode,
}

// oldDebugFiles has the texts before and at the end of the name of a debug file in a message.
var oldDebugFiles = [][2]string{
	{` its debug file is "`, `"`}, {` its debug link names "`, `"`}, {`: needs "`, `"`}, {` was linked with `, `.pdb `},
}

func decodeOldFacts(f Finding) FindingFacts {
	says := func(text string) bool { return strings.Contains(f.Message, text) }
	facts := FindingFacts{Typed: true, DebugFile: decodeOldDebugFile(f)}
	if i := strings.LastIndex(f.Message, "; "); i >= 0 {
		facts.Reason = oldReasons[f.Message[i+2:]]
	}
	if facts.Reason == "" && says("; this is an error because no file in the package can be served") {
		facts.Reason = ReasonNothingServed
	}
	facts.NotRuntime = says("; despite its name, the file is not a runtime library")
	lacksDebugFile := says(" is not in the package") || says(": no dSYM for ") || says(": found no .debug_info")
	if lacksDebugFile && slices.Contains(oldNoDebugFileCodes, f.Code) {
		facts.Variant = VariantNoDebugFile
	}
	if m := truncatedFile().FindStringSubmatch(f.Message); m != nil {
		facts.Brief = "the file is truncated: " + m[1]
	}
	return facts
}

var oldNoDebugFileCodes = []string{"GEN-NOLINES", "PE-PDB-MISSING", "ELF-NODEBUG", "ELF-DLINK-MISSING", "MO-DSYM-MISSING", "WASM-NODBG"}

func decodeOldDebugFile(f Finding) string {
	if name := f.links().PDBName; name != "" {
		return name
	}
	for _, around := range oldDebugFiles {
		_, rest, _ := strings.Cut(f.Message, around[0])
		if name, _, ok := strings.Cut(rest, around[1]); ok {
			return name + strings.TrimRight(around[1], `" `)
		}
	}
	return ""
}

func decodeOldLinks(f Finding) (links FindingLinks) {
	if strings.Contains(f.Message, ", which is ") {
		links = decodeOldNeeds(f)
	}
	for _, m := range namedPackage().FindAllStringSubmatch(f.Message, -1) {
		links.Packages.Add(m[1])
	}
	if links.Packages == "" {
		return links
	}
	redacted := namedOrigin().ReplaceAllString(f.Message, ":")
	if f.Code == CodeAltLink {
		redacted = namedHolder().ReplaceAllString(redacted, ", which is in another product")
	}
	if !namedPackage().MatchString(redacted) {
		links.Redacted = redacted
	}
	return links
}

func decodeOldNeeds(f Finding) (links FindingLinks) {
	if m := missingDWZ().FindStringSubmatch(f.Message); m != nil && f.Code == CodeAltLink {
		links.Needs.Add("buildid/" + m[1] + "/debuginfo")
	}
	for _, m := range foundElsewhere().FindAllStringSubmatch(f.Message, -1) {
		links.Needs.Add(m[1])
	}
	m := missingPDB().FindStringSubmatch(f.Message)
	if m == nil {
		return links
	}
	id, err := symid.ParseDebugID(m[2] + m[3])
	if m[4] != "" {
		id.Age = symid.PortableAge
	}
	if err == nil {
		links.PDBName, links.PDBID = m[1], id.String()
	}
	return links
}

// DemotedFor returns the other product if the finding says that a file has lost a key or its rank, as below feature level 14.
func (f Finding) DemotedFor() (product string, ok bool) {
	if f.Facts.Typed || f.Code != CodeOwner || !strings.HasPrefix(f.Message, "not served: ") || strings.HasPrefix(f.Message, "not served: the source file ") {
		return "", false
	}
	_, rest, _ := strings.Cut(f.Message, " belongs to product ")
	quoted, _ := strconv.QuotedPrefix(rest)
	product, _ = strconv.Unquote(quoted)
	return product, true
}

// KindOfPin returns the kind of a pin. Older exports have only its description.
func KindOfPin(kind PinKind, description string) PinKind {
	switch {
	case kind != "" || description == "":
		return kind
	case strings.HasPrefix(description, "pinned by its tag "):
		return PinTag
	case strings.HasPrefix(description, "part of the release "):
		return PinRelease
	}
	return PinManual
}

// WithoutContent returns a finding without the first bytes of an unknown file, which earlier versions have quoted.
func (f Finding) WithoutContent() Finding {
	if f.Code == "GEN-UNKNOWN" {
		f.Message = quotedBytes().ReplaceAllString(f.Message, "")
	}
	return f
}
