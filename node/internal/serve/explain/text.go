package explain

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/internal/render/remedy"
	"symkeep/internal/symid"
	"symkeep/raftfsm/schema"
)

// This file writes the text of answers: one sentence with the reason, and one with the next step. The node writes it, so
// that the command line, the web pages and scripts show the same text.

// keptDays is how long the catalog has the keys of deleted and failed packages.
const keptDays = schema.KeepTrashed / (24 * 3_600_000)

// explain writes the text of the answer.
func (q *question) explain(f *finder) {
	switch {
	case q.out.Answer == api.AnswerServed:
		q.out.Text = q.reason(f)
	case q.out.Answer == api.AnswerUpstream:
		q.out.Note = ""
		q.out.Text = fmt.Sprintf("served by upstream %s: downloaded, verified and cached on %s", q.out.Upstream, formatTime(q.cached.Fetched.UTC()))
	case q.out.Note != "" && f.behind == "":
		q.out.Text = q.out.Note
		q.out.Advise(remedy.Say(pushPDB))
	default:
		q.out.Text = q.reason(f)
		q.out.Advise(q.advice(f))
	}
	q.adviseOnLoneBinary()
	q.explainPortable()
	q.explainUpstreams()
	q.addRemedy(f)
	q.explainGuest()
}

// explainGuest says why the reader does not get a file of a good package.
func (q *question) explainGuest() {
	g := q.guest
	if g == nil || q.out.Answer == api.AnswerUpstream {
		return
	}
	text := fmt.Sprintf("only tokens scoped to %s can download %s from %s, because its ID belongs to another product, which the pusher was not allowed to change",
		g.Product, g.Path, packageText(g.Candidate.Package, g.Product, g.Version))
	switch {
	case q.out.Answer == api.AnswerNeverSeen:
		q.out.Text = "not served: " + text
	case q.out.Answer == api.AnswerPartial && q.lacking == nil:
		q.out.Text = "only the executable is served: " + text
	default:
		q.out.Text += "; " + text
	}
	q.out.Advise(remedy.Say("push %s again with a token for both products", g.Path))
}

func (q *question) reason(f *finder) string {
	if q.out.Answer == api.AnswerNeverSeen {
		return q.neverSeen(f)
	}
	found, ok := q.fileOfAnswer()
	if !ok {
		return q.waitingReason()
	}
	where := packageText(found.Candidate.Package, found.Product, found.Version)
	switch q.out.Answer {
	case api.AnswerServed:
		return fmt.Sprintf("served from %s, on %s%s", where, strings.Join(found.Holders, ", "), qualityText(found.Quality))
	case api.AnswerUnreachable:
		return fmt.Sprintf("temporarily unavailable: it is in %s, but no node with a replica is responding: %s", where, strings.Join(found.Holders, ", "))
	case api.AnswerLost:
		return fmt.Sprintf("lost: it is in %s, but no node has a replica", where)
	case api.AnswerPartial:
		if q.lacking != nil {
			return fmt.Sprintf("the file in %s, needs %s, which is not available: %s", where, q.lacking.out.Query, q.lacking.out.Text)
		}
		return fmt.Sprintf("only the executable is served, from %s; no package contains debug info with this ID", where)
	case api.AnswerPending:
		return fmt.Sprintf("not served yet: it is in %s, which is %s", where, progress(found.Candidate.State))
	case api.AnswerStuck:
		return fmt.Sprintf("not served: it is in %s, which is stuck: %s", where, found.Reason)
	case api.AnswerDeleted:
		if found.KnownUntil.IsZero() {
			return fmt.Sprintf("deleted: it was in %s, %s on %s; it is still in the trash", where, orDeleted(found.Reason), formatTime(found.DeletedAt))
		}
		return fmt.Sprintf("deleted: it was in %s, %s on %s; the catalog keeps a record of it until %s", where, orDeleted(found.Reason), formatTime(found.DeletedAt), formatTime(found.KnownUntil))
	}
	return fmt.Sprintf("not served: it is in %s, which failed%s", where, findingText(found))
}

