package symbolicate

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"runtime"
	"slices"
	"sync/atomic"
	"time"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/internal/crash/dumps"
	"symkeep/internal/crash/inputs"
	"symkeep/internal/crash/signature"
	"symkeep/internal/crash/texts"
	"symkeep/internal/errmsg"
	"symkeep/internal/files/extract"
	"symkeep/internal/render"
	"symkeep/internal/render/remedy"
	"symkeep/ops"
)

// A batch groups the crashes in the files of one run. Its window limits how many of them are in memory.
type batch struct {
	*options
	groups     signature.Groups // changed only by the steps of window
	window     window
	alone      bool             // the only argument is a file
	incomplete bool             // a crash lacks symbols
	unmatched  map[string]error // for each --module, nil if a crash has the module

	// If the user has named one file, its first crash waits here. If no other follows, the command prints all its threads.
	mayBeSingle bool
	first       *api.Crash
	firstName   string

	firstProblem error  // of the first file without a crash
	longText     string // name of the first file that was too large to search

	filesDone, crashes atomic.Int64
}

// runFiles prints the crashes in files. single says that the only argument is a file.
func (o *options) runFiles(ctx context.Context, files []inputs.File, single bool) error {
	files, err := o.readRules(files)
	if err != nil {
		return err
	}
	b := &batch{options: o, alone: single, mayBeSingle: single && !o.group, unmatched: map[string]error{}}
	ctx, cancel := context.WithCancel(ctx)
	defer b.window.wait()
	defer cancel()
	err = b.read(ctx, files)
	all := b.groups.Result()
	switch unread := slices.Concat(all.Failed, all.Skipped); {
	case err != nil && all.Crashes == 0:
		return err
	case b.first != nil && len(all.Failed) == 0:
		b.first.Notes = append(dumps.NoteLongText(b.longText), b.first.Notes[:min(len(b.first.Notes), api.MaxCrashNotes-1)]...)
		return o.runSingle(ctx, *b.first)
	case b.first != nil:
		err = b.add(ctx, b.firstName, *b.first, 0)
		err = cmp.Or(err, b.window.finish())
	case all.Crashes+len(unread) == 0:
		return errors.New("no files found, expected dumps or crash reports")
	case single && all.Crashes == 0 && len(unread) == 1:
		return cmp.Or(b.firstProblem, fmt.Errorf("%s: %s", unread[0].File, unread[0].Problem))
	}
	if err != nil {
		err = fmt.Errorf("stopped after %s: %w", render.Count(b.groups.Files(), "file"), err)
	}
	return cmp.Or(err, b.write())
}

func (b *batch) read(ctx context.Context, files []inputs.File) error {
	defer render.ShowProgress(b.env.Stderr, func(time.Duration) string {
		return fmt.Sprintf("reading: %s of %s, %s", render.Number(b.filesDone.Load()), render.Count(len(files), "file"), render.Count(b.crashes.Load(), "crash"))
	})()
	dir := extract.New("", nil)
	defer dir.Close()
	for _, f := range files {
		if err := inputs.Unpack(ctx, dir, f, func(f inputs.File) error { return b.visit(ctx, f) }); err != nil {
			return cmp.Or(b.window.finish(), err)
		}
		b.filesDone.Add(1)
	}
	return b.window.finish()
}

func (b *batch) visit(ctx context.Context, f inputs.File) error {
	name := f.Name
	crash, err := b.readCrash(f)
	if err = api.WithoutFile(err); err != nil && b.firstProblem == nil {
		b.firstProblem = errmsg.Errorf(nil, "%s: %v", name, err)
	}
	switch isOther := errors.Is(err, texts.ErrNoFrames) || errors.Is(err, dumps.ErrLongText); {
	case isOther && !f.Named && !dumps.HasCrashName(f.Name):
		if errors.Is(err, dumps.ErrLongText) {
			b.longText = cmp.Or(b.longText, name)
		}
		b.window.then(func() { b.groups.Skip(name, dumps.Unread(err).WhySkipped()) })
		return nil
	case err != nil:
		b.window.then(func() { b.groups.Fail(name, errmsg.Line(err)) })
		return nil
	case b.mayBeSingle:
		b.first, b.firstName, b.mayBeSingle = &crash, f.Name, false
		return nil
	case b.first != nil:
		err, b.first = b.add(ctx, b.firstName, *b.first, 0), nil
	}
	if err != nil {
		return err
	}
	if isDump(crash) {
		return b.add(ctx, name, crash, 0)
	}
	return b.add(ctx, name, crash, int(f.Size))
}

