package explain

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/internal/render"
	"symkeep/internal/symid"
	"symkeep/internal/sys/lazyre"
	"symkeep/internal/upstream"
	"symkeep/internal/validate"
)

// Upstreams knows what other symbol servers have answered.
type Upstreams interface {
	// Explain asks the home node of a key. It sends nothing to an upstream, so a query cannot start a download.
	Explain(ctx context.Context, l symid.Lookup) upstream.Result
}

// Bounds of the requests to home nodes, for all queries of one request.
const (
	homeRequests = 16 // at the same time
	homeTimeout  = 5 * time.Second
)

// findUpstream adds what the upstreams have for the keys that no package serves, or serves only without DWARF.
func (f *finder) findUpstream(ctx context.Context, all []*question) {
	if len(f.fsm.Upstreams()) == 0 {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, homeTimeout)
	defer cancel()
	var g errgroup.Group
	g.SetLimit(homeRequests)
	for _, q := range all {
		l, ok := q.upstreamLookup(f)
		if !ok || ctx.Err() != nil {
			continue
		}
		g.Go(func() error {
			switch result := f.upstreams.Explain(ctx, l); {
			case result.File != nil && q.out.Answer == api.AnswerServed:
				q.out.Upstream = result.File.Upstream
			case result.File != nil:
				q.out.Answer, q.out.Upstream, q.cached = api.AnswerUpstream, result.File.Upstream, result.File
			case q.out.Answer == api.AnswerServed && q.serves(validate.IsPublicPDB): // only own upstreams are asked
			case f.limited: // the answers would show which names other products have made private
			case ctx.Err() == nil: // otherwise the result would blame the upstreams
				q.out.Upstreams = result.Answers
			}
			return nil
		})
	}
	_ = g.Wait()
}

// upstreamLookup returns the request of a debugger for which nodes would ask upstreams. An id without a path stands for the debug file.
func (q *question) upstreamLookup(f *finder) (symid.Lookup, bool) {
	switch a := q.out.Answer; {
	case a == api.AnswerServed && !q.serves(validate.LacksDWARF) && (f.limited || !q.serves(validate.IsPublicPDB)), a == api.AnswerUnreachable, a == api.AnswerLost, q.lacking != nil:
		return symid.Lookup{}, false
	case len(q.query.Lookup.Keys) > 0:
		return q.query.Lookup, true
	}
	return symid.Lookup{Keys: q.query.Keys}, len(q.query.Keys) > 0
}

// serves reports whether the served file is stripped, as a function says for its key and rank.
func (q *question) serves(stripped func(k symid.Key, rank int) bool) bool {
	return slices.ContainsFunc(q.out.Found, func(f api.FoundFile) bool {
		return f.Served && slices.ContainsFunc(q.query.Keys, func(k symid.Key) bool { return stripped(k, f.Candidate.Rank) && shownPath(k) == f.Key })
	})
}

// explainUpstreams adds to the text of an answer why no upstream serves the key, or that an upstream has a better file.
func (q *question) explainUpstreams(f *finder) {
	if q.out.Answer == api.AnswerServed && q.out.Upstream != "" {
		lack := "DWARF"
		if q.serves(validate.IsPublicPDB) {
			lack = "private symbols"
		}
		q.out.Text += "; this file has no " + lack + ", so debuggers get the debug file of upstream " + q.out.Upstream
	}
	if text := render.UpstreamAnswers(q.out.Upstreams); text != "" {
		q.out.Text += "; " + text
	}
	if advice := render.UpstreamAdvice(q.out.Upstreams); advice != "" && q.out.IsUnknownBuild() && q.out.Behind == "" {
		q.out.Next = advice
	}
	if advice := q.privateAdvice(f); advice != "" && q.out.Answer == api.AnswerNeverSeen && q.out.Behind == "" {
		q.out.Next = strings.TrimSuffix(q.out.Next, addVendor) + advice
	}
}

// privateAdvice says how to get a file from an upstream that is not asked because the name is private. The text continues another advice.
func (q *question) privateAdvice(f *finder) string {
	l, _ := q.upstreamLookup(f)
	k, _ := upstream.KeyOf(l)
	var skipped []catalog.Upstream
	for _, u := range f.fsm.Upstreams() {
		if slices.ContainsFunc(q.out.Upstreams, func(a upstream.Answer) bool { return a.Upstream == u.Name && a.Skip == catalog.SkipPrivate }) {
			skipped = append(skipped, u)
		}
	}
	if len(skipped) == 0 {
		return ""
	}
	u := skipped[max(0, slices.IndexFunc(skipped, func(u catalog.Upstream) bool { return !u.IsPreset() }))]
	server := "URL"
	if f.operator || u.IsPreset() { // only operators see the settings of upstreams
		server = commandWord(u.URL, "URL")
	}
	if u.Protocol != catalog.ProtocolSymSrv {
		server += " --protocol " + string(u.Protocol)
	}
	text := ""
	if !u.IsPreset() {
		text = fmt.Sprintf("; if %s is your own server, run `symkeep upstream add %[1]s %s --own --replace`", u.Name, server)
	}
	text += fmt.Sprintf("; if the file is from the vendor of %s, release its name with `symkeep upstream add %[1]s-names %s --only %s`", u.Name, server, commandWord(k.Name, "NAME"))
	if !u.IsPreset() && len(u.Details()) > 0 {
		text += "; repeat the other flags of " + u.Name + ", which `symkeep upstream list` shows"
	}
	return text
}

var plainWord = lazyre.New(`^[0-9A-Za-z_][0-9A-Za-z_.:/+@~-]*$`)

// commandWord returns a text if it needs no quotes in any shell, or else a placeholder. Names come from the dumps of strangers.
func commandWord(text, placeholder string) string {
	if plainWord().MatchString(text) {
		return text
	}
	return placeholder
}
