package ops

import (
	"cmp"
	"context"
	"fmt"
	"iter"
	"slices"
	"strings"
	"time"

	"github.com/spf13/pflag"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/internal/render"
	"symkeep/internal/render/remedy"
)

// pageSize is how many packages one request asks for.
const pageSize = 200

// A selection is the flags that choose packages.
type selection struct {
	product, version, branch  string
	labels                    []string
	state, by                 string
	since, until, olderThan   string
	builtBefore, deletedSince string
	usedSince, unusedSince    string
	contains                  string
	largerThan                SizeFlag
	lost, pinned              bool
}

func (s *selection) flags(f *pflag.FlagSet) {
	f.StringVar(&s.product, "product", "", "filter by product; * is a wildcard here and in --version, --branch, --label and --by")
	f.StringVar(&s.version, "version", "", "filter by version, such as 1.2.*")
	f.StringVar(&s.branch, "branch", "", "filter by branch; short for --label branch=`NAME`")
	f.StringArrayVar(&s.labels, "label", nil, "filter by a `KEY=VALUE` label; may be repeated")
	f.StringVar(&s.state, "state", "", "filter by state: open, committed, good, failed, stuck, deleted, purged or expired")
	f.StringVar(&s.by, "by", "", "filter by the token, user, user@host or address that pushed the package")
	f.StringVar(&s.since, "since", "", "select packages pushed since `TIME`: 2026-05-17, 2026-05-17T08:30:00Z, or an age such as 7d")
	f.StringVar(&s.until, "until", "", "select packages pushed up to `TIME`; a date includes that whole day in UTC")
	f.StringVar(&s.olderThan, "older-than", "", "select packages pushed more than `AGE` ago, such as 90d, 26w, 6mo or 1y, or before a date")
	f.StringVar(&s.builtBefore, "built-before", "", "select packages built before `TIME`, using the original date for imported packages and the push date for others")
	f.StringVar(&s.deletedSince, "deleted-since", "", "select packages deleted since `TIME`, regardless of when they were pushed")
	f.StringVar(&s.usedSince, "used-since", "", "select packages from which a debugger has downloaded a file since `TIME`")
	f.StringVar(&s.unusedSince, "unused-since", "", "select packages that were pushed before `TIME` and have not been used since")
	f.StringVar(&s.contains, "contains", "", "select packages that contain a file with this key, `ID` or SHA-256")
	f.BoolVar(&s.pinned, "pinned", false, "select pinned packages, including the members of pinned releases")
	f.Var(&s.largerThan, "larger-than", "select packages larger than `SIZE`, such as 500MiB")
	f.BoolVar(&s.lost, "lost", false, "select packages with files that are missing from all running nodes; this checks every package and can be slow")
}

// OnlyTyped annotates a flag that neither the environment nor a config file sets.
const OnlyTyped = "symkeep_only_typed"

// changeFlags is flags for commands that change the packages. Only the command line selects these: a SYMKEEP_PRODUCT
// that is meant for pushes must not select packages to delete.
func (s *selection) changeFlags(f *pflag.FlagSet) {
	own := pflag.NewFlagSet("", pflag.ContinueOnError)
	s.flags(own)
	own.VisitAll(func(flag *pflag.Flag) {
		flag.Annotations = map[string][]string{OnlyTyped: nil}
		f.AddFlag(flag)
	})
}

// typed returns a filter that the command line has, or nothing if there is none. A filter without a value is an error, because
// it would select everything if the variable of a script is empty.
func typed(f *pflag.FlagSet) (filter string, err error) {
	f.Visit(func(flag *pflag.Flag) {
		if _, ours := flag.Annotations[OnlyTyped]; !ours {
			return
		}
		filter = "--" + flag.Name
		if flag.Value.String() == "" {
			err = Usage("--%s has no value, which would select every package", flag.Name)
		}
	})
	return filter, err
}

func (s *selection) query() (api.PackagesQuery, error) {
	q := api.PackagesQuery{Product: s.product, Version: s.version, By: s.by, Contains: s.contains, Pinned: s.pinned}
	flags := s.labels
	if s.branch != "" {
		flags = append(slices.Clone(flags), catalog.LabelBranch+"="+s.branch)
	}
	var err error
	if q.Labels, err = Labels(flags); err != nil {
		return q, err
	}
	if s.state != "" {
		if q.State, err = catalog.ParseState(s.state); err != nil {
			return q, Usage("%w", err)
		}
	}
	if s.largerThan.Bytes != nil {
		q.LargerThan = *s.largerThan.Bytes
	}
	return q, s.period(&q, time.Now())
}

// period sets the time in which packages were pushed.
func (s *selection) period(q *api.PackagesQuery, now time.Time) error {
	var err error
	if s.since != "" {
		if q.Since, _, err = api.ParsePeriod(s.since, now); err != nil {
			return Usage("--since: %w", err)
		}
	}
	if s.until != "" {
		if _, q.Until, err = api.ParsePeriod(s.until, now); err != nil {
			return Usage("--until: %w", err)
		}
	}
	if s.deletedSince != "" {
		if q.DeletedSince, _, err = api.ParsePeriod(s.deletedSince, now); err != nil {
			return Usage("--deleted-since: %w", err)
		}
	}
	if s.usedSince != "" {
		if q.UsedSince, _, err = api.ParsePeriod(s.usedSince, now); err != nil {
			return Usage("--used-since: %w", err)
		}
	}
	if q.UnusedSince, err = pastTime("--unused-since", s.unusedSince, now); err != nil {
		return err
	}
	if q.BuiltBefore, err = pastTime("--built-before", s.builtBefore, now); err != nil || s.olderThan == "" {
		return err
	}
	limit, err := pastTime("--older-than", s.olderThan, now)
	if err == nil && (q.Until.IsZero() || limit.Before(q.Until)) {
		q.Until = limit
	}
	return err
}

