package api

import (
	"cmp"
	"errors"
	"slices"
	"strings"

	"symkeep/internal/catalog"
)

// NoteSeveralCrashes is in Crash.Notes if further reports follow the first one of a text.
const NoteSeveralCrashes = "the text has several crashes: the reason and the signature are those of the first, and the others appear as threads; " +
	"`symkeep symbolicate --group` groups them"

// A CrashedBuild says which version has crashed. It follows from the ids of the modules, and from the packages that have them.
type CrashedBuild struct {
	// BuildVersion is empty if no package has the build, or if Candidates has several.
	BuildVersion
	// Candidates has the versions that the modules do not tell apart, the oldest first. Of very many, it has the oldest and the newest.
	Candidates []BuildVersion `json:"candidates,omitempty"`
	// Note says why the version is unknown, or for which modules it does not hold.
	Note string `json:"note,omitempty"`
}

// Name returns a text such as "shop 2.3.0", "shop 2.2.0 or 2.3.0" or "unknown version".
func (b CrashedBuild) Name() string {
	var names []string
	for i, c := range b.Candidates {
		if i > 0 && c.Product == b.Candidates[0].Product {
			c.Product = ""
		}
		names = append(names, strings.TrimSpace(c.Product+" "+c.Version))
	}
	if n := len(names); n > 3 {
		if b.Candidates[n-1].Product != b.Candidates[0].Product {
			return names[0] + " or others"
		}
		return "one of " + names[0] + " to " + names[n-1]
	}
	return cmp.Or(strings.Join(names, " or "), strings.TrimSpace(b.Product+" "+b.Version), "unknown version")
}

// A BuildVersion describes a package that has a module of a crash.
type BuildVersion struct {
	Product   string            `json:"product,omitempty"`
	Version   string            `json:"version,omitempty"`
	Commit    string            `json:"commit,omitempty"`
	CommitURL string            `json:"commit_url,omitempty"` // web page of the commit
	Package   catalog.PackageID `json:"package,omitempty"`
}

// A Signature is equal for crashes that probably have the same cause. Package signature has the rule.
type Signature struct {
	ID     string   `json:"id"`     // a hash, which may cover more than Frames
	Frames []string `json:"frames"` // the innermost first; empty if the stack has no usable frame
	// Note says why Frames are not the first functions of own code.
	Note string `json:"note,omitempty"`
	// Overflow says that the stack has overflowed. Frames then has the functions of the recursion.
	Overflow bool `json:"overflow,omitempty"`
	// Shared is the innermost function, if shared code would have filled the signature. Frames then has the callers of that code.
	Shared string `json:"shared,omitempty"`
	// Exception is the type of an exception that was thrown again, so that Frames does not show its origin.
	Exception string `json:"exception,omitempty"`
	// Cause is set if ID does not follow from the crashing stack. For a lack of memory, Frames is only an example. For a hang or a signal
	// from outside, it is of one blocked thread.
	Cause CauseKind `json:"cause,omitempty"`

	// The other fields may differ between crashes with one ID.
	Thread int    `json:"thread"`          // index of the stack that has the frames
	Frame  int    `json:"frame"`           // number of the first of them
	Place  string `json:"place,omitempty"` // its file and line, such as cart.c:9
	Guess  string `json:"guess,omitempty"` // why the signature may be wrong
	// ThreadGuessed says that the report does not prove which thread has crashed.
	ThreadGuessed bool `json:"thread_guessed,omitempty"`
	// Within is the innermost own call, if the signature skips it as a handler or as shared code.
	Within string `json:"within,omitempty"`
	// Blocked says where the threads of a hang are, or else the threads that wait for a lock.
	Blocked string  `json:"blocked,omitempty"`
	Version int     `json:"version,omitempty"` // of the rule. The first one has none
	Path    []Place `json:"-"`                 // see CrashGroup.Paths
}

