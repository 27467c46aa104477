package unwind

import (
	"cmp"
	"errors"
	"math/bits"
	"regexp"
	"slices"
	"sort"
	"strings"

	"symkeep/internal/api"
	"symkeep/internal/crash/addrmap"
	"symkeep/internal/symfile"
	"symkeep/internal/symfile/calls"
	"symkeep/internal/symfile/cfi"
	"symkeep/internal/symfile/pclntab"
)

const (
	firstAddress   = 0x1000  // no system maps the first page
	lastAddress    = 1 << 48 // programs get higher addresses only if they ask for them
	minAddressBits = 36      // iOS has the smallest address space of the systems for arm64
)

// threadLibraries matches the modules with which systems start threads.
var threadLibraries = regexp.MustCompile(`(?i)^(?:ntdll\.dll|kernel32\.dll|dyld|libdyld\.dylib|libsystem_pthread\.dylib|lib(?:c|pthread)[-.\d]*\.so[.\d]*|ld-musl-.*)$`)

// A process answers questions about addresses of code, and loads modules when an answer needs them. After an error of a module,
// it answers as if it had no files, and the walk ends.
type process struct {
	arch           *cfi.Arch
	windows, apple bool
	addressMask    uint64    // removes the signature of a pointer
	modules        []*module // by address
	load           func(int) (Module, error)
	err            error
	work           int                       // steps that guesses have taken
	tails          map[uint64][]calls.Callee // the results of tailCalls, by the address of the function
}

type module struct {
	index         int
	image, code   symfile.Range
	name          string
	vdso          bool
	unloaded      bool
	startsThreads bool
	runtime       bool // it may have the target of a call of the kind Import
	loaded        bool
	files         Module // nil if the cluster has none
}

func newProcess(crash *api.Crash, load func(int) (Module, error)) *process {
	os := crash.System.OS
	p := &process{arch: cfi.ArchOf(crash.System.CPU), load: load, addressMask: ^uint64(0), tails: map[uint64][]calls.Callee{},
		windows: strings.HasPrefix(os, "Windows"), apple: strings.HasPrefix(os, "Mac") || os == "iOS"}
	highest := uint64(0)
	for i, m := range crash.Modules {
		image := symfile.RangeAt(uint64(m.Base), uint64(m.Size))
		if image.Size() == 0 {
			continue
		}
		code := image
		if m.CodeEnd > m.CodeStart {
			code = symfile.RangeAt(uint64(m.Base+m.CodeStart), uint64(m.CodeEnd-m.CodeStart))
		}
		p.modules = append(p.modules, &module{index: i, image: image, code: code, name: m.Name, unloaded: m.Unloaded, startsThreads: threadLibraries.MatchString(m.Name),
			runtime: m.Vendor || calls.IsRuntime(m.Name), vdso: m.Name == "[vdso]" || strings.HasPrefix(m.Name, "linux-gate.so")})
		highest = max(highest, image.End-1)
	}
	slices.SortStableFunc(p.modules, func(a, b *module) int { return cmp.Compare(a.image.Start, b.image.Start) })
	if p.arch == cfi.ARM64 { // a signature takes the bits above the address space, whose size the dump does not tell
		for _, t := range crash.Threads {
			highest = max(highest, uint64(t.StackAt), uint64(t.InterruptedAt))
			if t.Go != nil {
				highest = max(highest, uint64(t.Go.StackAt))
			}
		}
		p.addressMask >>= 64 - max(bits.Len64(highest), minAddressBits)
	}
	return p
}

// unsigned returns a pointer without its signature.
func (p *process) unsigned(v uint64) uint64 {
	if p.windows && p.arch == cfi.ARM64 {
		v = cfi.UnsignedInKernel(v)
	}
	return v & p.addressMask
}

func contains(r symfile.Range, addr uint64) bool { return addr >= r.Start && addr < r.End }

// moduleAt returns the module that addr lies in, or nil.
func (p *process) moduleAt(addr uint64) *module {
	i := sort.Search(len(p.modules), func(i int) bool { return p.modules[i].image.Start > addr })
	if i == 0 || !contains(p.modules[i-1].image, addr) {
		return nil
	}
	return p.modules[i-1]
}

// codeAt returns the module whose code addr may lie in, or nil. It loads nothing.
func (p *process) codeAt(addr uint64) *module {
	if m := p.moduleAt(addr); m != nil && contains(m.code, addr) {
		return m
	}
	return nil
}

// filesAt returns the files of the module with code at addr, and the offset of addr in it. They are nil if there are none.
func (p *process) filesAt(addr uint64) (Module, uint64) {
	m := p.codeAt(addr)
	if m == nil || p.err != nil {
		return nil, 0
	}
	if !m.loaded {
		m.loaded = true
		if m.files, p.err = p.load(m.index); p.err != nil {
			return nil, 0
		}
	}
	return m.files, addr - m.image.Start
}

// has says which files the cluster has of the module with code at addr.
func (p *process) has(addr uint64) Files {
	if files, _ := p.filesAt(addr); files != nil {
		return files.Has()
	}
	return Files{}
}

func (p *process) ruleAt(addr uint64) (rule cfi.Rule) {
	if files, offset := p.filesAt(addr); files != nil {
		rule, p.err = files.Rule(offset)
	}
	return rule
}

// locate returns the function that covers addr, with offsets in its module.
func (p *process) locate(addr uint64) (l addrmap.Location) {
	if files, offset := p.filesAt(addr); files != nil {
		l, p.err = files.Lookup(offset)
	}
	return l
}

// functionAt returns the address at which the function that covers addr starts, or 0.
func (p *process) functionAt(addr uint64) uint64 {
	if l := p.locate(addr); l.Function != "" {
		return p.codeAt(addr).image.Start + l.Entry
	}
	return 0
}

// hasNoCaller reports whether the function at addr starts a thread or a goroutine, by its rule or its role.
func (p *process) hasNoCaller(addr uint64) bool {
	_, err := p.ruleAt(addr).Caller(p.arch, &cfi.Frame{}, addresses{})
	return errors.Is(err, cfi.ErrOutermost) || p.goRole(addr) == pclntab.Outermost
}

// IsReturn reports whether v may follow a call. It must lie in the code of a module. As far as they are known, it must also follow
// one of its calls, or lie in one of its functions.
func (p *process) IsReturn(v uint64) bool {
	call := p.unsigned(v) - 1
	if m := p.codeAt(call); m == nil || m.unloaded || p.arch == cfi.ARM64 && v%4 != 0 { // an unloaded module leaves many remnants
		return false
	}
	if p.has(call).Calls {
		_, ok := p.callAt(call + 1)
		return ok || p.hasNoCaller(call) // runtimes fake the outermost call
	}
	// Compilers for Windows pad a call that ends a function, so the start of a function is only a pointer to it.
	if p.windows && p.functionAt(call+1) == call+1 {
		return false
	}
	// An image has a rule for each function that calls, but not on x86.
	if has := p.has(call); has.Debug || has.Image && p.arch != cfi.X86 {
		return p.functionAt(call) != 0 || p.ruleAt(call) != nil
	}
	return true
}