// pastTime reads the value of a flag that selects old packages. An empty value results in the zero time.
func pastTime(flag, value string, now time.Time) (time.Time, error) {
	if value == "" {
		return time.Time{}, nil
	}
	limit, _, err := api.ParsePeriod(value, now)
	switch {
	case err != nil:
		return limit, Usage("%s: %w", flag, err)
	case !limit.Before(now):
		return limit, errmsg.New(ErrUsage, remedy.Say("use an age such as 90d"), "%s %s would select every package", flag, value)
	}
	return limit, nil
}

// cutoffs describes the dates that the time filters stand for, because an age is easy to mistype.
func (s *selection) cutoffs(now time.Time) (lines []string) {
	for _, f := range []struct{ flag, value, meaning string }{
		{"--since", s.since, "pushed since"}, {"--until", s.until, "pushed before"}, {"--older-than", s.olderThan, "pushed before"},
		{"--built-before", s.builtBefore, "built before"}, {"--deleted-since", s.deletedSince, "deleted since"},
	} {
		cutoff, end, err := api.ParsePeriod(f.value, now)
		if err != nil { // the flag is not set
			continue
		}
		if f.flag == "--until" {
			cutoff = end
		}
		line := fmt.Sprintf("%s %s selects packages %s %s", f.flag, f.value, f.meaning, render.Stamp(cutoff))
		if strings.HasSuffix(strings.TrimSpace(f.value), "m") {
			line += "; m means minutes, so write mo for months"
		}
		lines = append(lines, line)
	}
	return lines
}

// targetsBuilds reports whether the filters pick out particular builds, unlike a routine cleanup. The user of such a purge relies on all
// of them being erased.
func (s *selection) targetsBuilds() bool {
	selectsOld := s.olderThan+s.until+s.builtBefore != ""
	hasOthers := s.branch+s.state+s.by+s.deletedSince != "" || len(s.labels) > 0 || s.largerThan.Bytes != nil || s.lost
	switch {
	case s.since != "":
		return true
	case strings.Trim(s.version, "*") != "":
		return !selectsOld || !strings.Contains(s.version, "*")
	}
	return !selectsOld && !hasOthers
}

// Labels reads the values of --label flags, KEY=VALUE each. Errors are of usage.
func Labels(flags []string) (map[string]string, error) {
	m := map[string]string{}
	for _, l := range flags {
		k, v, ok := strings.Cut(l, "=")
		if _, twice := m[k]; !ok || k == "" || twice {
			return nil, Usage("invalid --label %q: expected KEY=VALUE, with each key used only once", l)
		}
		m[k] = v
	}
	return m, nil
}

// An eachPackage calls f for each package of a query, newest first, up to limit of them; 0 means all.
type eachPackage func(ctx context.Context, q api.PackagesQuery, limit int, f func(catalog.Package)) error

// each returns the function that lists what the flags select.
func (s *selection) each(r *remote) eachPackage {
	if s.lost {
		return r.lostPackages
	}
	return r.packages
}

// plan asks which of the selected packages a change affects.
func (s *selection) plan(ctx context.Context, r *remote, change api.Change) (api.PackagesPlan, error) {
	q, err := s.query()
	if err != nil {
		return api.PackagesPlan{}, err
	}
	req := api.PlanRequest{Change: change, Query: q}
	if s.lost {
		err := r.lostPackages(ctx, q, api.MaxPlannedIDs, func(p catalog.Package) { req.Packages = append(req.Packages, p.ID) })
		if err != nil || len(req.Packages) == 0 {
			return api.PackagesPlan{}, err
		}
		req.Query.Product = cmp.Or(q.Product, "*") // the query tells the server that a filter has chosen the IDs
	}
	if err := req.Validate(); err != nil {
		return api.PackagesPlan{}, Usage("%w", err)
	}
	return sendLong(ctx, &r.Servers, (*api.Client).PlanPackages, req)
}

// packages is an eachPackage.
func (r *remote) packages(ctx context.Context, q api.PackagesQuery, limit int, f func(catalog.Package)) error {
	q.Limit = min(limit, pageSize)
	found := 0
	for p, err := range r.EachPackage(ctx, q) {
		if err != nil {
			return err
		}
		f(p)
		if found++; found == limit {
			return nil
		}
	}
	return nil
}

// EachPackage returns the packages that a query selects, the newest first. Its limit is how many one request asks for. An error
// is the last element.
func (s *Servers) EachPackage(ctx context.Context, q api.PackagesQuery) iter.Seq2[catalog.Package, error] {
	q.Limit = cmp.Or(q.Limit, pageSize)
	return func(yield func(catalog.Package, error) bool) {
		for { // a page may be empty and not the last one
			page, err := Send(ctx, s, (*api.Client).Packages, q)
			if err != nil {
				yield(catalog.Package{}, err)
				return
			}
			for _, p := range page.Packages {
				if !yield(p, nil) {
					return
				}
			}
			if page.Next == "" {
				return
			}
			q.Before = catalog.PackageID(page.Next)
		}
	}
}
