package fetch

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"sync"
	"time"

	"symkeep/internal/errmsg"
	"symkeep/internal/render"
	"symkeep/internal/render/remedy"
	"symkeep/internal/render/tools"
	"symkeep/internal/symid"
	"symkeep/internal/sys/durable"
	"symkeep/ops"
)

// debugLanes is high enough that all modules of a typical dump share their round trips.
const debugLanes = 64

// openDump downloads the files of a dump, and runs a debugger for it. more has the user's arguments for the debugger.
func (o *debugOptions) openDump(ctx context.Context, to *uplink, dump string, more []string) error {
	if o.with != "" && tools.DebuggerOf(o.with) == "" {
		return errmsg.New(ops.ErrUsage, remedy.Say("choose gdb, lldb, dlv, cdb or windbg"), "--with %s: unknown debugger", o.with)
	}
	if info, err := os.Stat(dump); dump != "-" && (err != nil || info.IsDir()) {
		return errmsg.New(ops.ErrUsage, remedy.Say("pass a core dump or minidump, or put -- before a command"), "%s is not a readable file", dump)
	}
	dir, err := o.cacheDir()
	if err != nil {
		return err
	}
	cache, err := openDebugCache(dir, o.cacheBytes)
	if err != nil {
		return fmt.Errorf("cache directory: %w", err)
	}
	to.connect() // while the dump is read
	s, release, err := o.prepare(ctx, to, cache, dump, more)
	if durable.IsFull(err) && dump != "-" {
		cache.trim(0)
		s, release, err = o.prepare(ctx, to, cache, dump, more)
	}
	if err != nil {
		cache.trim(cache.limit)
		if durable.IsFull(err) {
			return errmsg.New(nil, remedy.Say("free some space on that disk"), "the dump's files don't fit into %s: %v", dir, err)
		}
		return err
	}
	var trimming sync.WaitGroup
	var isTrimmed bool
	trimming.Go(func() { isTrimmed = cache.trim(cache.limit) })
	err = o.runWithRelay(ctx, to, s)
	trimming.Wait()
	release()
	if !isTrimmed {
		cache.trim(cache.limit)
	}
	return err
}

// cacheDir follows os.UserCacheDir, but reads the command's environment, so that tests cannot reach the real directory.
func (o *debugOptions) cacheDir() (string, error) {
	below := [][2]string{{"XDG_CACHE_HOME", ""}, {"HOME", ".cache"}}
	switch runtime.GOOS {
	case "windows":
		below = [][2]string{{"LocalAppData", ""}}
	case "darwin":
		below = [][2]string{{"HOME", "Library/Caches"}}
	}
	for _, b := range below {
		if dir := o.getenv(b[0]); filepath.IsAbs(dir) {
			return filepath.Join(dir, b[1], "symkeep", "debug"), nil
		}
	}
	return "", errmsg.New(ops.ErrUsage, remedy.Say("set %s", below[0][0]), "there is no cache directory")
}

// prepare fills the cache for a dump, and returns the session that opens it. The files are kept until release is called.
func (o *debugOptions) prepare(ctx context.Context, to *uplink, cache *debugCache, dump string, more []string) (_ session, release func(), _ error) {
	endFilling, err := cache.beginFilling(ctx)
	if err != nil {
		return session{}, nil, err
	}
	defer endFilling()
	in, err := readDump(ctx, cache.root, dump)
	if err != nil {
		return session{}, nil, err
	}
	d := &dumpDownload{options: o, in: in, dump: in.subjects[0], fetcher: newFetcher(cache.folder, nil, to.progress)}
	d.lanes = debugLanes
	s, err := d.run(ctx, to, more)
	if err != nil {
		return session{}, nil, err
	}
	release, err = cache.keep(d.dump)
	return s, release, err
}

