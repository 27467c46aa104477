package stacks

import (
	"cmp"
	"context"
	"encoding/hex"
	"slices"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"

	"symkeep/internal/api"
	"symkeep/internal/auth/access"
	"symkeep/internal/catalog"
	"symkeep/internal/crash/dumps"
	"symkeep/internal/errmsg"
	"symkeep/internal/render/remedy"
	"symkeep/internal/symfile/cfi"
	"symkeep/internal/symid"
	"symkeep/internal/sys/admission"
)

// parallelOpens is the number of modules that one request opens at the same time. Most of that time is a wait for upstreams.
const parallelOpens = 32

// A module is a module of the crash, and what the request has found out about it.
type module struct {
	api.CrashModule
	opened      bool
	isChosen    bool   // the crash has no ID of it, so the user has chosen its build
	files       Module // nil if it has no keys, or is unavailable
	unavailable bool   // Problem says why
	pending     bool   // it is unavailable because the time was over
	builds      []api.ModuleBuild
	arch        string       // of its build, if it has no id
	guess       api.Advisory // why its files may belong to another module
	managed     managedModule
	variants    []Module // other debug files with its ID: see variants.go
	byVersion   bool     // the version of the crash has selected its debug file

	parts       api.Advisory // of Problem, if it has a remedy
	unknownName bool         // as in api.ModuleReport

	selected     catalog.PackageID // has its build, if the product and version of the crash have selected it
	isSystemFile bool              // in that package
	owners       []catalog.Package // have its build
	moreOwners   bool              // than those

	reached    bool // it has a frame
	lacksRules bool // the caller of one of its frames is a guess, because its image is missing
}

func modulesOf(crash *api.Crash) []module {
	modules := make([]module, len(crash.Modules))
	for i, m := range crash.Modules {
		modules[i].CrashModule, modules[i].isChosen = m, len(m.Keys) == 0
	}
	return modules
}

// openFirstModules opens the modules that are known to have a frame before any stack is unwound.
func (j *job) openFirstModules(ctx context.Context) error {
	wanted, counters := map[int]bool{}, []api.Hex{}
	arch := cfi.ArchOf(j.crash.System.CPU)
	for _, t := range j.crash.Threads {
		for _, f := range t.Frames {
			wanted[f.Module] = true
		}
		if len(t.Registers) > 0 {
			counters = append(counters, t.Registers[arch.Name(arch.PC)])
		}
	}
	slices.Sort(counters)
	var g errgroup.Group
	g.SetLimit(parallelOpens)
	for i, m := range j.crash.Modules {
		at, _ := slices.BinarySearch(counters, m.Base)
		if wanted[i] || at < len(counters) && counters[at]-m.Base < m.Size {
			g.Go(func() error { j.load(ctx, i); return nil })
		}
	}
	return g.Wait()
}

// open returns a module with its files. The request has no slot while it waits for them.
func (j *job) open(ctx context.Context, index int) (*module, error) {
	m := &j.modules[index]
	if m.opened {
		return m, nil
	}
	return m, admission.Wait(ctx, func() error { j.load(ctx, index); return nil })
}

// load opens the files of a module, or records why it cannot. Several goroutines may call it for different modules.
func (j *job) load(ctx context.Context, index int) {
	m := &j.modules[index]
	m.opened = true
	left := time.Until(j.openUntil)
	until := time.Now().Add(min(max(left, lateOpen), left+lateOpens))
	ctx, cancel := context.WithDeadline(ctx, until)
	defer cancel()
	if err := j.openFiles(ctx, index); err != nil {
		m.unavailable, m.Problem = true, errmsg.Line(err)
		m.pending = !time.Now().Before(until)
	}
}

func (j *job) openFiles(ctx context.Context, index int) error {
	m := &j.modules[index]
	if len(m.Keys) == 0 && m.Name == api.UnnamedProgram {
		if err := j.nameProgram(ctx, m, index); err != nil || m.Name == api.UnnamedProgram {
			return err
		}
	}
	if len(m.Keys) == 0 {
		if err := j.identify(ctx, index); err != nil || len(m.Keys) == 0 || m.files != nil {
			return err
		}
	}
	files, err := j.openVariants(ctx, m)
	if err != nil {
		return err
	}
	m.files, m.Keys, m.Problem = files, files.Keys(), files.Problem()
	if r, ok := files.(rebaser); ok {
		guess := r.SetLoadAddress(uint64(m.Base))
		m.guess.Text = cmp.Or(m.guess.Text, guess)
	}
	return nil
}

