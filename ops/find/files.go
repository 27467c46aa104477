package find

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"symkeep/internal/api"
	"symkeep/internal/crash/dumps"
	"symkeep/internal/crash/inputs"
	"symkeep/internal/errmsg"
	"symkeep/internal/files/extract"
	"symkeep/internal/files/walk"
	"symkeep/internal/render"
	"symkeep/internal/symid"
	"symkeep/internal/sys/localpath"
	"symkeep/ops"
)

// namesFiles reports whether the arguments get a survey. In a pipe, a pattern for plain files has the report of one subject instead.
func (f *search) namesFiles(args []string) bool {
	if len(args) > 1 {
		return true
	}
	query, notQuery := symid.ParseQuery(args[0])
	switch info, err := os.Stat(args[0]); {
	case err == nil && info.IsDir():
		// The caches of debuggers have folders that are named like ids. A shorter name is rather a date or the number of a build.
		return notQuery != nil || len(args[0]) <= len("2026-12-31")
	case err == nil:
		return localpath.IsFile(info) && !hasLongID(query) && isPacked(walk.File{Local: args[0]})
	case !strings.ContainsAny(args[0], "*?["):
		return false
	}
	files, _ := matching(args[0]) // subjectOf reports the error
	onlyPacked := len(files) > 0 && !slices.ContainsFunc(files, func(f walk.File) bool { return !isPacked(f) })
	packedDumps := slices.ContainsFunc(files, func(f walk.File) bool { return dumps.HasCrashName(f.Local) && isPacked(f) })
	return onlyPacked || packedDumps || len(files) > 1 && !f.json && render.Columns(f.env.Stdout) > 0
}

func isPacked(file walk.File) bool {
	f, err := os.Open(file.Local)
	if err != nil {
		return false
	}
	defer f.Close()
	size, err := f.Seek(0, io.SeekEnd)
	return err == nil && inputs.IsPacked(f, size)
}

// maxCached bounds the answers that a survey remembers. Dumps share most of their modules.
const maxCached = 20_000

// maxWaiting bounds the files that a survey has read but not reported.
const maxWaiting = 200

// A survey looks up the keys of many files, and has one row for each.
type survey struct {
	*search
	answers map[api.FindQuery]api.FindResponse

	// Files wait until their keys fill a request.
	waiting []surveyed
	unasked []api.FindQuery

	rows            [][]string
	lacking, vendor map[string]render.Lookup // by name
	sum             api.FindSummary
	behind          string
	last            api.FileReport

	files, withSymbols, failed, skipped, patched int
	incomplete                                   bool
}

// A surveyed file has either keys or a problem.
type surveyed struct {
	name    string
	subject dumps.Subject
	problem string
}

func (f *search) runFiles(ctx context.Context, args []string) error {
	s := &survey{search: f, answers: map[api.FindQuery]api.FindResponse{}, lacking: map[string]render.Lookup{}, vendor: map[string]render.Lookup{}, sum: api.FindSummary{Answers: map[api.Answer]int{}}}
	files := inputs.List(args)
	if !slices.ContainsFunc(files, func(f inputs.File) bool { return f.Err == nil }) {
		return ops.Usage("%s: no files found; expected files, directories, or a single key or ID", render.FirstNames(args))
	}
	err := s.read(ctx, files)
	switch {
	case err != nil:
		return err
	case s.files+s.failed == 0 && files[0].Named:
		return fmt.Errorf("%s: none of the files contains a symbol key", render.FirstNames(args))
	case s.files+s.failed == 0:
		return ops.Usage("%s: none of the files contains a symbol key", render.FirstNames(args))
	case f.json:
		err = overview{report: api.FileReport{Summary: s.sum}}.writeJSON(f.env.Stdout)
	case len(args) == 1 && files[0].Named && s.files == 1 && s.failed == 0 && !f.verbose:
		return f.write(s.last)
	default:
		err = s.writeTable(f.env.Stdout)
	}
	return cmp.Or(err, f.exit(!s.incomplete && s.failed == 0, s.behind))
}

