package statistics

import (
	"cmp"
	"context"
	"math"
	"slices"
	"time"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/raftfsm/view"
)

const (
	filesAtOnce = 256    // files that are read at a time, which takes about a millisecond
	maxGroups   = 10_000 // maximum number of branches of a product, and of months, which a wrong clock can increase
)

// A spaceCount has sums over the files of all packages. It does not change after it was stored in Counter.space.
type spaceCount struct {
	began                      time.Time
	all                        view.Share
	files                      fileCount
	deleted                    float64
	products, branches, months []api.UsagePart
}

// Usage returns the latest count of the disk space by product, branch and month, and the present state of the disks.
func (c *Counter) Usage(ctx context.Context) (api.Usage, error) {
	u := api.Usage{Products: []api.UsagePart{}, Branches: []api.UsagePart{}, Months: []api.UsagePart{}}
	if n, current := c.space.load(); n != nil {
		u = n.usage()
		if current {
			u.At = time.Now().UTC()
		}
	} else if c.saved != nil {
		u = *c.saved
	}
	u.Disks = []api.DiskUse{}
	status, err := c.disks(ctx)
	if err != nil {
		return u, err
	}
	for _, n := range status.Nodes {
		if n.Disk == (api.DiskStatus{}) {
			u.Silent = append(u.Silent, n.Name)
			continue
		}
		u.Disks = append(u.Disks, api.DiskUse{Node: n.Name, DiskStatus: n.Disk})
	}
	return u, nil
}

func (n *spaceCount) usage() api.Usage {
	return api.Usage{
		At:     n.began,
		Pushed: n.all.Pushed, Unique: round(n.all.Unique), Stored: round(n.all.Stored), Copies: round(n.all.Copies), Deleted: round(n.deleted),
		Products: n.products, Branches: n.branches, Months: n.months,
		Catalog: n.files.forecast(time.Now().UTC()),
	}
}

func (c *Counter) countAndSaveSpace(ctx context.Context) (*spaceCount, error) {
	n, err := c.countSpace(ctx)
	if err != nil {
		return nil, err
	}
	err = c.save(n.usage())
	if err != nil && !c.saveFailing {
		c.log.Warn("could not save the usage figures", "path", c.path, "err", err)
	}
	c.saveFailing = err != nil
	return n, nil
}

func round(bytes float64) int64 { return int64(math.Round(bytes)) }

func (c *Counter) countSpace(ctx context.Context) (*spaceCount, error) {
	n := &spaceCount{began: time.Now().UTC(), products: []api.UsagePart{}, branches: []api.UsagePart{}}
	n.files = fileCount{at: n.began, clock: c.fsm.ClusterTime()}
	if err := n.files.measureCatalog(c.fsm); err != nil {
		return nil, err
	}
	var product string
	branches, months := groups{}, groups{}
	work := c.newThrottle()
	var blobs view.ShareCache
	err := work.each(ctx, func(u view.Usage) error {
		if u.Product != product {
			n.addProduct(product, branches)
			product, branches = u.Product, groups{}
		}
		n.files.add(u)
		if !u.IsStored() {
			return nil
		}
		share, err := c.share(ctx, work, &blobs, u.ID)
		if err != nil {
			return err
		}
		n.all.Add(share)
		if u.State == catalog.StateTrashed {
			n.deleted += share.Stored
		}
		branches.add(u.Labels.Branch, share)
		months.add(u.OpenedAt.UTC().Format("2006-01"), share)
		return nil
	})
	n.addProduct(product, branches)
	sortLargestFirst(n.products)
	sortLargestFirst(n.branches)
	n.months = months.list(func(month string, p *api.UsagePart) { p.Month = month })
	slices.SortFunc(n.months, func(a, b api.UsagePart) int { return cmp.Compare(b.Month, a.Month) })
	return n, err
}

// share returns the disk space that all files of a package need.
func (c *Counter) share(ctx context.Context, work *throttle, blobs *view.ShareCache, id catalog.PackageID) (sum view.Share, err error) {
	for from := 0; from >= 0; {
		var part view.Share
		if part, from, err = c.fsm.CachedShare(blobs, id, from, filesAtOnce); err != nil {
			return sum, err
		}
		sum.Add(part)
		if !work.pause(ctx) {
			return sum, ctx.Err()
		}
	}
	return sum, nil
}

// addProduct adds the sums of a product and its branches to the lists.
func (n *spaceCount) addProduct(name string, branches groups) {
	if len(branches) == 0 {
		return
	}
	all := group{}
	for _, b := range branches {
		all.packages += b.packages
		all.share.Add(b.share)
	}
	n.products = append(n.products, all.part(func(p *api.UsagePart) { p.Product = name }))
	n.branches = append(n.branches, branches.list(func(branch string, p *api.UsagePart) { p.Product, p.Branch = name, branch })...)
}

func sortLargestFirst(parts []api.UsagePart) {
	slices.SortFunc(parts, func(a, b api.UsagePart) int {
		return cmp.Or(cmp.Compare(b.Stored, a.Stored), cmp.Compare(a.Product, b.Product), cmp.Compare(a.Branch, b.Branch))
	})
}

// groups are sums over packages, by the name of their branch or month.
type groups map[string]*group

type group struct {
	packages int
	share    view.Share
}

func (g groups) add(name string, s view.Share) {
	if g[name] == nil {
		if len(g) >= maxGroups {
			name = "others"
		}
		if g[name] == nil {
			g[name] = &group{}
		}
	}
	g[name].packages++
	g[name].share.Add(s)
}

func (g groups) list(label func(name string, p *api.UsagePart)) []api.UsagePart {
	parts := make([]api.UsagePart, 0, len(g))
	for name, one := range g {
		parts = append(parts, one.part(func(p *api.UsagePart) { label(name, p) }))
	}
	return parts
}

func (g *group) part(label func(*api.UsagePart)) api.UsagePart {
	p := api.UsagePart{Packages: g.packages, Pushed: g.share.Pushed, Stored: round(g.share.Stored)}
	label(&p)
	return p
}
