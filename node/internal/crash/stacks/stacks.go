// Package stacks computes the stacks of a crash. It opens the modules that the stacks reach (module.go, builds.go), unwinds the
// threads of a dump with package unwind, names the frames (frames.go, names.go), and adds lines of source (source.go), the version
// that has crashed (version.go) and links to its repository (repository.go).
//
// A crash contains memory of a process, so the package stores and logs nothing. A Service is safe for concurrent use.
package stacks

import (
	"context"
	"iter"
	"slices"
	"sync"
	"time"

	"symkeep/internal/api"
	"symkeep/internal/auth/access"
	"symkeep/internal/catalog"
	"symkeep/internal/crash/addrmap"
	"symkeep/internal/crash/cause"
	"symkeep/internal/crash/signature"
	"symkeep/internal/errmsg"
	"symkeep/internal/symfile/cfi"
	"symkeep/internal/symid"
	"symkeep/internal/sys/admission"
	"symkeep/raftfsm/view"
)

// A Module has the open indexes of a program or library. node/internal/crash/symbolicate describes the methods.
type Module interface {
	Found() bool
	HasLines() bool
	HasRules() bool
	Problem() string
	Keys() []api.ModuleKey
	Base() uint64
	Lookup(ctx context.Context, offset uint64) (addrmap.Location, error)
	Rule(ctx context.Context, offset uint64) (cfi.Rule, error)
	Candidates(ctx context.Context, name string, distance uint64) ([]addrmap.Candidate, error)
	Source(ctx context.Context, path string) ([]byte, error)
	Close()
}

// A Catalog lists packages and their files. raftfsm/view describes the methods.
type Catalog interface {
	EachPackage(ctx context.Context, filter view.PackageFilter, before catalog.PackageID) iter.Seq2[catalog.Package, error]
	Builds(name string, before catalog.PackageID, limit int) ([]view.Build, catalog.PackageID, error)
	BuildsIn(id catalog.PackageID, name string) ([]view.Build, error)
	ModuleNames(prefix string, limit int) ([]string, error)
	HasName(names ...string) (bool, error)
	Package(id catalog.PackageID) (catalog.Package, error)
	File(id catalog.PackageID, no int) (catalog.File, error)
	Lookup(key symid.IndexKey) ([]catalog.Candidate, error)
	LookupPreferGood(key symid.IndexKey, limit int) ([]catalog.Candidate, error)
}

// A Service answers crashes. All fields but Files, Exemption, OpenVariant and MethodNames are required.
type Service struct {
	Catalog Catalog
	// Files lists the files of a package, as in raftfsm/view. Without it, the service cannot find a program that a text does not name.
	Files func(id catalog.PackageID, after, limit int) ([]catalog.File, error)
	// Exemption says why a pushed binary needs no debug information. Without it, the service ignores files that have no build ID.
	Exemption func(ctx context.Context, p catalog.Package, file catalog.File) (catalog.Exemption, error)
	// Open waits for the indexes of a module. It fails if this node cannot know the symbols of the module now.
	Open func(ctx context.Context, keys []api.ModuleKey) (Module, error)
	// OpenVariant is Open with a given debug file. Without it, the service uses only the file that debuggers get.
	OpenVariant func(ctx context.Context, keys []api.ModuleKey, debug catalog.Candidate) (Module, error)
	// MethodNames reads a .NET assembly, as in node/internal/crash/symbolicate. Without it, the lines of .NET frames are not checked.
	MethodNames func(ctx context.Context, assembly catalog.File, tokens []uint32) (map[uint32]string, error)
	// Find says why keys are not served.
	Find func(ctx context.Context, queries []api.FindQuery) ([]api.FindResponse, error)
	// Behind waits until the Catalog is up to date, or else returns why it may be outdated.
	Behind func(ctx context.Context) string
}

// Time limits of a request. Proxies drop connections that are silent for a minute.
const (
	openTime    = 40 * time.Second // modules that are not open by then have no symbols in this answer
	lateOpen    = time.Second      // for a module whose turn comes after that, because its index may be ready
	lateOpens   = 8 * time.Second  // for all such modules
	requestTime = 55 * time.Second
)

// Estimates of the memory that a request needs while it waits, in addition to its crash.
const (
	moduleBytes  = 1 << 10
	openingBytes = 16 << 10 // a goroutine that opens a module
	frameBytes   = 256      // in addition to the size of its JSON
)

