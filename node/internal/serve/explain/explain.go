// Package explain says why a key is served or not, and why a package has no verdict. It reads the local catalog, and asks
// the other members only whether they run, and what upstreams have answered. Package raftfsm decides which file debuggers get for a key. Package
// internal/crash/dumps finds the keys in dumps and logs.
package explain

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"symkeep/internal/api"
	"symkeep/internal/auth/access"
	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/internal/peerapi"
	"symkeep/internal/render/remedy"
	"symkeep/internal/symfile/fingerprint"
	"symkeep/internal/symid"
	"symkeep/internal/upstream"
	"symkeep/internal/validate/exempt"
	"symkeep/node/internal/cluster"
	"symkeep/raftfsm"
	"symkeep/raftfsm/schema"
	"symkeep/raftfsm/view"
)

// Bounds of one answer.
const (
	fileLimit       = 20 // files with the key, if there is one query
	fileLimitOfMany = 5  // files with each key, if there are several queries
	findingLimit    = 10 // errors shown of each file
	similarLimit    = 5  // similar keys
	waitingLimit    = 5  // files with the same name in packages without a verdict
)

// maxDetailedQueries bounds the requests whose answers describe the file of each release. It is enough for the keys of one binary.
// Larger requests only name the releases, because those files would be most of their work.
const maxDetailedQueries = 8

// An Explainer answers queries about keys. It is safe for concurrent use.
type Explainer struct {
	self      catalog.NodeID
	fsm       *raftfsm.FSM
	cluster   cluster.Client
	peers     *peerapi.Client
	upstreams Upstreams
	waiversOf func(ctx context.Context, product string) (exempt.Waivers, error) // may be nil

	fingerprintOf func(context.Context, catalog.Digest) (fingerprint.Fingerprint, error)
}

// New returns the Explainer of the node self.
func New(self catalog.NodeID, fsm *raftfsm.FSM, c cluster.Client, peers *peerapi.Client, upstreams Upstreams) *Explainer {
	return &Explainer{self: self, fsm: fsm, cluster: c, peers: peers, upstreams: upstreams}
}

// FindKeys returns the files that have the keys, in packages of any state, and says why each key is served or not. It
// reads the local catalog. If that may be out of date, the answers say so.
func (e *Explainer) FindKeys(ctx context.Context, queries []api.FindQuery) ([]api.FindResponse, error) {
	if isForScopedPush(ctx, queries) {
		return e.findNeeded(ctx, queries)
	}
	return e.findKeys(ctx, queries)
}

func (e *Explainer) findKeys(ctx context.Context, queries []api.FindQuery) ([]api.FindResponse, error) {
	f := &finder{Explainer: e, fsm: e.fsm.Within(access.ScopeOf(ctx)), now: time.Now().UTC(), limit: fileLimit, running: sync.OnceValue(func() map[catalog.NodeID]bool { return e.runningMembers(ctx) })}
	f.waivers = map[string]exempt.Waivers{}
	f.noSources = access.ScopeOf(ctx).NoSources
	f.limited = len(access.ScopeOf(ctx).Products) > 0
	f.operator = access.CallerOf(ctx).Token.Role == catalog.RoleOperator || !e.fsm.Access().API
	if len(queries) > 1 {
		f.limit = fileLimitOfMany
	}
	f.withReleaseFiles = len(queries) <= maxDetailedQueries
	all := make([]*question, len(queries))
	for i, q := range queries {
		parsed, err := symid.ParseQuery(q.Q)
		if err != nil {
			return nil, errmsg.Errorf(catalog.ErrInvalid, "find: %v", err)
		}
		all[i] = newQuestion(q, parsed)
	}
	if err := e.confirm(ctx); err != nil {
		if ctx.Err() != nil {
			return nil, fmt.Errorf("find: %w", err)
		}
		f.behind = whyBehind(err)
	}
	for _, q := range all {
		if err := f.lookUp(q); err != nil {
			return nil, err
		}
		if err := f.findLacking(q, neededDepth); err != nil {
			return nil, err
		}
		if err := f.notePDB(q); err != nil {
			return nil, err
		}
		if err := f.noteDebugFile(q); err != nil {
			return nil, err
		}
	}
	if err := f.findWaiting(all); err != nil {
		return nil, err
	}
	f.findUpstream(ctx, all)
	compareCtx, cancel := context.WithTimeout(ctx, compareTime)
	defer cancel()
	answers := make([]api.FindResponse, 0, len(queries))
	for i, q := range all {
		if err := f.findSimilar(q); err != nil {
			return nil, err
		}
		if err := f.noteExemption(ctx, q); err != nil {
			return nil, err
		}
		if err := f.addComparison(compareCtx, q, queries[i].Local); err != nil {
			return nil, err
		}
		q.out.Behind = f.behind
		q.explain(f)
		if err := f.addOccurrences(q, queries[i]); err != nil {
			return nil, err
		}
		answers = append(answers, q.out)
	}
	return answers, nil
}

