package apiv1

import (
	"context"
	"io"
	"net/http"
	"slices"

	"symkeep/internal/api"
	"symkeep/internal/api/upload"
	"symkeep/internal/auth/access"
	"symkeep/internal/catalog"
	"symkeep/internal/crash/dumps"
	"symkeep/internal/errmsg"
	"symkeep/internal/symid"
	"symkeep/symhttp"
	"symkeep/symhttp/openapi"
)

// An Explainer says which nodes serve a key, or why it is not served.
type Explainer interface {
	// FindKeys answers each query. If one query is malformed, the whole call fails.
	FindKeys(ctx context.Context, queries []api.FindQuery) ([]api.FindResponse, error)
}

// A FileReader finds the keys in a file that a debugger would request.
type FileReader interface {
	// FileKeys receives a file, and deletes it before it returns. The error wraps catalog.ErrInvalid if the file has no keys.
	FileKeys(ctx context.Context, f upload.File, body io.Reader) (dumps.Subject, error)
}

// ServedFiles answers the parts of a query that depend on the content of a served file. *debugger.Handler implements it.
type ServedFiles interface {
	// FollowRedirect returns the path to which a debugger would be redirected for a query, or else the query.
	FollowRedirect(ctx context.Context, query string) string
	// CheckSection corrects the answer to a query for an ELF section if the served files have no such section.
	CheckSection(ctx context.Context, f *api.FindResponse)
	// NoteEmbedded sets EmbedsSource in the answers that it applies to.
	NoteEmbedded(ctx context.Context, answers []api.FindResponse)
}

// Find returns the routes of /api/v1/find.
func Find(node Explainer, uploaded FileReader, served ServedFiles) symhttp.Group {
	h := finder{node, uploaded, served}
	return group(
		symhttp.Get("/api/v1/find", reader, symhttp.Query(h.find, findParams...), "show which nodes serve a key, or why it is not served").Filtered(),
		symhttp.Post("/api/v1/find", reader, symhttp.AuditRefusal, symhttp.Change(h.findAll), "look up several keys in one request").Filtered(),
		symhttp.Post("/api/v1/find/file", reader, symhttp.AuditRefusal, symhttp.Draining(symhttp.Content(h.findFile, earlyFile, findFileParams...)), "check whether symbols are available for a crash dump, crash report, log, symbol file or binary").Filtered(),
	)
}

// FindAs returns the route on which an operator gets the answers for another token. scopeOf accepts the id or label of a token.
func FindAs(node Explainer, served ServedFiles, scopeOf func(ctx context.Context, token string) (catalog.Scope, error)) symhttp.Group {
	find := func(ctx context.Context, r api.FindAsRequest) (api.FindAnswers, error) {
		scope, err := scopeOf(ctx, access.Redact(r.Token))
		if err != nil {
			return api.FindAnswers{}, err
		}
		return finder{node: node, served: served}.findAll(access.WithScope(ctx, scope), r.FindRequest)
	}
	return group(symhttp.Post("/api/v1/find/as", operator, symhttp.AuditRefusal, symhttp.Change(find), "look up keys with the permissions of another token"))
}

type finder struct {
	node     Explainer
	uploaded FileReader
	served   ServedFiles
}

// maxQuery bounds the text of one query, in bytes.
const maxQuery = 4096

var findParams = []openapi.Param{
	openapi.InQuery[string]("q", "a key: a lookup path, URL or ID, or the SHA-256 of a file").Required(),
	openapi.InQuery[string]("name", "name of the file, for keys without a name"),
	openapi.InQuery[bool]("behind", "return a result even if this node may be out of date"),
}

func (h finder) find(ctx context.Context, rq *symhttp.Request) (api.FindResponse, error) {
	q := api.FindQuery{Q: access.Redact(rq.Query("q")), Name: rq.Query("name")}
	if err := checkQuery(q); err != nil {
		return api.FindResponse{}, err
	}
	answers, err := h.findKeys(ctx, api.FindRequest{Queries: []api.FindQuery{q}, Behind: rq.QueryArgs().GetBool("behind")})
	if err != nil {
		return api.FindResponse{}, err
	}
	return answers[0], nil
}

// findAll answers many queries at once. It is a POST because a URL has no room for
// them.
func (h finder) findAll(ctx context.Context, r api.FindRequest) (api.FindAnswers, error) {
	if n := len(r.Queries); n == 0 || n > api.MaxFindQueries {
		return api.FindAnswers{}, symhttp.Refuse(http.StatusBadRequest, "the request contains %d queries, expected 1 to %d", n, api.MaxFindQueries)
	}
	for i, q := range r.Queries {
		r.Queries[i].Q = access.Redact(q.Q) // people copy URLs of debuggers
		if err := checkQuery(q); err != nil {
			return api.FindAnswers{}, err
		}
	}
	answers, err := h.findKeys(ctx, r)
	return api.FindAnswers{Answers: answers}, err
}

// findKeys answers queries. It returns an error instead of an answer that may be out of date, unless the request allows such
// answers, because a script would treat them as certain.
func (h finder) findKeys(ctx context.Context, r api.FindRequest) ([]api.FindResponse, error) {
	queries := slices.Clone(r.Queries)
	for i := range queries {
		queries[i].Q = h.served.FollowRedirect(ctx, queries[i].Q)
	}
	answers, err := h.node.FindKeys(ctx, queries)
	if err != nil {
		return nil, err
	}
	h.served.NoteEmbedded(ctx, answers)
	for i := range answers {
		f := &answers[i]
		f.Query = r.Queries[i].Q
		h.served.CheckSection(ctx, f)
		if !r.Behind && f.Behind != "" && f.Answer != api.AnswerServed {
			return nil, errmsg.Errorf(catalog.ErrUnavailable, "find: this node cannot tell whether it is up to date: %s", f.Behind)
		}
	}
	return answers, nil
}

func checkQuery(q api.FindQuery) error {
	if q.Q == "" || len(q.Q) > maxQuery {
		return symhttp.Refuse(http.StatusBadRequest, "the query is %d bytes long: expected a lookup path or ID of at most %d bytes", len(q.Q), maxQuery)
	}
	if len(q.Local.Fingerprint) > maxQuery {
		return symhttp.Refuse(http.StatusBadRequest, "the fingerprint is %d bytes long, but the limit is %d", len(q.Local.Fingerprint), maxQuery)
	}
	if len(q.Name) > symid.MaxName {
		return symhttp.Refuse(http.StatusBadRequest, "the file name is %d bytes long, but the limit is %d", len(q.Name), symid.MaxName)
	}
	return nil
}
