package retention

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"time"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/raftfsm/view"
)

// Tags and dependencies override the rules. This file finds out whether they keep much, and which commands would free it.

// Packages are worth a notice if they reach one of these limits.
const (
	manyKept      = 20 // packages
	manyKeptBytes = 10 << 30
)

// Bounds of a notice. Once its commands have run, the next notice lists the rest.
const (
	maxCauses     = 5
	maxCauseFiles = 20
)

func isMuch(packages int, bytes int64) bool { return packages >= manyKept || bytes >= manyKeptBytes }

// A keptCount assigns the packages that a plan keeps from the rules to their causes.
type keptCount struct {
	*Service
	plan     *plan
	settings catalog.Settings

	causes  []*api.KeptCause
	byKey   map[causeKey]*api.KeptCause
	causeOf map[catalog.PackageID]*api.KeptCause // nil for a needed package that is not worth a notice
	tagged  *tagCount
}

type causeKey struct {
	kind             api.KeptKind
	product, version string
}

// countKept returns what is kept from the rules of a plan, if that is much. Call it before the forecast extends the lifetimes.
func (s *Service) countKept(p *plan, settings catalog.Settings) (out api.RetentionTags, err error) {
	k := keptCount{Service: s, plan: p, settings: settings,
		byKey: map[causeKey]*api.KeptCause{}, causeOf: map[catalog.PackageID]*api.KeptCause{}, tagged: newTagCount()}
	if err := k.countTagged(); err != nil {
		return out, err
	}
	if err := k.countNeeded(); err != nil {
		return out, err
	}
	if isMuch(k.tagged.Packages, k.tagged.Bytes) {
		out.Other = &k.tagged.TaggedPackages
	}
	out.Kept = k.notice()
	return out, nil
}

// cause returns the cause that has the same kind, product and version as c. If there is none yet, it adds c.
func (k *keptCount) cause(c api.KeptCause) *api.KeptCause {
	key := causeKey{c.Kind, c.Product, catalog.VersionKey(c.Product, c.Version)}
	if k.byKey[key] == nil {
		k.byKey[key] = &c
		k.causes = append(k.causes, &c)
	}
	return k.byKey[key]
}

func (k *keptCount) add(e *entry, cause *api.KeptCause) {
	k.causeOf[e.id] = cause
	if cause != nil {
		cause.Packages++
		cause.Bytes += e.bytes
	}
}

// countNeeded counts the packages that the rules would delete now, if no other package needed them.
func (k *keptCount) countNeeded() error {
	entries := map[catalog.PackageID]*entry{}
	for _, e := range k.plan.entries {
		entries[e.id] = e
	}
	for _, e := range k.plan.entries {
		// A needed package may need further ones, so follow the chain to the package that stays for its own reasons.
		var chain []*entry
		var need view.Need
		for next := e; next != nil && next.isNeeded; next = entries[need.Package] {
			if _, isSeen := k.causeOf[next.id]; isSeen {
				break
			}
			k.causeOf[next.id] = nil
			chain, need = append(chain, next), k.firmestNeed(next)
		}
		if len(chain) == 0 {
			continue
		}
		cause, err := k.causeOfNeed(need, entries[need.Package])
		if err != nil {
			return err
		}
		for _, needed := range chain {
			k.add(needed, cause)
		}
	}
	return nil
}

// firmestNeed returns the need that would still keep a package after the commands for its other needs have run.
func (k *keptCount) firmestNeed(e *entry) view.Need {
	if e.protection.UsedBy != nil {
		return *e.protection.UsedBy
	}
	firmness := func(need view.Need) int {
		switch {
		case k.causeOf[need.Package] != nil: // its tag pins it by mistake
			return 0
		case need.Inherited:
			return 1
		}
		return 2
	}
	return slices.MaxFunc(e.protection.Needs, func(a, b view.Need) int { return cmp.Compare(firmness(a), firmness(b)) })
}

// causeOfNeed returns the cause for the need at the end of a chain. user is nil if the package with that need is not good.
func (k *keptCount) causeOfNeed(need view.Need, user *entry) (*api.KeptCause, error) {
	if cause, isKnown := k.causeOf[need.Package]; isKnown {
		return cause, nil
	}
	expiresWithBuild := need.Ships != "" && user != nil && user.lifetime != forever
	if expiresWithBuild {
		return nil, nil
	}
	pkg, err := k.fsm.Package(need.Package)
	if err != nil {
		return nil, err
	}
	c := api.KeptCause{Kind: api.KeptByMissingFiles, Product: pkg.Product, Version: pkg.Version}
	switch {
	case need.Inherited:
		c.Kind = api.KeptByInheritedChecks
	case need.Ships != "":
		c.Kind = api.KeptByShippedFiles
	}
	cause, file := k.cause(c), cmp.Or(need.Ships, need.Name)
	if len(cause.Files) < maxCauseFiles && !slices.Contains(cause.Files, file) {
		cause.Files = append(cause.Files, file)
	}
	return cause, nil
}

// notice lists the largest causes, until the remaining ones are no longer worth a notice. It returns nil if none are.
func (k *keptCount) notice() *api.KeptPackages {
	var kept api.KeptPackages
	for _, c := range k.causes {
		kept.Packages += c.Packages
		kept.Bytes += c.Bytes
	}
	if !isMuch(kept.Packages, kept.Bytes) {
		return nil
	}
	weight := func(c *api.KeptCause) int64 { return max(c.Bytes, int64(c.Packages)*(manyKeptBytes/manyKept)) }
	slices.SortStableFunc(k.causes, func(a, b *api.KeptCause) int { return cmp.Compare(weight(b), weight(a)) })
	packages, bytes := kept.Packages, kept.Bytes
	for _, c := range k.causes {
		if !isMuch(packages, bytes) || len(kept.Causes) == maxCauses {
			break
		}
		kept.Causes = append(kept.Causes, *c)
		packages, bytes = packages-c.Packages, bytes-c.Bytes
	}
	return &kept
}

// ShowRetentionTags reports whether tags or dependencies keep much from the rules. It reads all packages, so the longer that takes, the
// longer it reuses its result.
func (s *Service) ShowRetentionTags(ctx context.Context) (api.RetentionTags, error) {
	const slowScan = 100 * time.Millisecond
	settings := s.fsm.Settings()
	if len(settings.Retention) == 0 {
		return api.RetentionTags{}, nil
	}
	began := time.Now()
	if result, found := s.kept.get(settings); found {
		return result, nil
	}
	p, err := s.makePlan(ctx, settings)
	if err != nil {
		return api.RetentionTags{}, err
	}
	defer p.Close()
	result, err := s.countKept(p, settings)
	if took := time.Since(began); err == nil && took > slowScan {
		s.kept.put(settings, result, began.Add(reuseTime(result, took)))
	}
	return result, err
}

// reuseTime is short for a notice, so that it disappears soon after an operator has followed its advice.
func reuseTime(result api.RetentionTags, took time.Duration) time.Duration {
	if result.Kept != nil {
		return 10 * took
	}
	return 500 * took
}

// A keptCache has the last result of ShowRetentionTags.
type keptCache struct {
	mu       sync.Mutex
	result   api.RetentionTags
	settings catalog.Settings
	until    time.Time
}

func (c *keptCache) get(settings catalog.Settings) (api.RetentionTags, bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	isSame := c.settings.PinsSameTags(settings) && c.settings.RetentionSum() == settings.RetentionSum()
	return c.result, isSame && time.Now().Before(c.until)
}

func (c *keptCache) put(settings catalog.Settings, result api.RetentionTags, until time.Time) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.settings, c.result, c.until = settings, result, until
}
