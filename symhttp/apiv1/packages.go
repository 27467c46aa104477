package apiv1

import (
	"context"
	"net/http"
	"strconv"
	"strings"
	"time"

	"symkeep/internal/api"
	"symkeep/internal/auth/access"
	"symkeep/internal/catalog"
	"symkeep/symhttp"
	"symkeep/symhttp/openapi"
)

// A PackageTable shows and changes the packages that the cluster has.
type PackageTable interface {
	// PackageStatus waits for a verdict for up to wait, or until ctx ends. In both cases it returns the present state and no error.
	PackageStatus(ctx context.Context, id catalog.PackageID, wait time.Duration) (api.PackageStatus, error)
	PackagePlatforms(p catalog.Package) ([]string, error)
	// PackageProtection explains why a package is kept. It returns nil if nothing protects it.
	PackageProtection(ctx context.Context, id catalog.PackageID) (*api.Protection, error)
	// PackageFailure says what has become of a failed package.
	PackageFailure(ctx context.Context, p catalog.Package) (catalog.FailureState, error)
	ListPackages(ctx context.Context, q api.PackagesQuery) (api.PackagesPage, error)
	ListFiles(ctx context.Context, id catalog.PackageID, after, limit int) (api.FilesPage, error)
	// PlanPackages selects packages for a change, and changes nothing.
	PlanPackages(ctx context.Context, r api.PlanRequest) (api.PackagesPlan, error)
	DeletePackage(ctx context.Context, id catalog.PackageID, r api.DeleteRequest) error
	DiscardPackage(ctx context.Context, id catalog.PackageID, r api.DeleteRequest) error
	UndeletePackage(ctx context.Context, id catalog.PackageID) error
	RetryPackage(ctx context.Context, id catalog.PackageID) error
	// PinPackage protects a package from deletion until UnpinPackage.
	PinPackage(ctx context.Context, id catalog.PackageID, r api.DeleteRequest) error
	UnpinPackage(ctx context.Context, id catalog.PackageID, r api.DeleteRequest) error
	// PurgePackage deletes a package so that nobody can restore it.
	PurgePackage(ctx context.Context, id catalog.PackageID, r api.DeleteRequest) error
}

// Packages returns the routes that show, delete, pin and retry packages.
func Packages(node PackageTable) symhttp.Group {
	h := packages{node}
	return selectionGroup(
		symhttp.Get("/api/v1/packages", reader, symhttp.Query(h.listPackages, packagesParams...), "list packages, newest first").Filtered(),
		symhttp.Get("/api/v1/packages/*", reader, onPackage(h.showPackage, waitParam, platformsParam, protectionParam, failureParam), "show the state, verdict and findings of a package").Filtered(),
		symhttp.Get("/api/v1/packages/*/files", reader, onPackage(h.listFiles, filesParams...), "list the files of a package with their keys").Filtered(),
		symhttp.Post("/api/v1/packages/plan", reader, symhttp.AuditRefusal, symhttp.OneAtATime(symhttp.Strict(symhttp.Change(node.PlanPackages))), "show which packages a change would affect, and how much space it would free").FilteredForPushers(),
		symhttp.Post("/api/v1/packages/*/delete", pusher, symhttp.AuditBody, withPlan(node.DeletePackage), "delete a package"),
		symhttp.Post("/api/v1/packages/*/purge", pusher, symhttp.AuditBody, withPlan(node.PurgePackage), "permanently delete a package and its files"),
		symhttp.Post("/api/v1/packages/*/discard", pusher, symhttp.AuditBody, withReason(node.DiscardPackage), "end an unfinished push, so that its version no longer waits for it"),
		symhttp.Post("/api/v1/packages/*/pin", pusher, symhttp.AuditBody, withReason(node.PinPackage), "pin a package, so that it cannot be deleted").NonDestructive(),
		symhttp.Post("/api/v1/packages/*/unpin", pusher, symhttp.AuditBody, withReason(node.UnpinPackage, releaseParam), "unpin a package, so that it can be deleted even if a release needs it"),
		symhttp.Post("/api/v1/packages/*/undelete", pusher, symhttp.AuditRequest, onPackage(withoutBody(node.UndeletePackage)), "restore a deleted package"),
		symhttp.Post("/api/v1/packages/*/retry", pusher, symhttp.AuditRequest, onPackage(withoutBody(node.RetryPackage)), "validate a failed or stuck package again").NonDestructive(),
	)
}

