package symhttp

import (
	"context"
	"encoding/json"
	"net/http"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/valyala/fasthttp"

	"symkeep/internal/access"
	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/internal/validate"
	"symkeep/symhttp/openapi"
)

// maxPage bounds a page of packages.
const maxPage = 500

// agents answers /api/v1: packages and the cluster.
type agents struct {
	*Server
	node    Node
	files   *debuggers // what is served
	metrics *metrics
	gate    *gate
	table   table
	slots   chan struct{} // one per running upload
	scans   sync.Mutex    // held by a request that reads all packages
}

func (a *agents) routes() table {
	s := a.Server
	describe := sync.OnceValues(func() (json.RawMessage, error) { return openapi.Describe(s.cfg.Version, a.table.described()) })
	routes := []route{
		{"GET", "/api/v1/openapi.json", reader, show(s, func(context.Context) (json.RawMessage, error) { return describe() }), "return this description of the API"},
		{"POST", "/api/v1/packages", pusher, change(s, a.openPackage), "open a package"},
		{"GET", "/api/v1/packages", reader, query(s, a.listPackages, packagesParams...), "list packages, the newest first"},
		{"GET", "/api/v1/packages/*", reader, onPackage(a, a.packageStatus, waitParam), "show state, verdict and findings of a package"},
		{"POST", "/api/v1/packages/*/files", pusher, changePackage(a, a.addFiles), "add files to a package, and return which blobs to upload"},
		{"GET", "/api/v1/packages/*/files", reader, onPackage(a, a.listFiles, filesParams...), "list the files of a package with their keys"},
		{"PUT", "/api/v1/packages/*/blobs/*", pusher, receiveContent(s, a.upload, uploadParams...), "upload the bytes of a file"},
		{"GET", "/api/v1/packages/*/blobs/*", pusher, handler{handle: a.uploadState, Call: openapi.Call{Params: uploadParams[:1]}}, "return the offset at which an interrupted upload continues"},
		{"PUT", archiveRoute, pusher, receiveContent(s, a.addArchive), "add the files in an archive to a package"},
		{"POST", "/api/v1/packages/*/commit", pusher, changePackage(a, a.commitPackage), "commit a package after its files are uploaded"},
		{"POST", "/api/v1/packages/*/lease", pusher, onPackage(a, plain(a.node.RenewLease)), "renew the lease of an open package, so that it does not expire"},
		{"POST", "/api/v1/packages/plan", reader, a.oneByOne(change(s, a.node.PlanPackages)), "show which packages a change would affect, and how much space it would free"},
		{"POST", "/api/v1/packages/*/delete", pusher, withReason(a, a.node.DeletePackage), "delete a package"},
		{"POST", "/api/v1/packages/*/purge", pusher, withReason(a, a.node.PurgePackage), "delete a package and its files for good"},
		{"POST", "/api/v1/packages/*/pin", pusher, withReason(a, a.node.PinPackage), "pin a package, so that it cannot be deleted"},
		{"POST", "/api/v1/packages/*/unpin", pusher, onPackage(a, plain(a.node.UnpinPackage)), "unpin a package, so that it can be deleted"},
		{"POST", "/api/v1/packages/*/undelete", pusher, onPackage(a, plain(a.node.UndeletePackage)), "bring a deleted package back"},
		{"POST", "/api/v1/packages/*/retry", pusher, onPackage(a, plain(a.node.RetryPackage)), "validate a failed or stuck package again"},
		{"GET", "/api/v1/find", reader, query(s, a.find, findParams...), "show which nodes serve a key, or why it is not served"},
		{"POST", "/api/v1/find", reader, change(s, a.findAll), "show this for many keys"},
		{"POST", findFileRoute, reader, receiveContent(s, a.findFile, findFileParams...), "show which keys of a dump, crash report, log, symbol file or program are served, or why not"},
		{"GET", "/api/v1/debugger-requests", reader, query(s, a.debuggerRequests), "list the latest requests of debuggers from the address of the client"},
		{"GET", "/api/v1/findings", reader, show(s, listFindings), "list the codes of findings"},
		{"GET", "/api/v1/whoami", reader, show(s, whoami), "show the role and the label of the token in the request"},
		{"GET", "/api/v1/cluster", reader, show(s, a.node.ClusterStatus), "show members, disks, copies and alarms"},
		{"POST", "/api/v1/cluster/join", operator, change(s, withoutResult(a.joinCluster)), "let a new node join a cluster"},
		{"POST", "/api/v1/cluster/leave", operator, query(s, a.leaveCluster, leaveParam), "let this node leave its cluster"},
		{"POST", "/api/v1/cluster/remove", operator, a.onMember(a.node.RemoveMember), "remove a member"},
		{"POST", "/api/v1/cluster/drain", operator, a.onMember(a.node.DrainMember), "move the copies of a member to other members"},
	}
	t := newTable(slices.Concat(routes, a.operatorRoutes(), a.backupRoutes(), a.missingRoutes(), a.moduleRoutes())...)
	t.enter = a.authorize
	return t
}