// confirmTimeout is how long a request waits for the leader to confirm that the catalog is up to date. After that the
// answers say that it may be out of date.
const confirmTimeout = 2 * time.Second

func (e *Explainer) confirm(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, confirmTimeout)
	defer cancel()
	return e.cluster.ConfirmComplete(ctx)
}

// Behind waits until the catalog is up to date. If the leader does not confirm that in time, it returns the reason.
func (e *Explainer) Behind(ctx context.Context) string {
	if err := e.confirm(ctx); err != nil {
		return whyBehind(err)
	}
	return ""
}

// whyBehind returns a text that terminals and pages both show, so it leaves out how each of them lists the nodes that are down.
func whyBehind(err error) string {
	if errmsg.RemedyOf(err).ID == remedy.StartMajority {
		err = errmsg.Advise(err, remedy.Say("start a majority of the voters"))
	}
	return errmsg.Line(err)
}

// A finder answers the queries of one request.
type finder struct {
	*Explainer
	now    time.Time
	limit  int    // files per key
	behind string // why the catalog may be out of date; empty if it is not

	withReleaseFiles bool // see maxDetailedQueries

	running func() map[catalog.NodeID]bool // other members that answer; they are asked once
	waivers map[string]exempt.Waivers      // by product

	fsm       view.Views // what the request may read; it hides the whole catalog of the Explainer
	noSources bool       // it may not read source files
	limited   bool       // it may read only some products
	operator  bool
}

// A question is one query, and what has been found for it so far.
type question struct {
	query symid.Query
	name  string // name of the file, if the client has sent it with the query
	keys  []symid.Key
	best  map[symid.IndexKey]api.Answer // the best answer for each path, by its first key; missing: no file has any of its keys
	out   api.FindResponse

	isAboutFile bool // the client has the file or its SHA-256, and does not repeat the request of a debugger

	lacking *question      // about a file that the served file needs, and that is not served
	guest   *api.FoundFile // a better file that the reader does not get, because its id belongs to another product
	cached  *upstream.File // of api.AnswerUpstream

	nearKeys       []symid.Key  // the key of each entry in out.Near
	nearName       string       // of the most similar file
	foundAnswers   []api.Answer // the answer that follows from each file of out.Found
	waitingAnswers []api.Answer // the answer that follows from each file of out.Waiting

	mayBeVendors bool // an upstream for a vendor may help, unless addRemedy knows better
}

func newQuestion(q api.FindQuery, parsed symid.Query) *question {
	return &question{query: parsed, name: symid.BaseName(q.Name), isAboutFile: !q.Local.SHA256.IsZero(), best: map[symid.IndexKey]api.Answer{},
		out: api.FindResponse{Query: q.Q, Keys: []string{}, Found: []api.FoundFile{}, Answer: api.AnswerNeverSeen}}
}

// lookUp finds the files that have any of the keys, and the answer that follows from them. The keys of one path are
// looked up together, as for a debugger. The keys of an id without a name belong to several paths.
func (f *finder) lookUp(q *question) error {
	q.keys = q.query.Keys
	if err := f.addAlternatives(q); err != nil {
		return err
	}
	for _, id := range q.query.IDs {
		keys, err := f.keysWithID(id.Kind, id.ID)
		if err != nil {
			return err
		}
		q.keys = append(q.keys, keys...)
	}
	for _, k := range q.keys {
		if shown := shownPath(k); !slices.Contains(q.out.Keys, shown) {
			q.out.Keys = append(q.out.Keys, shown)
		}
	}
	group := len(q.keys)
	if len(q.query.IDs) > 0 {
		group = 1
	}
	for keys := range slices.Chunk(q.keys, group) {
		if err := f.lookUpPath(q, keys); err != nil {
			return err
		}
	}
	q.out.Answer = q.answer()
	if len(q.out.Found) > 0 {
		return nil
	}
	return f.lookUpContent(q)
}