type packages struct{ node PackageTable }

// maxWait bounds how long a request waits for a verdict.
const maxWait = 60 * time.Second

var waitParam = openapi.InQuery[string]("wait", "how long to wait for the verdict, such as 30s")

var platformsParam = openapi.InQuery[bool]("platforms", "include the platforms of the package")

var protectionParam = openapi.InQuery[bool]("protection", "include why the package is protected from deletion, if it is")

var failureParam = openapi.InQuery[bool]("failure", "include whether a failed package needs action, or which package has replaced it")

var releaseParam = openapi.InQuery[bool]("release", "has no effect")

// showPackage only includes the platforms, the protection and the failure state on request, because finding them requires reading the package's file list.
func (h packages) showPackage(ctx context.Context, rq *symhttp.Request, id catalog.PackageID) (api.PackageStatus, error) {
	st, err := h.packageStatus(ctx, rq, id)
	if err != nil {
		return st, err
	}
	if rq.QueryArgs().GetBool(platformsParam.Name) {
		st.Platforms, err = h.node.PackagePlatforms(st.Package)
	}
	if err == nil && rq.QueryArgs().GetBool(protectionParam.Name) {
		st.Protection, err = h.node.PackageProtection(ctx, id)
	}
	if err == nil && rq.QueryArgs().GetBool(failureParam.Name) {
		st.Failure, err = h.node.PackageFailure(ctx, st.Package)
	}
	return st, err
}

// packageStatus stops waiting for the verdict when the server begins to stop.
func (h packages) packageStatus(ctx context.Context, rq *symhttp.Request, id catalog.PackageID) (api.PackageStatus, error) {
	text := rq.Query(waitParam.Name)
	if text == "" {
		return h.node.PackageStatus(ctx, id, 0)
	}
	wait, err := time.ParseDuration(text)
	if err != nil || wait < 0 {
		return api.PackageStatus{}, symhttp.Refuse(http.StatusBadRequest, "wait %q: expected a duration such as 30s", symhttp.Clip(text))
	}
	wait = min(wait, maxWait)
	ctx, cancel := context.WithTimeout(rq.WaitContext(), wait+symhttp.CallTimeout)
	defer cancel()
	return h.node.PackageStatus(ctx, id, wait)
}

var filesParams = []openapi.Param{
	openapi.InQuery[int]("after", "the `next` value from the previous page"),
	openapi.InQuery[int]("limit", "1 to 500 files, 500 by default"),
}

func (h packages) listFiles(ctx context.Context, rq *symhttp.Request, id catalog.PackageID) (api.FilesPage, error) {
	after, err := rq.Number("after", -1, -1, catalog.MaxFiles)
	if err != nil {
		return api.FilesPage{}, err
	}
	limit, err := rq.Number("limit", api.MaxFilesPerRequest, 1, api.MaxFilesPerRequest)
	if err != nil {
		return api.FilesPage{}, err
	}
	return h.node.ListFiles(ctx, id, after, limit)
}

func (h packages) listPackages(ctx context.Context, rq *symhttp.Request) (api.PackagesPage, error) {
	q, err := packagesQuery(rq)
	if err != nil {
		return api.PackagesPage{}, err
	}
	return h.node.ListPackages(ctx, q)
}