// onPackage reads the package id of the path and answers with what f returns.
func onPackage[T any](a *agents, f func(context.Context, *fasthttp.RequestCtx, catalog.PackageID) (T, error), params ...openapi.Param) handler {
	return handler{Call: openapi.Call{Answer: reflect.TypeFor[T](), Params: params}, handle: func(rc *fasthttp.RequestCtx, args []string) {
		id, err := catalog.ParsePackageID(args[0])
		if err != nil {
			a.fail(rc, err)
			return
		}
		ctx, cancel := a.call(rc)
		defer cancel()
		v, err := f(ctx, rc, id)
		a.result(rc, v, err)
	}}
}

// changePackage is onPackage for an f that is given what the body holds.
func changePackage[R, T any](a *agents, f func(context.Context, catalog.PackageID, R) (T, error)) handler {
	h := onPackage(a, func(ctx context.Context, rc *fasthttp.RequestCtx, id catalog.PackageID) (answer T, err error) {
		var r R
		if err = a.read(rc, &r); err == nil {
			answer, err = f(ctx, id, r)
		}
		return answer, err
	})
	h.Request = reflect.TypeFor[R]()
	return h
}

// plain adapts a call that needs no body and returns nothing.
func plain(f func(context.Context, catalog.PackageID) error) func(context.Context, *fasthttp.RequestCtx, catalog.PackageID) (done, error) {
	return func(ctx context.Context, _ *fasthttp.RequestCtx, id catalog.PackageID) (done, error) {
		return done{}, f(ctx, id)
	}
}

func (a *agents) addFiles(ctx context.Context, id catalog.PackageID, r api.AddFilesRequest) (api.AddFilesResponse, error) {
	if n := len(r.Files); n > api.MaxFilesPerRequest {
		return api.AddFilesResponse{}, refuse(http.StatusBadRequest, "%d files in one request, at most %d are accepted", n, api.MaxFilesPerRequest)
	}
	return a.node.AddFiles(ctx, id, r)
}

// commitPackage has more time than other calls.
func (a *agents) commitPackage(ctx context.Context, id catalog.PackageID, r api.CommitRequest) (api.CommitResponse, error) {
	ctx, cancel := context.WithTimeout(access.WithCaller(a.base, access.CallerOf(ctx)), callTimeout+api.CommitTime(r.Files))
	defer cancel()
	return a.node.CommitPackage(ctx, id, r)
}

// withReason handles a change of a package. The body, which says who asks for it and why, may be missing.
func withReason(a *agents, f func(context.Context, catalog.PackageID, api.DeleteRequest) error) handler {
	return withOptional[api.DeleteRequest](onPackage(a, func(ctx context.Context, rc *fasthttp.RequestCtx, id catalog.PackageID) (done, error) {
		var r api.DeleteRequest
		if rc.Request.Header.ContentLength() != 0 {
			if err := a.read(rc, &r); err != nil {
				return done{}, err
			}
		}
		return done{}, f(ctx, id, r)
	}))
}

var waitParam = queryParam[string]("wait", "wait for the verdict up to this duration, such as 30s")

// packageStatus waits on the server's drain as well: whoever waits for news can
// ask another node.
func (a *agents) packageStatus(ctx context.Context, rc *fasthttp.RequestCtx, id catalog.PackageID) (api.PackageStatus, error) {
	text := string(rc.QueryArgs().Peek(waitParam.Name))
	if text == "" {
		return a.node.PackageStatus(ctx, id, 0)
	}
	wait, err := time.ParseDuration(text)
	if err != nil || wait < 0 {
		return api.PackageStatus{}, refuse(http.StatusBadRequest, "wait %q: wanted a duration such as 30s", clip(text))
	}
	wait = min(wait, waitMost)
	ctx, cancel := context.WithTimeout(withCaller(a.waits, rc), wait+callTimeout)
	defer cancel()
	return a.node.PackageStatus(ctx, id, wait)
}