func (b *batch) readCrash(f inputs.File) (api.Crash, error) {
	switch {
	case f.Err != nil:
		return api.Crash{}, f.Err
	case signature.IsRulesFile(f.Name):
		return api.Crash{}, errors.New(signature.RulesInArchive)
	case !(f.Named && b.alone) && dumps.IsLongText(f.Content, f.Size):
		return api.Crash{}, dumps.ErrLongText
	}
	crash, err := dumps.ReadCrash(f.Content, f.Size, f.Name, texts.Offsets(b.returnAddresses))
	if err != nil {
		return crash, err
	}
	if b.returnAddresses && b.alone && f.Unpacked == "" && dumps.StartsLikeDump(f.Content) {
		return crash, errmsg.New(nil, remedy.Say("remove the flag"), "--return-addresses applies only to lists of offsets, not to a dump")
	}
	if isDump(crash) && crash.Info.Time.IsZero() {
		crash.Info.FileTime = f.Modified
	}
	crash.Product, crash.Version, crash.Context = b.product, b.version, b.context
	return crash, nil
}

// add asks for the stacks of the crashes in a file. textBytes is the size of the text that their strings keep in memory. It fails only
// if other crashes would fail too.
func (b *batch) add(ctx context.Context, name string, crash api.Crash, textBytes int) error {
	for _, choice := range b.modules {
		err := crash.NameModules([]string{choice})
		if _, tried := b.unmatched[choice]; err == nil || !tried {
			b.unmatched[choice] = err
		}
	}
	textBytes /= max(1, len(crash.Parts))
	for name, crash := range crash.Split(name) {
		if err := b.addOne(ctx, name, crash, textBytes); err != nil {
			return err
		}
	}
	return nil
}

func (b *batch) addOne(ctx context.Context, name string, crash api.Crash, textBytes int) error {
	if crash.StackBytes() > 1<<20 { // otherwise garbage grows to the size of the window of a decoder, which may be 128 MiB
		runtime.GC()
	}
	crash = signature.OnlyCause(crash)
	var stacks *api.Stacks
	var onlyTop bool
	var err error
	send := func() { stacks, onlyTop, err = b.crashingStack(ctx, crash) }
	return b.window.add(crash.MemoryBytes()+textBytes, send, func() error {
		if onlyTop && !b.groups.Has(stacks.Signature) { // the example of a group needs the whole stack
			stacks, err = b.stacks(ctx, crash)
		}
		return b.record(name, stacks, err)
	})
}

// record adds the response for a crash to the groups.
func (b *batch) record(name string, stacks *api.Stacks, err error) error {
	switch rejection := rejectionOf(err); {
	case rejection != nil:
		b.groups.Fail(name, rejection.Message)
		return nil
	case err != nil:
		return err
	case stacks.Pending:
		return errmsg.Errorf(catalog.ErrUnavailable, "%s", stacks.Behind)
	}
	b.groups.Add(name, stacks)
	b.crashes.Add(1)
	b.incomplete = b.incomplete || !isResolved(stacks)
	return nil
}

// crashingStack first sends only the top of a very large stack, because that is enough to recognize a stack overflow. onlyTop says
// that it has recognized one, and has not sent the rest.
func (o *options) crashingStack(ctx context.Context, crash api.Crash) (stacks *api.Stacks, onlyTop bool, err error) {
	const top = 32 << 10 // bytes, as in a minidump of Breakpad
	if len(crash.Threads) == 1 && crash.StackBytes() > 4*top {
		short, t := crash, crash.Threads[0]
		t.Stack, t.Interrupted, t.Cut = t.Stack[:min(len(t.Stack), top)], t.Interrupted[:min(len(t.Interrupted), top)], true
		short.Threads, short.Modules = []api.CrashThread{t}, slices.Clone(crash.Modules)
		stacks, err = o.stacks(ctx, short)
		if err != nil {
			return nil, false, err
		}
		if stacks.Signature.Overflow && stacks.Signature.Guess == "" {
			return stacks, true, nil
		}
	}
	stacks, err = o.stacks(ctx, crash)
	return stacks, false, err
}

// write prints the groups. The error has the exit status.
func (b *batch) write() (err error) {
	all := b.groups.Result()
	if b.json {
		err = render.WriteJSON(b.env.Stdout, all)
	} else {
		err = writeGroups(b.env.Stdout, all, b.verbose || render.Columns(b.env.Stdout) == 0, b.layout())
	}
	for _, choice := range b.modules {
		err = cmp.Or(err, moduleError(b.unmatched[choice]))
	}
	return cmp.Or(err, b.exit(!b.incomplete && len(all.Failed) == 0 && all.Crashes > 0, all.Behind))
}

// moduleError converts an error of api.Crash.NameModules, which may be nil.
func moduleError(err error) error {
	if err == nil {
		return nil
	}
	return ops.Usage("--%v", err)
}