// readDump reads one dump. If debuggers cannot open it where it is, a copy is stored in dir.
func readDump(ctx context.Context, dir, dump string) (*input, error) {
	in, err := (&options{dir: dir}).readInput(ctx, []string{dump})
	if err != nil {
		return nil, err
	}
	all := in.subjects
	found := slices.DeleteFunc(slices.Clone(all), func(s *subject) bool { return s.kind&(tools.Core|tools.Minidump) == 0 })
	switch {
	case len(found) > 1:
		return nil, errmsg.New(ops.ErrUsage, remedy.Say("extract the one that you want to open"), "%s contains %d dumps", dump, len(found))
	case len(found) == 0 && all[0].kind == tools.Program:
		return nil, errmsg.New(ops.ErrUsage, remedy.Say("put a debugger's command line after --, as in `symkeep debug -- gdb PROGRAM`"),
			"%s is a program, not a dump", dump)
	case len(found) == 0:
		return nil, errmsg.New(ops.ErrUsage, remedy.Say("use `symkeep symbolicate` for a crash report, or `symkeep fetch` for a profile"),
			"%s is neither a core dump nor a minidump", dump)
	}
	for _, m := range found[0].modules {
		m.breakpad = nil // no debugger reads it
	}
	only := &input{byID: map[string]*module{}}
	only.addSubject(found[0])
	return only, nil
}

// A dumpDownload gets the files that a debugger needs for one dump.
type dumpDownload struct {
	*fetcher
	options *debugOptions
	in      *input
	dump    *subject
}

func (d *dumpDownload) run(ctx context.Context, to *uplink, more []string) (session, error) {
	program, err := d.findDebugger() // only the download reveals a Go program, so this is not final
	if with := d.options.with; err != nil && with != "" && tools.DebuggerOf(with) != tools.Delve {
		return session{}, err
	}
	downloadsSources := startDebuginfodCheck(ctx, program)
	defer downloadsSources()
	if d.options.sysroot != "" {
		if d.sysroot, err = ops.OpenSysroot(ctx, d.options.sysroot); err != nil {
			return session{}, err
		}
		defer d.sysroot.Close()
	}
	d.progress.total = len(d.in.modules)
	d.progress.done.Store(0)
	stop := sync.OnceFunc(render.ShowProgress(d.options.env.Stderr, d.progress.text))
	defer stop()
	if err := d.fetchModules(ctx, to); err != nil {
		return session{}, err
	}
	if program, err = d.findDebugger(); err != nil {
		return session{}, err
	}
	debugger := tools.DebuggerOf(program)
	hasSources, err := d.fetchOwnSources(ctx, debugger == tools.GDB && downloadsSources())
	if err != nil {
		return session{}, err
	}
	d.arrangeFiles()
	stop()
	d.warn(hasSources)
	s := session{program: program, modules: d.in.modules}
	if d.source.unavailable() == nil {
		s.connected = d.source
	}
	launch, err := d.writeLaunch(debugger, hasSources, more)
	s.args, s.env = launch.Args, launch.Env
	if debugger == tools.GDB && downloadsSources() {
		s.args = append(tools.EnableDebuginfod(), s.args...)
	}
	return s, err
}

// fetchModules downloads the binaries and debug files. If the server is unreachable or refuses the login, it continues with the cache,
// unless that has none of the team's debug files.
func (d *dumpDownload) fetchModules(ctx context.Context, to *uplink) error {
	from, err := to.source(ctx)
	if ctx.Err() != nil {
		return ctx.Err()
	}
	d.source = from
	if err != nil {
		d.source = offlineSource(err, d.progress)
	}
	if err := d.fetchAll(ctx, d.in); err != nil {
		return err
	}
	d.classify(ctx, d.in.modules)
	isUseful := slices.ContainsFunc(d.in.modules, func(m *module) bool { return !m.foreign && m.debugFile != nil })
	isAllSystem := !slices.ContainsFunc(d.in.modules, func(m *module) bool { return !m.foreign })
	if isAllSystem { // without a server, that is only a guess
		isUseful = slices.ContainsFunc(d.in.modules, func(m *module) bool { return m.debugFile != nil })
	}
	if down := d.source.unavailable(); down != nil && !isUseful {
		return down
	}
	return ctx.Err()
}

// cachedFileTime is before the crash, and the same for binaries and sources. Otherwise gdb warns that they may not match.
var cachedFileTime = time.Date(2000, time.January, 1, 0, 0, 0, 0, time.UTC)

// arrangeFiles saves gdb some warnings and downloads. It works without that too, so errors are ignored.
func (d *dumpDownload) arrangeFiles() {
	for _, m := range d.in.modules {
		for _, at := range slices.Concat(m.sources, []string{m.pathOf(roleImage), m.pathOf(roleDebug)}) {
			if at != "" {
				_ = os.Chtimes(d.folder.path(at), time.Time{}, cachedFileTime)
			}
		}
		if at, ok := m.originPlace(); ok && m.pathOf(roleImage) != "" { // gdb would download a binary that isn't at its whole path
			_ = d.folder.link(path.Join(d.dump.byName(), at), m.pathOf(roleImage))
		}
	}
}