// lookUpPath adds the files that have any of the keys of one path. FSM.Find says which of them debuggers get.
func (f *finder) lookUpPath(q *question, keys []symid.Key) error {
	served, found, err := f.fsm.Find(keys)
	if err != nil {
		return err
	}
	type file struct {
		pkg catalog.PackageID
		no  int
	}
	seen, first := map[file]bool{}, len(q.out.Found)
	add := func(k symid.Key, c catalog.Candidate) error {
		id := file{c.Package, c.File}
		if seen[id] {
			return nil // the file has several of the keys
		}
		seen[id] = true
		return f.addFile(q, k, c, found && id == file{served.Package, served.File}, keys[0].Index())
	}
	for _, k := range keys {
		candidates, err := f.fsm.LookupAll(k.Index(), f.limit)
		for i := 0; err == nil && i < len(candidates); i++ {
			err = add(k, candidates[i])
		}
		if err != nil {
			return err
		}
	}
	if found { // the served file may be beyond the limit
		err = add(keys[0], served)
	}
	if err != nil {
		return err
	}
	return f.findGuest(q, q.out.Found[first:], found, served)
}

// findGuest searches the files of one path for a good one that the reader does not get, although it gets none or a worse one.
func (f *finder) findGuest(q *question, files []api.FoundFile, found bool, served catalog.Candidate) error {
	have := -1
	for _, file := range files {
		if found && file.Digest == served.Digest {
			have = max(have, len(file.Quality))
		}
	}
	for _, file := range files {
		if c := file.Candidate; c.State == catalog.StateGood && len(file.Quality) > have {
			row, err := f.fsm.File(c.Package, c.File)
			if err != nil {
				return err
			}
			if !found || slices.ContainsFunc(row.Findings, func(x catalog.Finding) bool { return x.Code == catalog.CodeOwner }) {
				q.guest = &file
			}
		}
	}
	return nil
}

// addFile adds a file that has a key of a path, and updates the best answer for the path. selected says that debuggers get
// this file if a running member has it.
func (f *finder) addFile(q *question, k symid.Key, c catalog.Candidate, selected bool, path symid.IndexKey) error {
	file, answer, err := f.foundFile(k, c)
	if errors.Is(err, catalog.ErrNotFound) {
		return nil // removed since the lookup
	}
	if err != nil {
		return err
	}
	switch {
	case c.State == catalog.StateGood && !selected:
		answer = api.AnswerNeverSeen // debuggers get another file
	case answer == api.AnswerServed:
		if answer, err = f.markServed(&file); err != nil {
			return err
		}
	}
	q.out.Found, q.foundAnswers = append(q.out.Found, file), append(q.foundAnswers, answer)
	if have, ok := q.best[path]; !ok || rankOf(answer) < rankOf(have) {
		q.best[path] = answer
	}
	return nil
}

// markServed marks the file that debuggers get as served or unreachable, and returns that answer.
func (f *finder) markServed(file *api.FoundFile) (answer api.Answer, err error) {
	file.Served, err = f.reachable(file.Digest)
	if file.Unreachable = !file.Served; file.Unreachable {
		return api.AnswerUnreachable, err
	}
	return api.AnswerServed, err
}

// keysWithID returns keys of a kind whose id begins with prefix.
func (f *finder) keysWithID(kind symid.Kind, prefix string) ([]symid.Key, error) {
	indexed, err := f.fsm.WithID(kind, prefix, view.MaxKeysOfID)
	if err != nil {
		return nil, err
	}
	var keys []symid.Key
	for _, x := range indexed {
		if k, err := symid.ParseIndexKey(x); err == nil {
			keys = append(keys, k)
		}
	}
	return keys, nil
}

