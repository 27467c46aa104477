package debugger

import (
	"context"
	"fmt"
	"net/url"
	"time"

	"symkeep/internal/api"
	"symkeep/internal/auth/access"
	"symkeep/internal/symid"
)

// FollowRedirect returns the path to which a debugger would be redirected for a query, if finding it needs the content of a file.
// Otherwise it returns the query.
func (d *Handler) FollowRedirect(ctx context.Context, query string) string {
	q, err := symid.ParseQuery(query)
	if err != nil || !q.Lookup.ByCode {
		return query
	}
	text, err := d.textByCode(access.ScopeOf(ctx), q.Lookup, d.reachUntil(ctx))
	if err != nil {
		return query // the node says why
	}
	return (&url.URL{Path: text.Paths()[0]}).EscapedPath()
}

// CheckSection corrects the answer to a query for an ELF section if the files that are served have
// no such section.
func (d *Handler) CheckSection(ctx context.Context, f *api.FindResponse) {
	q, err := symid.ParseQuery(f.Query)
	if err != nil || q.Lookup.Section == "" || f.Answer != api.AnswerServed {
		return
	}
	r, err := d.openSection(access.ScopeOf(ctx), q.Lookup, d.reachUntil(ctx))
	if err == nil {
		r.Close()
	}
	if !isMiss(err) {
		return
	}
	f.Answer = api.AnswerPartial
	f.Text = fmt.Sprintf("not served: no file with this build ID contains the section %s", q.Lookup.Section)
	f.Next = "also push the unstripped binary or its .debug file, if it contains this section"
}

// reachUntil returns when to give up on the file of one query of a call. All queries share the time of the call.
func (d *Handler) reachUntil(ctx context.Context) time.Time {
	until := time.Now().Add(d.reachTimeout)
	if end, ok := ctx.Deadline(); ok && end.Before(until) {
		return end
	}
	return until
}
