package dumps

import (
	"errors"
	"fmt"
	"io"

	"symkeep/internal/api"
	"symkeep/internal/crash/cause"
	"symkeep/internal/crash/loaded"
	"symkeep/internal/crash/texts"
	"symkeep/internal/errmsg"
	"symkeep/internal/files/container"
	"symkeep/internal/render/remedy"
	"symkeep/internal/symfile"
	"symkeep/internal/symfile/cfi"
	"symkeep/internal/symfile/elf"
	"symkeep/internal/symfile/minidump"
	"symkeep/internal/validate"
)

// Content has the results of ReadCrash and Read for an uploaded file, with their errors as text.
type Content struct {
	Crash   *api.Crash `json:"crash,omitempty"`
	NoCrash string     `json:"no_crash,omitempty"` // without the name of the file
	Other   bool       `json:"other,omitempty"`    // the error wraps ErrNoFrames or ErrLongText
	TooLong bool       `json:"too_long,omitempty"` // the error wraps ErrLongText
	IsGo    bool       `json:"is_go,omitempty"`    // the error wraps ErrGoTraceback
	Keys    *Subject   `json:"keys,omitempty"`
	NoKeys  string     `json:"no_keys,omitempty"`

	CrashRemedy remedy.Remedy `json:"crash_remedy,omitzero"`
	KeysRemedy  remedy.Remedy `json:"keys_remedy,omitzero"`
}

// Unread returns the Content of a file from which no crash could be read.
func Unread(err error) Content {
	tooLong := errors.Is(err, ErrLongText)
	other := tooLong || errors.Is(err, texts.ErrNoFrames)
	isGo := errors.Is(err, texts.ErrGoTraceback)
	return Content{NoCrash: api.WithoutFile(err).Error(), CrashRemedy: errmsg.RemedyOf(err), Other: other, TooLong: tooLong, IsGo: isGo}
}

// WhySkipped says why a file of another kind was skipped. It has a remedy only if the file may contain a crash after all.
func (c Content) WhySkipped() string {
	if c.TooLong {
		return c.CrashRemedy.After(c.NoCrash)
	}
	return c.NoCrash
}

// ReadCrash returns the crash in a dump or text of size bytes. Of a dump it reads only the registers, the stacks, the list of
// modules and the cause. name is for errors. The error wraps ErrNoFrames for a file of another kind.
func ReadCrash(r io.ReaderAt, size int64, name string, offsets texts.Offsets) (c api.Crash, err error) {
	id, err := validate.Identify(r, size, "")
	switch {
	case err != nil:
	case id.Class == validate.ClassDump && id.Format == symfile.Minidump:
		if c, err = minidumpCrash(r, size); errors.Is(err, minidump.ErrHeader) {
			err = errmsg.New(nil, remedy.Say("copy it again, or get another dump"), "%w", err)
		}
	case id.Class == validate.ClassDump && id.Format == symfile.ELF:
		if c, err = coreCrash(r, size); errors.Is(err, elf.ErrTruncated) {
			err = cutCore(err)
		}
	case id.Format == symfile.ELF && hasCoreType(r):
		_, cause := elf.Parse(r, size)
		err = cutCore(cause)
	case id.Class == validate.ClassDump:
		err = errors.New("unsupported core dump format, expected a minidump or an ELF core dump")
	case id.Class == validate.ClassCompressed || container.IsLZ4(r):
		err = errmsg.New(nil, remedy.Say("decompress it first"), "the file is compressed")
	case startsWith(r, "USERDUMP") || startsWith(r, "USERDU64"):
		err = errmsg.New(nil, remedy.Say("open the dump in WinDbg and save it as a minidump with `.dump /ma`"), "the legacy `.dump /f` format is not supported")
	case id.Class == validate.ClassContainer:
		err = errmsg.New(texts.ErrNoFrames, remedy.Say("extract it first"), "the file is an archive, not a crash")
	case id.Class == validate.ClassSymbol || id.Class == validate.ClassObject:
		err = errmsg.New(texts.ErrNoFrames, remedy.Say("to upload symbols, use `symkeep push`"), "the file is a binary or symbol file, not a crash")
	case size == 0:
		err = errmsg.Errorf(texts.ErrNoFrames, "the file is empty")
	case isProfile(r, size):
		err = errmsg.New(texts.ErrNoFrames, remedy.Say("download its symbols with `symkeep fetch`, and open it in a profiler"), "the file is a profile, not a crash")
	case size > texts.MaxSize:
		err = errmsg.New(nil, remedy.Say("pass only the part that contains the crash"), "not a crash dump, and larger than the 64 MiB limit for text")
	default:
		var text []byte
		if text, err = io.ReadAll(io.NewSectionReader(r, 0, size)); err == nil {
			return texts.CrashFromText(name, text, offsets)
		}
	}
	if err != nil {
		return api.Crash{}, &api.FileError{File: name, Err: err}
	}
	return c, nil
}

func cutCore(cause error) error {
	return errmsg.New(nil, remedy.Say("copy it again, or check `ulimit -c` and the free disk space on the machine that wrote it"),
		"the core dump is truncated or corrupt: %v", cause)
}