// foundFile describes one file that has a key, and returns the answer that would follow from this file alone. If k is zero, it
// uses the first key of the file.
func (f *finder) foundFile(k symid.Key, c catalog.Candidate) (api.FoundFile, api.Answer, error) {
	p, err := f.fsm.Package(c.Package)
	if err != nil {
		return api.FoundFile{}, "", err
	}
	file, err := f.fsm.File(c.Package, c.File)
	if err != nil {
		return api.FoundFile{}, "", err
	}
	out := api.FoundFile{Path: file.Path, Digest: c.Digest, Candidate: c, Product: p.Product, Version: p.Version,
		At: p.VerdictAt, Quality: file.Quality, Reason: PackageReason(f.Explainer.fsm, p), Findings: firstErrors(file.Findings)}
	switch {
	case k != symid.Key{}:
		out.Key = shownPath(k)
	case len(file.Keys) > 0:
		out.Key = shownPath(file.Keys[0])
	}
	if len(out.Findings) == 0 {
		out.Findings = firstErrors(p.Findings)
	}
	if out.Holders, err = f.holders(c.Digest); err != nil {
		return out, "", err
	}
	f.addTimes(&out, p)
	return out, answerOf(p, len(out.Holders)), nil
}

// firstErrors returns the first findings that are errors.
func firstErrors(findings []catalog.Finding) (errs []catalog.Finding) {
	for _, f := range findings {
		if f.Severity == catalog.Error && len(errs) < findingLimit {
			errs = append(errs, f)
		}
	}
	return errs
}

// addTimes adds when the package was deleted, and until when its keys stay in the catalog.
func (f *finder) addTimes(out *api.FoundFile, p catalog.Package) {
	if p.State == catalog.StateFailed {
		left := int64(p.Terminal) + schema.KeepFailed - int64(f.fsm.ClusterTime())
		out.KnownUntil = f.timeIn(max(left, 0))
	} else if r, err := f.fsm.Removal(p.ID); err == nil {
		out.DeletedAt, out.KnownUntil = f.timeIn(-r.AgoMillis), f.timeIn(r.KeptMillis)
	}
	if p.Overdue { // it stays for as long as a release needs it
		out.KnownUntil = time.Time{}
	}
}

// timeIn returns the time some milliseconds from now, rounded down to the second.
func (f *finder) timeIn(millis int64) time.Time {
	return f.now.Add(time.Duration(millis) * time.Millisecond).Truncate(time.Second)
}

// answerOf returns the answer for the keys of a package, if no other package has them.
func answerOf(p catalog.Package, holders int) api.Answer {
	state := p.State
	if state == catalog.StateTrashed || state == catalog.StatePurged {
		if p.Previous == catalog.StateGood {
			return api.AnswerDeleted
		}
		state = p.Previous
	}
	switch {
	case state == catalog.StateGood && holders == 0:
		return api.AnswerLost
	case state == catalog.StateGood:
		return api.AnswerServed
	case state == catalog.StateStuck:
		return api.AnswerStuck
	case state == catalog.StateFailed:
		return api.AnswerFailed
	}
	return api.AnswerPending
}

// answerOrder lists the answers from the best to the worst.
var answerOrder = []api.Answer{api.AnswerServed, api.AnswerUnreachable, api.AnswerLost, api.AnswerPartial, api.AnswerPending,
	api.AnswerStuck, api.AnswerInterrupted, api.AnswerDeleted, api.AnswerFailed, api.AnswerNeverSeen}

func rankOf(a api.Answer) int { return slices.Index(answerOrder, a) }

// answer returns the best answer of all keys. An id without a name stands for everything that debuggers request with it,
// so an executable without debug information is only a partial answer.
func (q *question) answer() api.Answer {
	best, partial := api.AnswerNeverSeen, api.AnswerNeverSeen
	for _, k := range q.keys {
		got, ok := q.best[k.Index()]
		switch {
		case !ok:
		case got == api.AnswerServed && len(q.query.IDs) > 0 && k.Artifact == symid.Executable && hasNoName(k):
			partial = api.AnswerPartial
		case rankOf(got) < rankOf(best):
			best = got
		}
	}
	if rankOf(partial) < rankOf(best) {
		return partial
	}
	return best
}

// hasNoName reports whether keys of this kind have no file name.
func hasNoName(k symid.Key) bool { return k.Kind == symid.KindBuildID || k.Kind == symid.KindMachO }

// shownPath is the lookup path to show for a key.
func shownPath(k symid.Key) string {
	if k.Name == "" && k.Kind == symid.KindMachO {
		k.Name = "_"
	}
	return k.Paths()[0]
}
