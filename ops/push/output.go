package push

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"os"
	"os/signal"
	"slices"
	"sync"
	"syscall"
	"time"

	"github.com/spf13/pflag"

	"symkeep/agent"
	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/internal/render"
	"symkeep/ops"
	"symkeep/ops/push/ci"
	"symkeep/ops/push/diagnostic"
)

// output is the flags of push and check that say what is printed.
type output struct {
	json, verbose, quiet bool
	readers              diagnostic.Readers
	product, version     string // of a push
}

func newOutput(lookup func(string) (string, bool)) *output {
	return &output{readers: diagnostic.Readers{Log: ci.DetectLog(ops.Getenv(lookup))}}
}

func (o *output) add(f *pflag.FlagSet) {
	f.BoolVar(&o.json, "json", false, "print progress events and then the result as JSON, one object per line")
	f.BoolVar(&o.verbose, "verbose", false, "list every file and every finding")
	f.BoolVar(&o.quiet, "quiet", false, "print only errors and the verdict; with --json, print only the result")
	f.Var(&o.readers.Format, "diagnostics", "print findings as compiler diagnostics in `FORMAT` (msbuild or gcc); none disables GitHub Actions and Azure Pipelines annotations")
}

// guard keeps MSBuild and CI systems from reading ordinary output as diagnostics or commands.
func (o *output) guard(env ops.Env) ops.Env {
	if msbuild := o.readers.Format == diagnostic.MSBuild; msbuild || o.readers.Log != 0 { // a log gets no bars, even through a terminal
		env.Stdout, env.Stderr = &render.Guard{To: env.Stdout, MSBuild: msbuild}, &render.Guard{To: env.Stderr, MSBuild: msbuild}
	}
	return env
}

// show runs a push or check with the reporter that suits standard error, prints
// its result and turns the verdict into an exit status. It does so to the end though nobody
// reads on: a build step that ends in "| head" succeeds, whatever became of the push.
func (o *output) show(env ops.Env, do func(agent.Reporter) (api.Result, error)) error {
	if o.quiet && o.verbose {
		return ops.Usage("--quiet and --verbose cannot be used together")
	}
	if o.json && o.readers.Format.ForTool() {
		return ops.Usage("--json and --diagnostics %s cannot be used together", o.readers.Format)
	}
	signal.Ignore(syscall.SIGPIPE)
	env = o.guard(env)
	progress, finish := o.reporter(env)
	early := &earlyErrors{Reporter: progress}
	if o.readers.Format.ForTool() {
		progress = withoutFindings{progress}
	} else if !o.json && !o.quiet {
		progress = early
	}
	link := &packageLink{Reporter: progress}
	r, err := do(link)
	finish()
	link.write(o.notes(env), o.product, o.version)
	if err != nil || r.Verdict != catalog.Failed {
		early.explain(env.Stderr)
	}
	if err != nil {
		if o.json {
			_ = render.WriteJSON(env.Stdout, agent.Event{Event: agent.EventError, Package: r.Package, Message: errmsg.Line(err)}) // standard error has it too
		}
		return err
	}
	if r.Pin != "" && r.Verdict == catalog.Good {
		render.Wrap(o.notes(env), "note: ", "the package is "+r.Pin+", so retention will not delete it")
	}
	for _, note := range r.PinNotes {
		render.Wrap(o.notes(env), "warning: ", note)
	}
	if len(r.Retry) > 0 && !o.json { // even with --quiet, because someone must act
		fmt.Fprintln(env.Stderr, "note: "+retryNote(r.Retry))
	}
	_ = o.readers.Write(render.Unguarded(env.Stderr), o.diagnostics(r)) // before the report, so that the verdict stays the last line of a log
	err = o.write(env, r)
	if errors.Is(err, syscall.EPIPE) {
		err = nil // the reader has seen enough
	}
	if err != nil {
		err = fmt.Errorf("%s, but the report cannot be written: %w", cmp.Or(string(r.Verdict), string(r.State)), err)
	}
	switch {
	case r.Verdict == catalog.Failed:
		return &ops.ExitError{Code: ops.ExitVerdict, Err: err}
	case r.State == catalog.StateStuck:
		return &ops.ExitError{Code: ops.ExitUnavailable, Err: err}
	case r.Package != "" && r.Sources != nil && r.Sources.NoneFound:
		return errors.Join(noSourcesError(r.Sources), err)
	}
	return err
}

// retryNote tells how to repair the packages that failed because they were pushed before their debug files.
func retryNote(ids []catalog.PackageID) string {
	command := "symkeep package retry"
	for _, id := range ids {
		command += " " + string(id)
	}
	return fmt.Sprintf("%s failed without these debug files, so run `%s`", render.Count(len(ids), "earlier package"), command)
}

// notes returns the stream for remarks that only people need.
func (o *output) notes(env ops.Env) io.Writer {
	if o.json || o.quiet {
		return io.Discard
	}
	return env.Stderr
}

// diagnostics selects the findings for build tools and CI systems. With --json there are none, because scripts may
// parse both streams together.
func (o *output) diagnostics(r api.Result) []diagnostic.Diagnostic {
	if o.json {
		return nil
	}
	list := diagnostic.List(r)
	if o.verbose {
		return list
	}
	return diagnostic.Shorten(slices.DeleteFunc(list, func(d diagnostic.Diagnostic) bool { return o.quiet && d.Severity != catalog.Error }))
}

func (o *output) write(env ops.Env, r api.Result) error {
	switch {
	case o.json:
		return render.WriteJSON(env.Stdout, r)
	case o.readers.Format.ForTool():
		return agent.WriteVerdict(env.Stdout, r)
	case o.verbose:
		return agent.WriteFullReport(env.Stdout, r)
	}
	report := agent.WriteReport
	if o.quiet {
		report = agent.WriteErrors
	}
	if o.readers.Annotates() {
		return writeTitles(env.Stdout, r, report)
	}
	return report(env.Stdout, r)
}

// reporter returns what tells of progress, and what ends that.
func (o *output) reporter(env ops.Env) (agent.Reporter, func()) {
	if o.quiet {
		return silence{}, func() {}
	}
	if o.json {
		return agent.NewJSONLines(env.Stdout, time.Now), func() {}
	}
	if f, ok := render.Unguarded(env.Stderr).(*os.File); ok && render.Columns(env.Stderr) > 0 && ops.EnableEscapes(f) {
		bars := agent.NewBars(f, func() int { return ops.Columns(f) }, time.Now)
		bars.Verbose = o.verbose
		stop := every(time.Second, bars.Tick)
		return bars, func() { stop(); bars.Close() }
	}
	lines := agent.NewLines(env.Stderr, time.Now)
	lines.Verbose = o.verbose
	return lines, every(time.Second, lines.Tick)
}

// silence tells nothing.
type silence struct{}

// Report implements agent.Reporter.
func (silence) Report(agent.Event) {}

// withoutFindings drops the errors that a push finds before the upload, because the build tool gets them with the verdict.
type withoutFindings struct{ agent.Reporter }

// Report implements agent.Reporter.
func (w withoutFindings) Report(e agent.Event) {
	if len(e.Failures) == 0 {
		w.Reporter.Report(e)
	}
}

// every calls f again and again until stop is called, which waits for the last call.
func every(d time.Duration, f func()) (stop func()) {
	ended, ticker := make(chan struct{}), time.NewTicker(d)
	var running sync.WaitGroup
	running.Go(func() {
		for {
			select {
			case <-ended:
				return
			case <-ticker.C:
				f()
			}
		}
	})
	return func() {
		ticker.Stop()
		close(ended)
		running.Wait()
	}
}