// waitingReason returns the reason if a package without a verdict has a file with the requested name. The keys of this file
// are not known yet.
func (q *question) waitingReason() string {
	w := q.waitingFileOfAnswer()
	where := packageText(w.Package, w.Product, w.Version)
	if q.out.Answer == api.AnswerInterrupted {
		return fmt.Sprintf("not served: %s contains a file with this name, %s, but its push has sent nothing since %s and appears to have been interrupted; the package expires on %s",
			where, w.Path, formatTime(w.ExpiresAt.Add(-catalog.PackageLease)), formatTime(w.ExpiresAt))
	}
	return fmt.Sprintf("not known yet: %s, which is %s, contains a file with this name: %s", where, progress(w.State), w.Path)
}

// waitingFileOfAnswer returns the file in a package without a verdict from which the answer follows.
func (q *question) waitingFileOfAnswer() api.WaitingFile {
	return q.out.Waiting[max(0, slices.Index(q.waitingAnswers, q.out.Answer))]
}

// neverSeen says for how long the catalog remembers old packages, and names the most similar key.
func (q *question) neverSeen(f *finder) string {
	s := &strings.Builder{}
	fmt.Fprintf(s, "never seen: no package contains an intact copy; the catalog remembers deleted and failed packages for %d days", keptDays)
	if len(q.out.Near) > 0 {
		m := q.out.Near[0]
		fmt.Fprintf(s, "; closest match: %s, %s, in %s (%s)", m.Key, relationText[m.Relation], packageText(m.Package, m.Product, m.Version), m.State)
	}
	if f.behind != "" {
		s.WriteString("; note that this node may be out of date")
	}
	return s.String()
}

var relationText = map[api.Relation]string{
	api.OtherArtifact: "the binary or debug file with the same ID",
	api.OtherForm:     "the same ID in a different format",
	api.OtherName:     "the same ID under a different name",
	api.OtherAge:      "the same GUID with a different age",
	api.OtherID:       "a different build with the same name",
}

// fileOfAnswer returns the file from which the answer follows. There may be none.
func (q *question) fileOfAnswer() (api.FoundFile, bool) {
	want := q.out.Answer
	if want == api.AnswerPartial {
		want = api.AnswerServed
	}
	i := slices.Index(q.foundAnswers, want)
	if i < 0 {
		return api.FoundFile{}, false
	}
	return q.out.Found[i], true
}

// advice says what to do if a key is not served.
func (q *question) advice(f *finder) remedy.Remedy {
	var id catalog.PackageID
	if file, ok := q.fileOfAnswer(); ok {
		id = file.Candidate.Package
	} else if len(q.out.Waiting) > 0 {
		id = q.waitingFileOfAnswer().Package
	}
	switch q.out.Answer {
	case api.AnswerUnreachable:
		return remedy.Say("start one of these nodes, or push the same files again")
	case api.AnswerInterrupted:
		return remedy.Say("run the same push again; it uploads only the missing files")
	case api.AnswerLost:
		return remedy.Say("start the nodes that had a replica, or push the same files again")
	case api.AnswerPartial:
		if q.lacking != nil {
			return q.lacking.out.Advice
		}
		return remedy.Say("push the unstripped file or its .debug file as well")
	case api.AnswerPending:
		wait := remedy.AwaitVerdict.With(string(id))
		if i := slices.IndexFunc(q.out.Waiting, func(w api.WaitingFile) bool { return w.Package == id }); i >= 0 && q.out.Waiting[i].State == catalog.StateOpen {
			return remedy.Say("%s; if the push was interrupted, run it again", wait)
		}
		return wait
	case api.AnswerStuck:
		return remedy.FindCause.With(string(id))
	case api.AnswerDeleted:
		file, _ := q.fileOfAnswer()
		inTime := file.KnownUntil.IsZero() || file.KnownUntil.After(f.now)
		if inTime && file.Candidate.State == catalog.StateTrashed {
			return remedy.Say("%s, or push the files again", remedy.Undelete.With(string(id)))
		}
		return remedy.Say("push the files again")
	case api.AnswerFailed:
		return fixFailure(id)
	}
	if f.noSources && q.asksFor(symid.KindSource) {
		return remedy.Say("use a token with permission to read source files")
	}
	if f.behind != "" {
		return remedy.Say("try again when the cluster has a leader")
	}
	if len(q.out.Near) > 0 {
		return q.similarAdvice(q.out.Near[0])
	}
	if q.asksFor(symid.KindSource) {
		return remedy.Say("push the binary with --sources from the machine that compiled it; symkeep check --sources shows which source files are found there")
	}
	q.mayBeVendors = true
	return remedy.Say("push the build that produced this file")
}