// A job is the work for one crash.
type job struct {
	*Service
	crash     *api.Crash
	modules   []module // as in the crash
	isDump    bool
	isScoped  bool // the token can read only some products
	openUntil time.Time
	packages  func() ([]catalog.PackageID, error) // that the product and version of the crash select
	behind    string                              // why packages may be outdated; the first call of packages sets it

	packagesOfVersion func() ([]catalog.PackageID, error) // the result of findPackagesOfVersion

	mayBeHandled bool // the crashing thread starts at an exception on its stack that could not be proven

	framesLeft, bytesLeft int // in the answer
	excerpts              excerpts
}

// Stacks returns the stacks of a crash. The error wraps catalog.ErrInvalid if the crash is malformed. A module whose symbols are
// missing or unavailable is no error, because the other modules may be enough to understand the crash. Stacks calls
// crash.AdoptException for an exception that it finds on a stack.
func (s *Service) Stacks(ctx context.Context, crash *api.Crash) (api.Stacks, error) {
	if err := validate(crash); err != nil {
		return api.Stacks{}, err
	}
	ctx, cancel := context.WithTimeout(ctx, requestTime)
	defer cancel()
	j := &job{Service: s, crash: crash, openUntil: time.Now().Add(openTime), framesLeft: api.MaxCrashFrames, bytesLeft: maxAnswer}
	j.isScoped = len(access.ScopeOf(ctx).Products) > 0
	j.isDump = slices.ContainsFunc(crash.Threads, hasRegisters)
	j.packages = sync.OnceValues(func() ([]catalog.PackageID, error) {
		j.behind = s.Behind(ctx)
		return s.selectPackages(ctx, crash)
	})
	j.packagesOfVersion = sync.OnceValues(func() ([]catalog.PackageID, error) { return j.findPackagesOfVersion(ctx) })
	j.modules = modulesOf(crash)
	defer j.closeModules()
	admission.Grow(ctx, len(j.modules)*moduleBytes+min(len(j.modules), parallelOpens)*openingBytes)
	if err := admission.Wait(ctx, func() error { return j.openFirstModules(ctx) }); err != nil {
		return api.Stacks{}, err
	}

	threads, err := j.threads(ctx)
	if err != nil {
		return api.Stacks{}, err
	}
	out := api.Stacks{Status: "OK", System: crash.System, Info: crash.Info, ThreadCount: len(threads), Threads: threads, Notes: crash.Notes}
	misfit, err := j.markOtherBuilds(ctx, threads)
	if err != nil {
		return api.Stacks{}, err
	}
	if out.Modules, out.Behind, err = j.describeModules(ctx); err != nil {
		return api.Stacks{}, err
	}
	setCertain(&out)
	if note := j.adviseOnRules(access.ScopeOf(ctx)); note.Text != "" && doubtsApplication(&out) {
		out.Notes = append(slices.Clone(out.Notes), out.Advisories.Add(note.Text, note.Remedy))
	}
	for _, m := range j.modules {
		if m.files != nil {
			out.Advisories.Add(m.guess.Text, m.guess.Remedy)
		}
	}
	if i := crash.Info.Thread; i != nil {
		out.Crashing = &api.CrashingThread{Index: *i, Stack: threads[*i]}
	}
	if err := j.addBuild(&out); err != nil {
		return api.Stacks{}, err
	}
	if err := j.explainUnserved(ctx, &out); err != nil {
		return api.Stacks{}, err
	}
	if misfit != "" {
		out.Notes, out.Build.Note = append([]string{misfit}, out.Notes...), guessOtherBuild
	}
	j.noteManagedBuilds(&out)
	j.noteGoroutines(&out)
	noteOutside(&out)
	out.Signature = signature.Of(crash, &out)
	out.Info.Cause = cause.Of(crash.Info.Cause, &out)
	out.Pending = slices.ContainsFunc(j.modules, func(m module) bool { return m.pending })
	if reachedLimit := j.excerpts.fill(ctx, crash.Context); reachedLimit {
		out.Notes = append(slices.Clone(out.Notes), noteFewerExcerpts)
	}
	return out, nil
}

func hasRegisters(t api.CrashThread) bool { return len(t.Registers) > 0 }

func validate(c *api.Crash) error {
	if cfi.ArchOf(c.System.CPU) == nil && slices.ContainsFunc(c.Threads, hasRegisters) {
		return errmsg.Errorf(catalog.ErrInvalid, "crash: cannot unwind stacks for cpu_arch %.40q, expected x86, amd64 or arm64", c.System.CPU)
	}
	return c.Validate()
}