// CrashGroups has the crashes of many files.
type CrashGroups struct {
	Crashes int          `json:"crashes"`           // number of crashes in all groups
	Groups  []CrashGroup `json:"groups"`            // the largest first
	Failed  []UnreadFile `json:"failed,omitempty"`  // files that are or may contain crashes
	Skipped []UnreadFile `json:"skipped,omitempty"` // files of other kinds
	// Lacking has the modules in the crashing stacks that lack a file, each build once.
	Lacking []StackModule `json:"lacking_modules,omitempty"`
	Notes   []string      `json:"notes,omitempty"`  // the first different ones
	Behind  string        `json:"behind,omitempty"` // as in Stacks

	Advisories Advisories `json:"advisories,omitempty"` // the parts of notes that end with a remedy
}

// A CrashGroup has the crashes with one signature.
type CrashGroup struct {
	Signature Signature      `json:"signature"` // of the example
	Count     int            `json:"count"`     // number of crashes
	Guessed   int            `json:"guessed"`   // crashes whose signature may be wrong
	Versions  []CrashCount   `json:"versions"`  // the most frequent first
	Example   CrashExample   `json:"example"`
	Crashes   []GroupedCrash `json:"crashes"`

	// SeveralBugs says why the group may be several bugs. It is empty if nothing points to that.
	SeveralBugs string            `json:"several_bugs,omitempty"`
	Differences []CrashDifference `json:"differences,omitempty"`
	Related     []string          `json:"related,omitempty"` // ids of other groups that may be the same bug
	// Paths has the different chains of own calls, from the first function of the signature outwards. A function appears once in each.
	Paths [][]Place `json:"paths,omitempty"`
}

// A CrashDifference is a property that is not the same for all crashes of a group.
type CrashDifference struct {
	By     string       `json:"by"` // the property that differs; one of the By constants
	Counts []CrashCount `json:"counts"`
}

// The values of CrashDifference.By.
const (
	ByCause  = "cause"
	ByLine   = "line"
	ByCaller = "caller"
	ByThread = "thread" // see Signature.Blocked
)

// CountBy counts the crashes by a property, the most frequent first.
func (g CrashGroup) CountBy(property func(GroupedCrash) string) (counts []CrashCount) {
	byName := map[string]int{}
	for _, c := range g.Crashes {
		byName[property(c)]++
	}
	for name, n := range byName {
		counts = append(counts, CrashCount{name, n})
	}
	slices.SortFunc(counts, func(a, b CrashCount) int { return cmp.Or(cmp.Compare(b.Count, a.Count), cmp.Compare(a.Name, b.Name)) })
	return counts
}

// A CrashCount says how many crashes of a group have a version, or another property.
type CrashCount struct {
	Name  string `json:"name"`  // the version or other value
	Count int    `json:"count"` // number of crashes
}

// A CrashExample is the stack of one crash of a group. If there are very many groups, the last ones have no frames.
type CrashExample struct {
	File string `json:"file"` // that contains the crash
	Stack
}

// A GroupedCrash is one file of a group.
type GroupedCrash struct {
	File   string       `json:"file"` // that contains the crash
	Build  CrashedBuild `json:"build,omitzero"`
	System SystemInfo   `json:"system_info"`
	Info   CrashInfo    `json:"crash_info"`
	Place  string       `json:"place,omitempty"` // as in Signature
	Guess  string       `json:"guess,omitempty"` // as in Signature

	Within  string `json:"within,omitempty"`  // as in Signature
	Blocked string `json:"blocked,omitempty"` // as in Signature
	// Signature is the id of this crash. A group may join several ids, such as the overflows of one parser.
	Signature string `json:"signature_id,omitempty"`
	Path      int    `json:"path"` // index in the paths of the group
}

// An UnreadFile is a file that is in no group.
type UnreadFile struct {
	File    string `json:"file"`    // its name
	Problem string `json:"problem"` // why it could not be read
}

// A FileError is an error about one file. Its text starts with the name, which a list of files omits with WithoutFile.
type FileError struct {
	File string
	Err  error
}

// Error returns the name and the text of Err.
func (e *FileError) Error() string { return e.File + ": " + e.Err.Error() }

// Unwrap returns Err.
func (e *FileError) Unwrap() error { return e.Err }

// WithoutFile returns the cause of a FileError, or any other error unchanged.
func WithoutFile(err error) error {
	if e, ok := errors.AsType[*FileError](err); ok {
		return e.Err
	}
	return err
}