var packagesParams = []openapi.Param{
	openapi.InQuery[string]("product", "packages of this product; * matches any text, here and in `version`, `label` and `by`"),
	openapi.InQuery[string]("version", "packages of this version"),
	openapi.InQuery[catalog.State]("state", "packages in this state: open, committed, good, failed, stuck, trashed, purged or expired"),
	openapi.InQuery[[]string]("label", "packages with this label, as KEY=VALUE, such as branch=main"),
	openapi.InQuery[string]("by", "packages that this token, user, user@host or address pushed"),
	openapi.InQuery[bool]("platforms", "include the platforms of each package"),
	failureParam,
	openapi.InQuery[string]("search", "case-insensitive words, each matching part of the product, version, branch or tag, or the start of the package ID or another label"),
	openapi.InQuery[string]("since", "packages pushed since this day, time, or age such as 7d"),
	openapi.InQuery[string]("until", "packages pushed until this day, time or age; a date includes that whole day in UTC"),
	openapi.InQuery[string]("built_before", "packages built before this day, time or age; uses `built_at` for imported packages and the push time for others"),
	openapi.InQuery[string]("deleted_since", "packages deleted since this day, time or age"),
	openapi.InQuery[string]("used_since", "packages from which a debugger has downloaded a file since this day, time or age"),
	openapi.InQuery[string]("unused_since", "packages that were pushed before this day, time or age, and have not been used since"),
	openapi.InQuery[string]("contains", "packages that contain a file with this key, ID or SHA-256"),
	openapi.InQuery[bool]("exact_product", "treat a `*` in `product` as part of the name"),
	openapi.InQuery[bool]("pinned", "only pinned packages, including the members of pinned releases"),
	openapi.InQuery[bool]("count", "include `total` even if that takes a search"),
	openapi.InQuery[int64]("larger_than", "packages whose total file size exceeds this number of bytes"),
	openapi.InQuery[catalog.PackageID]("before", "the `next` value from the previous page"),
	openapi.InQuery[int]("limit", "1 to 500 packages, 50 by default"),
}

func packagesQuery(rq *symhttp.Request) (api.PackagesQuery, error) {
	args := rq.QueryArgs()
	q := api.PackagesQuery{
		Product:  string(args.Peek("product")),
		Version:  string(args.Peek("version")),
		By:       string(args.Peek("by")),
		Search:   string(args.Peek("search")),
		Contains: access.Redact(string(args.Peek("contains"))),
		Pinned:   args.GetBool("pinned"),
		Count:    args.GetBool("count"),
	}
	q.ExactProduct = args.GetBool("exact_product")
	q.Platforms = args.GetBool("platforms")
	q.Failure = args.GetBool(failureParam.Name)
	var err error
	for name, begin := range map[string]*time.Time{
		"since": &q.Since, "built_before": &q.BuiltBefore, "deleted_since": &q.DeletedSince, "used_since": &q.UsedSince, "unused_since": &q.UnusedSince,
	} {
		if text := args.Peek(name); len(text) > 0 {
			if *begin, _, err = api.ParsePeriod(string(text), time.Now()); err != nil {
				return q, err
			}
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
			return q, symhttp.Refuse(http.StatusBadRequest, "label %q: expected KEY=VALUE, with each key used only once", symhttp.Clip(string(label)))
		}
		if q.Labels == nil {
			q.Labels = map[string]string{}
		}
		q.Labels[k] = v
	}
	if size := args.Peek("larger_than"); len(size) > 0 {
		if q.LargerThan, err = strconv.ParseInt(string(size), 10, 64); err != nil || q.LargerThan < 0 {
			return q, symhttp.Refuse(http.StatusBadRequest, "larger_than %q: expected a number of bytes", symhttp.Clip(string(size)))
		}
	}
	if before := args.Peek("before"); len(before) > 0 {
		if q.Before, err = catalog.ParsePackageID(string(before)); err != nil {
			return q, err
		}
	}
	q.Limit, err = rq.Number("limit", 50, 1, maxPage)
	return q, err
}