func startsWith(r io.ReaderAt, magic string) bool {
	b := make([]byte, len(magic))
	n, _ := r.ReadAt(b, 0) // the next read reports an error of the disk
	return string(b[:n]) == magic
}

// hasCoreType reports whether the header of a little-endian ELF file says that it is a core dump. Identify needs more than the header.
func hasCoreType(r io.ReaderAt) bool {
	var kind [2]byte
	_, err := r.ReadAt(kind[:], 16)
	return err == nil && kind == [2]byte{byte(elf.TypeCore), 0}
}

// systemNames has the names of rust-minidump for systems.
var systemNames = map[minidump.OS]string{minidump.Windows: "Windows NT", minidump.Linux: "Linux", minidump.Android: "Android", minidump.MacOS: "Mac OS X", minidump.IOS: "iOS"}

func minidumpCrash(r io.ReaderAt, size int64) (api.Crash, error) {
	if minidump.IsKernel(r) {
		return kernelCrash(r, size)
	}
	d, err := minidump.Parse(r, size)
	if err != nil {
		return api.Crash{}, err
	}
	p, err := minidump.Process(r, size)
	if err != nil {
		return api.Crash{}, err
	}
	memory, err := minidump.Memory(r, size)
	if err != nil {
		return api.Crash{}, err
	}
	var modules []api.CrashModule
	for _, from := range d.Modules {
		modules = append(modules, loaded.MinidumpModule(d, from).LoadedAt(api.Hex(from.Base), api.Hex(from.Code.ImageSize)))
	}
	c, err := dumpCrash(systemNames[d.OS], p, modules, memory)
	c.Info.Time, c.System.Version = minidump.Time(r), api.Shorten(minidump.SystemVersion(r, size))
	if err == nil && d.OS == minidump.Windows {
		err = windowsDump{&c, p.Arch, memory}.complete(r, size, d)
	} else if err == nil {
		err = cause.InMemory(&c, memory, 0)
	}
	if err != nil {
		return c, err
	}
	annotations, err := minidump.Annotations(r, size)
	cause.AddAnnotations(&c.Info, annotations)
	return c, err
}

func coreCrash(r io.ReaderAt, size int64) (api.Crash, error) {
	core, err := elf.Parse(r, size)
	if err != nil {
		return api.Crash{}, err
	}
	p, err := core.Process()
	if err != nil {
		return api.Crash{}, err
	}
	images, err := core.CoreImages()
	if err != nil {
		return api.Crash{}, err
	}
	var modules []api.CrashModule
	for _, from := range images {
		m := loaded.MappedModule(from.Mapped).LoadedAt(api.Hex(from.Start), api.Hex(from.Size))
		m.CodeStart, m.CodeEnd = api.Hex(from.Code.Start), api.Hex(from.Code.End)
		for _, gap := range from.Gaps {
			if api.Hex(gap.End) <= m.Size { // corrupt headers may say otherwise
				m.Gaps = append(m.Gaps, api.ModuleGap{Start: api.Hex(gap.Start), End: api.Hex(gap.End)})
			}
		}
		modules = append(modules, m)
	}
	c, err := dumpCrash(systemNames[minidump.Linux], p, modules, core.CoreMemory())
	if err != nil {
		return c, err
	}
	addVDSORules(&c, core.CoreMemory())
	outside, err := core.SignalFromOutside()
	if err != nil {
		return c, err
	}
	if outside && c.Info.Thread != nil {
		c.Info.Cause.Kind = api.CauseOutsideSignal
	}
	blocked, err := core.BlockedSignals()
	if err != nil {
		return c, err
	}
	err = cause.InMemory(&c, core.CoreMemory(), blocked)
	return c, err
}

// dumpCrash returns the crash of a process. It reads the stacks from memory, by address.
func dumpCrash(system string, p *cfi.Process, modules []api.CrashModule, memory io.ReaderAt) (c api.Crash, err error) {
	switch {
	case len(p.Threads) == 0:
		return c, errors.New("the dump contains no threads")
	case cfi.ArchOf(p.Arch) == nil:
		return c, errmsg.New(nil, remedy.Say("download the symbols with `symkeep fetch` and open the dump in a debugger"),
			"unsupported CPU architecture %q, expected x86, x64 or arm64", p.Arch)
	case len(p.Threads) > api.MaxCrashThreads || len(modules) > api.MaxCrashModules:
		return c, fmt.Errorf("the dump contains %d threads and %d modules, but the limits are %d and %d", len(p.Threads), len(modules), api.MaxCrashThreads, api.MaxCrashModules)
	}
	c = api.Crash{System: api.SystemInfo{OS: system, CPU: api.CPUNames[p.Arch]}, Modules: modules}
	if p.Crashing >= 0 {
		c.Info = api.CrashInfo{Type: p.Reason, Address: new(api.Hex(p.Address)), Thread: new(p.Crashing)}
	}
	c.Threads, err = readThreads(p, memory)
	return c, err
}
