package releases

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
)

// A selection is the input of a check. Its versions are copies, and share their lists with the index, which never changes those.
type selection struct {
	version
	baselines []version
	fixed     *catalog.Baselines // nil unless the baselines are fixed
	shipment  shipment           // see matchShipment
}

func newSelection(v *version, baselines []*version) *selection {
	s := &selection{version: *v}
	for _, b := range baselines {
		s.baselines = append(s.baselines, *b)
	}
	return s
}

func (s *selection) versions() []version { return append([]version{s.version}, s.baselines...) }

// work estimates the cost of a check, in rows of files.
func (s *selection) work() (rows int) {
	for _, v := range s.versions() {
		for _, p := range v.pushes[max(0, len(v.pushes)-maxPackages-1):] {
			rows += 3 + p.files
		}
	}
	return rows
}

func (s *Service) selectVersions(products map[string]*product, q api.ReleaseRequest) (*selection, error) {
	p, err := findProduct(products, q.Product)
	if err != nil {
		return nil, err
	}
	v, err := p.findVersion(q.Version)
	switch {
	case err != nil:
		return nil, err
	case q.Previous == "":
		l := s.lineageOf(p)
		selected := l.selection(v)
		return selected, l.err
	case q.Previous == api.NoPrevious:
		return newSelection(v, nil), nil
	}
	previous, err := p.findVersion(q.Previous)
	if err != nil {
		return nil, err
	}
	if !previous.isGood() {
		return nil, errmsg.Errorf(catalog.ErrInvalid, "cannot compare with version %s because it has no good package", q.Previous)
	}
	return newSelection(v, []*version{previous}), nil
}

// A release has the packages of a version, the oldest first.
type release struct {
	name                   string
	version                *version
	all                    []*content // in any state
	good, deleted, running []*content
	failures               []*failure // that are not fixed
	builds                 []*program // of the good packages
	programs               []*program // the builds that are neither replaced nor runtimes
	lasting                []catalog.LastingGap
}

var errTooLarge = fmt.Errorf("more than %d packages or %d binaries and debug files", maxPackages, maxParts)

// loadAll loads versions with their lasting gaps. l is nil if the request names the previous version. After an error, it returns
// the versions loaded so far.
func (s *Service) loadAll(ctx context.Context, selected *selection, l *gapHistory) (all []*release, err error) {
	for _, v := range selected.versions() {
		r, err := s.load(ctx, v)
		if errors.Is(err, errTooLarge) {
			err = fmt.Errorf("version %s contains %w", v.spelling(), err)
		}
		if err == nil && l != nil {
			r.lasting, err = l.gapsOf(v.name)
		}
		if err != nil {
			return all, err
		}
		all = append(all, r)
	}
	if selected.fixed != nil {
		err = s.addDeletedPrograms(l.product, selected.baselines, all[1:])
	}
	return all, err
}

func (s *Service) load(ctx context.Context, v version) (*release, error) {
	if len(v.pushes) > maxPackages {
		return nil, errTooLarge
	}
	r, parts := &release{name: v.spelling(), version: &v}, 0
	if v.hasNoOwnBuild {
		return r, nil
	}
	for _, e := range v.pushes {
		c, err := s.content(ctx, e.id)
		switch {
		case errors.Is(err, catalog.ErrNotFound): // it expired long ago
			continue
		case err != nil:
			return nil, err
		}
		parts += len(c.parts)
		if parts > maxParts {
			return nil, errTooLarge
		}
		r.add(c)
	}
	r.builds = slices.DeleteFunc(join(r.good), (*program).needsNoLines)
	r.programs = slices.DeleteFunc(slices.Clone(r.builds), (*program).isUncounted)
	return r, nil
}

func (r *release) add(c *content) {
	r.all = append(r.all, c)
	switch c.State {
	case catalog.StateGood:
		r.good = append(r.good, c)
		r.failures = slices.DeleteFunc(r.failures, func(f *failure) bool { return f.fixWith(c) && f.fixed })
	case catalog.StateFailed, catalog.StateStuck, catalog.StateExpired:
		f := newFailure(c)
		r.failures = append(slices.DeleteFunc(r.failures, f.repeats), f)
	case catalog.StateOpen, catalog.StateCommitted:
		r.running = append(r.running, c)
	case catalog.StateTrashed:
		if c.Previous == catalog.StateGood {
			r.deleted = append(r.deleted, c)
		}
	}
}
