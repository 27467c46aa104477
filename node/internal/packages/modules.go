package packages

import (
	"cmp"
	"context"
	"time"

	"symkeep/internal/api"
	"symkeep/node/internal/serve/explain"
	"symkeep/raftfsm/view"
)

// ShowModule lists the builds of a file, the newest first. Like ListPackages, it returns a shorter page if the search takes
// too long.
func (s *Service) ShowModule(ctx context.Context, q api.ModuleQuery) (api.ModulePage, error) {
	limit := min(cmp.Or(q.Limit, defaultPage), maxPage)
	var builds []view.Build
	next, began := q.Before, time.Now()
	for {
		found, end, err := s.views(ctx).Builds(q.Name, next, limit-len(builds))
		if err != nil {
			return api.ModulePage{}, err
		}
		builds, next = append(builds, found...), end
		if next == "" || len(builds) >= limit || time.Since(began) > listTime || ctx.Err() != nil {
			break
		}
	}
	described, err := s.describeBuilds(ctx, builds)
	return api.ModulePage{Builds: described, Next: string(next)}, err
}

func (s *Service) describeBuilds(ctx context.Context, builds []view.Build) ([]api.ModuleBuild, error) {
	all := []api.ModuleBuild{}
	for _, b := range builds {
		in, err := explain.Occurrences(s.views(ctx), &view.FileMatch{Digest: b.File.SHA256}, b.File.SHA256.String())
		if err != nil {
			return nil, err
		}
		p := b.Package
		out := api.ModuleBuild{File: b.File, Package: p.ID, Product: p.Product, Version: p.Version,
			Labels: p.Labels, State: p.State, OpenedAt: p.OpenedAt, BuiltAt: p.TransactionTime(), In: in}
		for _, other := range b.Also {
			out.Also = append(out.Also, api.PackageName{Package: other.ID, Product: other.Product, Version: other.Version})
		}
		all = append(all, out)
	}
	return all, nil
}

// SearchFiles returns the names of files that contain a text, and the files whose id begins with it.
func (s *Service) SearchFiles(ctx context.Context, q api.SearchQuery) (out api.FileMatches, err error) {
	out.Names, out.NextNames, err = searchPage(q, func(text string, limit int) (names []string, err error) {
		names, out.NamesArePartial, err = s.views(ctx).NamesWith(text, limit)
		return names, err
	})
	if err != nil {
		return out, err
	}
	builds, next, err := searchPage(q, s.views(ctx).BuildsWithID)
	if err != nil {
		return out, err
	}
	out.NextBuilds = next
	out.Builds, err = s.describeBuilds(ctx, builds)
	return out, err
}

// ListModules returns names of files that begin with a text.
func (s *Service) ListModules(ctx context.Context, q api.SearchQuery) (api.ModuleNames, error) {
	names, next, err := searchPage(q, s.views(ctx).ModuleNames)
	return api.ModuleNames{Names: names, Next: next}, err
}

// searchPage returns a page of the results of a search, and the offset of the next page or 0.
func searchPage[T any](q api.SearchQuery, search func(text string, limit int) ([]T, error)) (page []T, next int, err error) {
	end := q.Offset + q.Limit
	all, err := search(q.Text, end+1)
	if len(all) > end {
		return all[q.Offset:end], end, err
	}
	return all[min(q.Offset, len(all)):], 0, err
}
