package symhttp

import (
	"context"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"time"

	"github.com/valyala/fasthttp"

	"symkeep/internal/access"
	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/internal/symid"
	"symkeep/symhttp/openapi"
)

// maxQuery bounds the text of one query, in bytes.
const maxQuery = 4096

var findParams = []openapi.Param{
	required(queryParam[string]("q", "a key: a lookup path, URL or id")),
	queryParam[string]("name", "name of the file, for keys without a name"),
	queryParam[bool]("behind", "answer even if this node may be out of date"),
}

func (a *agents) find(ctx context.Context, rc *fasthttp.RequestCtx) (api.FindResponse, error) {
	q := api.FindQuery{Q: access.Redact(string(rc.QueryArgs().Peek("q"))), Name: string(rc.QueryArgs().Peek("name"))}
	if err := checkQuery(q); err != nil {
		return api.FindResponse{}, err
	}
	answers, err := a.findKeys(ctx, api.FindRequest{Queries: []api.FindQuery{q}, Behind: rc.QueryArgs().GetBool("behind")})
	if err != nil {
		return api.FindResponse{}, err
	}
	return answers[0], nil
}

// findAll answers many queries at once. It is a POST because a URL has no room for
// them.
func (a *agents) findAll(ctx context.Context, r api.FindRequest) (api.FindAnswers, error) {
	if n := len(r.Queries); n == 0 || n > api.MaxFindQueries {
		return api.FindAnswers{}, refuse(http.StatusBadRequest, "%d queries in one request, wanted 1 to %d", n, api.MaxFindQueries)
	}
	for i, q := range r.Queries {
		r.Queries[i].Q = access.Redact(q.Q) // people copy URLs of debuggers
		if err := checkQuery(q); err != nil {
			return api.FindAnswers{}, err
		}
	}
	answers, err := a.findKeys(ctx, r)
	return api.FindAnswers{Answers: answers}, err
}

// findKeys keeps from agents of an earlier release what they would take for certain.
func (a *agents) findKeys(ctx context.Context, r api.FindRequest) ([]api.FindResponse, error) {
	queries := slices.Clone(r.Queries)
	for i := range queries {
		queries[i].Q = a.files.answering(ctx, queries[i].Q)
	}
	answers, err := a.node.FindKeys(ctx, queries)
	if err != nil {
		return nil, err
	}
	for i := range answers {
		f := &answers[i]
		f.Query = r.Queries[i].Q
		a.files.checkSection(ctx, f)
		if !r.Behind && f.Behind != "" && f.Answer != api.AnswerServed {
			return nil, fmt.Errorf("find: this node cannot tell whether it is up to date: %s: %w", f.Behind, catalog.ErrUnavailable)
		}
	}
	return answers, nil
}

// answering returns the path of the file that answers a query. It differs from the query where a
// debugger would be redirected after a file was read.
func (d *debuggers) answering(ctx context.Context, query string) string {
	q, err := symid.ParseQuery(query)
	if err != nil || !q.Lookup.ByCode {
		return query
	}
	text, err := d.textByCode(q.Lookup, d.reachUntil(ctx))
	if err != nil {
		return query // the node says why
	}
	return (&url.URL{Path: text.Paths()[0]}).EscapedPath()
}

// checkSection corrects the answer to a query for an ELF section if the files that are served have
// no such section.
func (d *debuggers) checkSection(ctx context.Context, f *api.FindResponse) {
	q, err := symid.ParseQuery(f.Query)
	if err != nil || q.Lookup.Section == "" || f.Answer != api.AnswerServed {
		return
	}
	r, err := d.openSection(q.Lookup, d.reachUntil(ctx))
	if err == nil {
		r.Close()
	}
	if !isMiss(err) {
		return
	}
	f.Answer = api.AnswerPartial
	f.Text = fmt.Sprintf("not served: the files of this build id have no section %s", q.Lookup.Section)
	f.Next = "push the unstripped file or its .debug as well, if it has this section"
}

// reachUntil returns when to give up on the file of one query of a call. All queries share the time of the call.
func (d *debuggers) reachUntil(ctx context.Context) time.Time {
	until := time.Now().Add(d.cfg.ReachTimeout)
	if end, ok := ctx.Deadline(); ok && end.Before(until) {
		return end
	}
	return until
}

func checkQuery(q api.FindQuery) error {
	if q.Q == "" || len(q.Q) > maxQuery {
		return refuse(http.StatusBadRequest, "query of %d bytes: wanted a lookup path or an id, at most %d bytes", len(q.Q), maxQuery)
	}
	if len(q.Name) > symid.MaxName {
		return refuse(http.StatusBadRequest, "name of %d bytes: wanted a file name of at most %d", len(q.Name), symid.MaxName)
	}
	return nil
}