// A rebaser is a Module whose files may have another base than the copy that crashed. node/internal/crash/symbolicate describes the method.
type rebaser interface {
	SetLoadAddress(address uint64) (guess string)
}

func (j *job) closeModules() {
	for _, m := range j.modules {
		for _, v := range m.variants {
			v.Close()
		}
		for _, c := range m.managed.candidates {
			if c.pdb != nil {
				c.pdb.Close()
			}
		}
		if m.files != nil && len(m.managed.candidates) == 0 { // otherwise they are those of a candidate
			m.files.Close()
		}
	}
}

// describeModules returns all modules for the answer, and why a retry may find more symbols.
func (j *job) describeModules(ctx context.Context) (all []api.StackModule, behind string, err error) {
	all = make([]api.StackModule, len(j.modules))
	var lacking []int
	var asked dumps.Subject
	for i, m := range j.modules {
		found := m.files != nil && m.files.Found()
		all[i] = api.StackModule{Filename: m.Name, Base: m.Base, End: m.Base + m.Size, LoadedSymbols: m.reached && found, MissingSymbols: m.reached && !found}
		if m.reached && m.managed.isUnresolved() {
			all[i].MissingSymbols = true
		}
		all[i].MissingRules = m.lacksRules && len(m.Rules) == 0
		all[i].Pending = m.pending
		addIDs(&all[i], m.Keys)
		if m.unavailable {
			behind = cmp.Or(behind, m.Name+": "+m.Problem)
		}
		if m.reached && (!found || !m.files.HasLines() || m.lacksRules || m.Problem != "") {
			all[i].Builds, lacking = m.builds, append(lacking, i)
			asked.Add(m.CrashModule)
		}
	}
	var report api.FileReport
	err = admission.Wait(ctx, func() (err error) { // Find may ask other nodes
		report, err = asked.Report(func(queries []api.FindQuery) ([]api.FindResponse, error) { return j.Find(ctx, queries) })
		return err
	})
	if err != nil {
		return nil, "", err
	}
	for n, i := range lacking {
		why := &report.Modules[n]
		why.Parts, why.UnknownName = j.modules[i].parts, j.modules[i].unknownName
		if why.Complete && why.Problem == "" {
			switch m := j.modules[i]; {
			case !all[i].LoadedSymbols:
				why.Problem = "its symbol files contain no function names"
			case m.files.HasLines() || m.System || m.Vendor: // nothing more exists, as for a public PDB of Windows
				continue
			default:
				why.Problem = "only function names are available: push its full debug info"
			}
		}
		if j.modules[i].Vendor && access.ScopeOf(ctx).LacksSystem() {
			blameLimit(why)
		}
		all[i].Why = why
	}
	return all, cmp.Or(behind, report.Behind(), j.behind), nil
}

// askForSystem does not show whether the product system has a file.
var askForSystem = remedy.Say("your token cannot read the system product, so %s", remedy.AskForSystem.With())

// blameLimit corrects the report on a library of the system, which somebody may have pushed for other readers.
func blameLimit(why *api.ModuleReport) {
	for i := range why.Keys {
		if k := &why.Keys[i]; k.Answer == api.AnswerNeverSeen {
			k.Limited, k.Remedy = true, askForSystem.Text
			k.Advise(askForSystem)
		}
	}
}

// addIDs sets the ids of a module as rust-minidump writes them.
func addIDs(m *api.StackModule, keys []api.ModuleKey) {
	for _, key := range keys {
		q, err := symid.ParseQuery(key.Q)
		if err != nil || len(q.Keys) == 0 {
			continue
		}
		switch k := q.Keys[0]; {
		case k.Kind == symid.KindPE && key.Role == api.KeyImage:
			m.CodeID = strings.ToLower(k.StoreID())
		case k.Kind == symid.KindBuildID || k.Kind == symid.KindMachO:
			m.CodeID = hex.EncodeToString([]byte(k.ID))
		case (k.Kind == symid.KindPDB || k.Kind == symid.KindBreakpad) && m.DebugID == "":
			k.Kind = symid.KindPDB // both kinds have a debug id
			m.DebugFile, m.DebugID = k.Name, k.StoreID()
		}
	}
}