func (s *survey) read(ctx context.Context, files []inputs.File) error {
	var done atomic.Int64
	if !s.json && !s.verbose { // they print while they read
		defer render.ShowProgress(s.env.Stderr, func(time.Duration) string { return "reading: " + render.Count(done.Load(), "file") })()
	}
	dir := extract.New("", nil)
	defer dir.Close()
	for _, f := range files {
		if err := inputs.Unpack(ctx, dir, f, func(f inputs.File) error { done.Add(1); return s.visit(ctx, f) }); err != nil {
			return err
		}
	}
	return s.flush(ctx)
}

func (s *survey) visit(ctx context.Context, f inputs.File) error {
	if f.Err != nil {
		return s.enqueue(ctx, surveyed{name: f.Name, problem: errmsg.Line(f.Err)})
	}
	name := cmp.Or(f.Unpacked, f.Name) // keys contain it
	subject, err := dumps.Subject{}, dumps.ErrLongText
	if f.Named || !dumps.IsLongText(f.Content, f.Size) {
		subject, err = dumps.ReadToCompare(f.Content, f.Size, name)
	}
	switch {
	case err != nil && (f.Named || walk.IsSymbolName(name) || dumps.HasCrashName(name) || dumps.StartsLikeDump(f.Content) || errors.As(err, new(*os.PathError))):
		return s.enqueue(ctx, surveyed{name: f.Name, problem: errmsg.Line(api.WithoutFile(err))})
	case errors.Is(err, dumps.ErrLongText) && dumps.StartsLikeText(f.Content):
		s.env.PrintError("warning: ", fmt.Errorf("did not search %s: %w", f.Name, err))
		return nil
	case err != nil:
		s.skipped++
		return nil
	}
	return s.enqueue(ctx, surveyed{name: f.Name, subject: subject})
}

// enqueue adds a file to those that wait. It first sends their keys if the new ones don't fit into the same request.
func (s *survey) enqueue(ctx context.Context, f surveyed) error {
	isFull := len(s.unasked)+len(s.newQueries(f.subject)) > api.MaxFindQueries || len(s.waiting) >= maxWaiting
	if isFull {
		if err := s.flush(ctx); err != nil {
			return err
		}
	}
	s.waiting, s.unasked = append(s.waiting, f), append(s.unasked, s.newQueries(f.subject)...)
	return nil
}

// newQueries returns the queries of a subject that have no answer, and don't wait for one.
func (s *survey) newQueries(subject dumps.Subject) []api.FindQuery {
	return slices.DeleteFunc(subject.Requests(), func(q api.FindQuery) bool {
		_, isAnswered := s.answers[q]
		return isAnswered || slices.Contains(s.unasked, q)
	})
}

// flush looks up the keys of the waiting files, and reports the files in their order.
func (s *survey) flush(ctx context.Context) error {
	for part := range slices.Chunk(s.unasked, api.MaxFindQueries) {
		found, err := s.ask(ctx, part)
		if err != nil {
			return err
		}
		for i, q := range part {
			s.answers[q] = found[i]
		}
	}
	for _, f := range s.waiting {
		if err := s.report(f); err != nil {
			return err
		}
	}
	s.waiting, s.unasked = nil, nil
	if len(s.answers) > maxCached {
		clear(s.answers)
	}
	return nil
}

func (s *survey) answersTo(queries []api.FindQuery) (answers []api.FindResponse, _ error) {
	for _, q := range queries {
		answers = append(answers, s.answers[q])
	}
	return answers, nil
}

func (s *survey) report(f surveyed) error {
	if f.problem != "" {
		return s.fail(f.name, f.problem)
	}
	report, err := f.subject.Report(s.answersTo)
	if err != nil {
		return err
	}
	s.add(f.name, report)
	switch o := (overview{report, s.missing}); {
	case s.json:
		for _, k := range o.keys() {
			k.File = f.name
			err = cmp.Or(err, render.WriteJSON(s.env.Stdout, k))
		}
	case s.verbose:
		fmt.Fprintf(s.env.Stdout, "%s:\n", render.CleanLine(f.name))
		err = o.writeText(s.env.Stdout)
		fmt.Fprintln(s.env.Stdout)
	}
	return err
}

func (s *survey) fail(file, problem string) error {
	s.failed, s.rows = s.failed+1, append(s.rows, []string{file, "not read", problem})
	if s.json {
		return render.WriteJSON(s.env.Stdout, api.KeyAnswer{File: file, Problem: problem})
	}
	return nil
}