// toolInput describes the dump as if all its files had been downloaded, because a debugger is useful without some.
func (d *dumpDownload) toolInput(stem string) tools.Input {
	in := d.folder.toolInput(d.dump, stem)
	for _, m := range d.in.modules {
		if hasKind(m.image, symid.KindPE) {
			in.Files |= tools.Windows
		}
	}
	return in
}

// findDebugger returns the path of the debugger to start.
func (d *dumpDownload) findDebugger() (string, error) {
	in := d.toolInput(d.dump.scriptStem())
	names := in.Debuggers()
	if with := d.options.with; with != "" {
		fits := slices.ContainsFunc(names, func(name string) bool { return tools.DebuggerOf(name) == tools.DebuggerOf(with) })
		if !fits {
			why := ""
			if tools.DebuggerOf(with) == tools.Delve {
				why = ", because it needs a Go program with its binary and debug info"
			}
			return "", errmsg.New(ops.ErrUsage, remedy.Say("use --with %s", strings.Join(names, " or ")), "%s cannot open this dump%s", with, why)
		}
		names = []string{with}
	}
	for _, name := range names {
		if program, err := tools.FindProgram(name, in.Arch); err == nil {
			return program, nil
		}
	}
	return "", errmsg.New(nil, remedy.Say("install a debugger, or get a stack trace with `symkeep symbolicate`"), "cannot find %s", strings.Join(names, " or "))
}

// startDebuginfodCheck finds out in the background whether a program is a gdb that can download files. The caller must call the result.
func startDebuginfodCheck(ctx context.Context, program string) (result func() bool) {
	supported := make(chan bool, 1)
	if tools.DebuggerOf(program) != tools.GDB {
		return func() bool { return false }
	}
	go func() {
		configuration, _ := exec.CommandContext(ctx, program, "-nx", "--configuration").Output() // without it, sources are downloaded in advance
		supported <- strings.Contains(string(configuration), "--with-debuginfod")
	}()
	return sync.OnceValue(func() bool { return <-supported })
}

// warn prints what the user should know before looking at a stack trace.
func (d *dumpDownload) warn(hasSources bool) {
	env := d.options.env
	if down := d.source.unavailable(); down != nil {
		env.PrintError("warning: ", fmt.Errorf("using only cached files: %w", down))
	}
	var withoutSymbols []string
	for _, m := range incomplete(d.in.modules) {
		if !m.foreign && m.debugFile == nil {
			withoutSymbols = append(withoutSymbols, m.Name)
		}
	}
	for _, text := range appendNames(d.in.debuggerWarnings(d.folder), withoutSymbols, "no symbols for %s") {
		render.Wrap(env.Stderr, "warning: ", text)
	}
	writeSystemGaps(env.Stderr, "note: ", d.in.modules)
	if !hasSources && slices.ContainsFunc(d.in.modules, func(m *module) bool { return len(m.named) > 0 }) {
		render.Wrap(env.Stderr, "warning: ", "no source files were downloaded, so any that the debugger finds on this machine may be another version")
	}
}

// writeLaunch stores the debugger's scripts. Their name depends on their content, because another session may have the same modules.
func (d *dumpDownload) writeLaunch(debugger tools.Debugger, hasSources bool, more []string) (tools.Launch, error) {
	launch := func(stem string) tools.Launch {
		in := d.toolInput(stem)
		if !hasSources && debugger != tools.WinDbg { // WinDbg must not fall back to source indexes, which can contain commands
			in.Sources, in.BuildDirs = "", nil
		}
		return in.Launch(debugger, more)
	}
	stem := d.dump.scriptStem()
	stem += "." + shortHash(fmt.Sprint(launch(stem).Files))
	result := launch(stem)
	return result, d.folder.writeScripts(stem, result.Files)
}

// missedKeys returns the keys of a module's binary and debug file for which the server has definitely no file.
func (m *module) missedKeys() (keys []symid.Key) {
	for _, l := range m.Missing {
		switch {
		case !l.isMiss:
		case l.Role == roleImage:
			keys = append(keys, m.image...)
		case l.Role == roleDebug:
			keys = append(keys, m.debug...)
		}
	}
	return keys
}
