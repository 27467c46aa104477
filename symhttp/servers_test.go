package symhttp_test

import (
	"context"
	"log/slog"
	"testing"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/symhttp"
	"symkeep/symhttp/apiv1"
	"symkeep/symhttp/debugger"
	"symkeep/symhttp/peerv1"
)

// laterAPIMethods and laterPeerMethods let the world compile if the interface of a group has a method that the world lacks. Such a
// method panics, and the server answers 500. That is enough for the tests of roles. The test of a route adds the method to the world.
type (
	laterAPIMethods struct {
		apiv1.Ingester
		apiv1.PackageTable
		apiv1.ModuleIndex
		apiv1.ReleaseChecker
		apiv1.Explainer
		apiv1.FileReader
		apiv1.MissingSymbols
		apiv1.PackageCounter
		apiv1.StatusReporter
		apiv1.Membership
		apiv1.BackupSource
		apiv1.Maintainer
		apiv1.Checker
		apiv1.PolicyStore
		apiv1.Retainer
		apiv1.SettingsFiles
		apiv1.Notifier
		apiv1.TokenRegistry
		apiv1.PersonalTokenRegistry
		apiv1.LossRepairer
	}
	laterPeerMethods struct {
		peerv1.Admitter
		peerv1.Leader
		peerv1.Locator
		peerv1.CopyStore
		peerv1.Membership
		peerv1.MissCounter
		peerv1.Reporter
	}
)

// public has the parts of a public server that tests replace. The world is all other parts.
type public struct {
	mounted func(*debugger.Handler) // may be nil

	symhttp.Public
	debugger.Config
	world *world

	Ingester   apiv1.Ingester
	Packages   apiv1.PackageTable
	Membership apiv1.Membership
	More       []symhttp.Group // mounted after the groups of /api/v1
}

func (w *world) public(t testing.TB) public {
	return public{
		Public: symhttp.Public{Log: testLog(t), Self: w, Tokens: w, Health: w},
		Config: debugger.Config{Locator: w, Blobs: w},
		world:  w, Ingester: w, Packages: w, Membership: w,
	}
}

// newPublic returns a public server with the same groups as the server of a node.
func newPublic(cfg symhttp.Config, p public) (*symhttp.Server, error) {
	s, err := symhttp.NewPublic(cfg, p.Public)
	if err != nil {
		return nil, err
	}
	served, err := debugger.Mount(s, p.Config)
	if err != nil {
		return nil, err
	}
	if p.mounted != nil {
		p.mounted(served)
	}
	w := p.world
	groups := []symhttp.Group{
		apiv1.About(s), apiv1.Push(p.Ingester), apiv1.Packages(p.Packages), apiv1.Modules(w), apiv1.Releases(w), apiv1.Acceptances(w), apiv1.Waivers(w), apiv1.Dependencies(w), apiv1.ReleasePins(w, w), apiv1.Find(w, w, served), apiv1.Missing(w),
		apiv1.Symbolicate(w, w, w, served), apiv1.GoProfiles(),
		apiv1.FindAs(w, served, func(context.Context, string) (catalog.Scope, error) { return catalog.Scope{}, nil }),
		apiv1.Downloads(p.Packages, served), apiv1.Statistics(w), apiv1.Status(w), apiv1.Members(p.Membership), apiv1.Backup(w), apiv1.Programs(w),
		apiv1.Maintenance(w), apiv1.Checks(w), apiv1.Policy(w), apiv1.Retention(w), apiv1.Notifications(w), apiv1.Tokens(w), apiv1.Upstreams(w), apiv1.Bucket(w), apiv1.BucketChain(w),
		apiv1.Shares(func(context.Context, int) (api.ShareTransaction, error) { return api.ShareTransaction{}, nil }),
		apiv1.Revisions(func(context.Context) (api.Revisions, error) { return api.Revisions{}, nil }),
		apiv1.Settings(w),
		apiv1.LostFiles(w), apiv1.PersonalTokens(w),
		apiv1.ReleaseNeeds(func(context.Context, api.NeedsRequest) (api.ReleaseNeeds, error) { return api.ReleaseNeeds{}, nil }),
	}
	return s, s.Mount(append(groups, p.More...)...)
}

// newJoin returns the server for connections without a cluster id.
func newJoin(cfg symhttp.Config, log *slog.Logger, w *world) (*symhttp.Server, error) {
	s, err := symhttp.NewPeer(cfg, log, w)
	if err != nil {
		return nil, err
	}
	return s, s.Mount(peerv1.Join(w))
}

// newPeer returns the server for members.
func newPeer(cfg symhttp.Config, log *slog.Logger, w *world) (*symhttp.Server, error) {
	s, err := newJoin(cfg, log, w)
	if err != nil {
		return nil, err
	}
	return s, s.Mount(peerv1.Consensus(w), peerv1.Lookup(w), peerv1.Copies(w), peerv1.Members(w), peerv1.Missing(w), peerv1.Reports(w))
}

// apiRoutes returns the routes of the public server, each as method, path and role.
func apiRoutes(t testing.TB) (all [][3]string) {
	for _, r := range must(newPublic(testConfig(), newWorld(t).public(t))).Routes() {
		all = append(all, [3]string{r.Method, r.Path, string(r.Role)})
	}
	return all
}

// allRoutes returns the routes of the public server and the server for members, by method and path.
func allRoutes(t testing.TB) map[string]symhttp.Route {
	w, all := newWorld(t), map[string]symhttp.Route{}
	for _, s := range []*symhttp.Server{must(newPublic(testConfig(), w.public(t))), must(newPeer(testConfig(), testLog(t), w))} {
		for _, r := range s.Routes() {
			all[r.Method+" "+r.Path] = r
		}
	}
	return all
}