// add counts a file, and adds its row.
func (s *survey) add(file string, report api.FileReport) {
	s.count(report.Summary)
	s.last, s.behind = report, cmp.Or(s.behind, report.Behind())
	d := render.NewDump(report.Modules)
	for _, k := range report.Keys {
		if l := (render.Lookup{Name: symid.BaseName(file), Key: k.FindResponse}); k.IsServed() {
			d.Complete = append(d.Complete, l)
		} else {
			d.Lacking = append(d.Lacking, l)
		}
	}
	for _, l := range d.Lacking {
		s.lacking[l.Name] = l
	}
	for _, l := range d.LackingVendors() {
		s.vendor[l.Name] = l
	}
	row := []string{file, "-", "only system modules"}
	switch {
	case len(d.Lacking) > 0:
		row = []string{file, d.Lacking[0].State(), d.Lacking[0].Reason()}
		if report.Modules != nil {
			row[2] = d.Lacking[0].Name + ": " + row[2]
		}
		if report.Modules != nil && len(d.Lacking) > 1 {
			row[2] += "; also " + render.Names(d.Lacking[1:])
		}
	case len(d.Complete) > 0:
		s.withSymbols++
		row = []string{file, d.Complete[0].State(), servedBy(d.Complete[0], report.Modules != nil)}
	}
	code := worstCode(report)
	switch {
	case code == api.CodeDifferent:
		s.patched++
		row[1], row[2] = "different code", "its ID is known, but its code or data is not what was pushed"
	case code == api.CodeUnknown && len(d.Lacking) == 0:
		row[2] += "; unknown whether its code is the same"
	}
	if len(d.Lacking) > 0 || code == api.CodeDifferent || !s.missing {
		s.rows = append(s.rows, row)
	}
}

// worstCode returns the worst comparison of a file's code, or "" if there is nothing to point out.
func worstCode(report api.FileReport) (worst api.CodeMatch) {
	for _, k := range report.Keys {
		switch {
		case k.Code == nil:
		case k.Code.Match == api.CodeDifferent:
			return api.CodeDifferent
		case k.Code.Match == api.CodeUnknown:
			worst = api.CodeUnknown
		}
	}
	return worst
}

// servedBy names the package whose file debuggers get. Later packages may have the same file.
func servedBy(l render.Lookup, isModule bool) string {
	id, product, version := l.Package()
	if id == "" {
		return ""
	}
	text := "from " + product + " " + version
	in := l.Key.In
	if in != nil && in.Builds() > 1 {
		text += ", in " + render.Count(in.Builds(), "build")
	}
	if in != nil && len(in.Releases) > 0 {
		text += "; releases: " + render.FirstReleases(in)
	}
	if isModule {
		text = l.Name + " " + text
	}
	return text
}

func (s *survey) count(one api.FindSummary) {
	s.files++
	s.incomplete = s.incomplete || !one.IsComplete()
	s.sum.Keys += one.Keys
	s.sum.Served += one.Served
	s.sum.Modules += one.Modules
	s.sum.Complete += one.Complete
	s.sum.System += one.System
	s.sum.SystemComplete += one.SystemComplete
	for answer, n := range one.Answers {
		s.sum.Answers[answer] += n
	}
}

func (s *survey) writeTable(w io.Writer) (err error) {
	if len(s.rows) > 0 {
		err = render.Table(w, slices.Insert(s.rows, 0, []string{"FILE", "STATE", "DETAILS"}))
		fmt.Fprintln(w)
	}
	text := fmt.Sprintf("This server has your symbols for %s of %s.", render.Number(s.withSymbols), render.Count(s.files+s.failed, "file"))
	if len(s.vendor) > 0 {
		text += " Symbols are missing for " + render.Count(len(s.vendor), "system module") + "."
	}
	if s.patched > 0 {
		text += " The code of " + render.Count(s.patched, "file") + " differs from what was pushed."
	}
	if s.skipped > 0 {
		text += " Skipped: " + render.Count(s.skipped, "file") + " without a key."
	}
	return cmp.Or(err, render.Wrap(w, "", text), render.WriteAdvice(w, byName(s.lacking)), render.WriteNext(w, render.UpstreamsToAdd(byName(s.vendor))))
}

func byName(m map[string]render.Lookup) []render.Lookup {
	return slices.SortedFunc(maps.Values(m), func(a, b render.Lookup) int { return cmp.Compare(a.Name, b.Name) })
}