var filesParams = []openapi.Param{
	queryParam[int]("after", "`next` of the previous page"),
	queryParam[int]("limit", "1 to 500 files, 500 by default"),
}

func (a *agents) listFiles(ctx context.Context, rc *fasthttp.RequestCtx, id catalog.PackageID) (api.FilesPage, error) {
	after, err := number(rc, "after", -1, -1, catalog.MaxFiles)
	if err != nil {
		return api.FilesPage{}, err
	}
	limit, err := number(rc, "limit", api.MaxFilesPerRequest, 1, api.MaxFilesPerRequest)
	if err != nil {
		return api.FilesPage{}, err
	}
	return a.node.ListFiles(ctx, id, after, limit)
}

func (a *agents) listPackages(ctx context.Context, rc *fasthttp.RequestCtx) (api.PackagesPage, error) {
	q, err := packagesQuery(rc)
	if err != nil {
		return api.PackagesPage{}, err
	}
	return a.node.ListPackages(ctx, q)
}

var packagesParams = []openapi.Param{
	queryParam[string]("product", "packages of this product; * stands for any text, here and in `version`, `label` and `by`"),
	queryParam[string]("version", "packages of this version"),
	queryParam[catalog.State]("state", "packages in this state: open, committed, good, failed, stuck, trashed, purged or expired"),
	queryParam[[]string]("label", "packages with this label, as KEY=VALUE, such as branch=main"),
	queryParam[string]("by", "packages that this token, user, user@host or address pushed"),
	queryParam[string]("since", "packages pushed since this day, time, or age such as 7d"),
	queryParam[string]("until", "packages pushed until this day, time or age; a day includes all its hours in UTC"),
	queryParam[int64]("larger_than", "packages whose files have more than this number of bytes"),
	queryParam[catalog.PackageID]("before", "`next` of the previous page"),
	queryParam[int]("limit", "1 to 500 packages, 50 by default"),
}

func packagesQuery(rc *fasthttp.RequestCtx) (api.PackagesQuery, error) {
	args := rc.QueryArgs()
	q := api.PackagesQuery{
		Product: string(args.Peek("product")),
		Version: string(args.Peek("version")),
		By:      string(args.Peek("by")),
	}
	var err error
	if since := args.Peek("since"); len(since) > 0 {
		if q.Since, _, err = api.ParsePeriod(string(since), time.Now()); err != nil {
			return q, err
		}
	}
	if until := args.Peek("until"); len(until) > 0 {
		if _, q.Until, err = api.ParsePeriod(string(until), time.Now()); err != nil {
			return q, err
		}
	}
	if state := args.Peek("state"); len(state) > 0 {
		if q.State, err = catalog.ParseState(string(state)); err != nil {
			return q, err
		}
	}
	for _, label := range args.PeekMulti("label") {
		k, v, ok := strings.Cut(string(label), "=")
		if _, twice := q.Labels[k]; !ok || k == "" || twice {
			return q, refuse(http.StatusBadRequest, "label %q: wanted KEY=VALUE, each key once", clip(string(label)))
		}
		if q.Labels == nil {
			q.Labels = map[string]string{}
		}
		q.Labels[k] = v
	}
	if size := args.Peek("larger_than"); len(size) > 0 {
		if q.LargerThan, err = strconv.ParseInt(string(size), 10, 64); err != nil || q.LargerThan < 0 {
			return q, refuse(http.StatusBadRequest, "larger_than %q: wanted a number of bytes", clip(string(size)))
		}
	}
	if before := args.Peek("before"); len(before) > 0 {
		if q.Before, err = catalog.ParsePackageID(string(before)); err != nil {
			return q, err
		}
	}
	q.Limit, err = number(rc, "limit", 50, 1, maxPage)
	return q, err
}

// listFindings is the table of codes that this build judges by.
func listFindings(context.Context) (api.FindingsResponse, error) {
	return api.FindingsResponse{Findings: validate.Checks()}, nil
}

// number reads a query parameter between lo and hi; without one it is missing.
func number(rc *fasthttp.RequestCtx, name string, missing, lo, hi int) (int, error) {
	text := string(rc.QueryArgs().Peek(name))
	if text == "" {
		return missing, nil
	}
	n, err := strconv.Atoi(text)
	if err != nil || n < lo || n > hi {
		return 0, refuse(http.StatusBadRequest, "%s %q: wanted a number from %d to %d", name, clip(text), lo, hi)
	}
	return n, nil
}