func fixFailure(id catalog.PackageID) remedy.Remedy {
	return remedy.Say("fix the errors and push again; %s", remedy.SeeFindings.With(string(id)))
}

// similarAdvice says what to do if the catalog has only a similar key. It doesn't repeat the difference, which the answer describes.
func (q *question) similarAdvice(m api.NearMiss) remedy.Remedy {
	if m.IsFailedBuild() {
		return fixFailure(m.Package)
	}
	if m.State != catalog.StateGood {
		return remedy.CheckSimilar.With(string(m.Package))
	}
	switch m.Relation {
	case api.OtherArtifact:
		if q.asksFor(symid.KindPDB) {
			return remedy.Say(pushPDB)
		}
		if q.wantsDebuginfo() {
			return remedy.Say("push the unstripped file, the .debug file or the dSYM from the same build as well")
		}
		return remedy.Say("push the executable from the same build as well")
	case api.OtherForm:
		if strings.Contains(m.Key, "/msfz0/") {
			return remedy.Say("only the compressed PDB was pushed, which most debuggers cannot read: push the uncompressed PDB as well")
		}
		if len(q.query.Keys) > 0 {
			if _, compressed := symid.Uncompressed(q.query.Keys[0]); compressed {
				return remedy.Say("no action is needed if the debugger falls back to the uncompressed PDB, which is available")
			}
		}
		if q.asksFor(symid.KindBreakpad) || q.query.Lookup.ByCode {
			return remedy.Say("if you use Breakpad, run dump_syms on the pushed file, and push the resulting .sym file")
		}
		return remedy.Say("push the original file too")
	case api.OtherName:
		return remedy.Say("push the file under the requested name")
	case api.OtherAge:
		return remedy.Say("push the PDB that the linker generated together with this binary")
	}
	return remedy.Say("push the build that you are debugging")
}

func (q *question) wantsDebuginfo() bool {
	return len(q.query.Keys) > 0 && q.query.Keys[0].Artifact == symid.Debuginfo
}

func packageText(id catalog.PackageID, product, version string) string {
	return fmt.Sprintf("package %s, %s %s", id, product, version)
}

// progress returns what a package without a verdict is waiting for.
func progress(s catalog.State) string {
	switch s {
	case catalog.StateOpen:
		return "still being uploaded"
	case catalog.StateCommitted:
		return "waiting for its verdict"
	}
	return string(s)
}

func orDeleted(reason string) string {
	if reason == "" {
		return "deleted"
	}
	return reason
}

// qualityText lists which information the file has for debuggers.
func qualityText(qs []catalog.Quality) string {
	var names []string
	for _, q := range qs {
		names = append(names, string(q))
	}
	if len(names) == 0 {
		return ""
	}
	return "; contains " + strings.Join(names, ", ")
}

// findingText returns the first error of a file. The file may have no error, because a package fails as a whole.
func findingText(file api.FoundFile) string {
	if len(file.Findings) == 0 {
		return " because of errors in other files"
	}
	more := ""
	switch n := len(file.Findings); {
	case n == findingLimit:
		more = "; and more"
	case n > 1:
		more = fmt.Sprintf("; and %d more", n-1)
	}
	return fmt.Sprintf(": %s: %s%s", file.Findings[0].Code, file.Findings[0].Message, more)
}

// formatTime prints a time to the minute.
func formatTime(t time.Time) string { return t.Format("2006-01-02 15:04") + " UTC" }
