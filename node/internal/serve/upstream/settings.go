package upstream

import (
	"cmp"
	"context"
	"crypto/x509"
	"fmt"
	"reflect"
	"slices"
	"strings"

	"symkeep/internal/api"
	"symkeep/internal/auth/audit"
	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/internal/render"
	"symkeep/internal/render/remedy"
	"symkeep/node/internal/cluster"
	"symkeep/raftfsm"
)

// Settings adds, removes and tests the upstreams of the cluster. It implements apiv1.UpstreamSettings.
type Settings struct {
	*Service
	Node   string // the name of this node
	Leader interface {
		cluster.Client
		Joined() error
	}
	// AwaitVisible returns when every node has applied a log entry, or has stopped serving.
	AwaitVisible func(ctx context.Context, index uint64) (expired []string)
	FindKeys     func(context.Context, []api.FindQuery) ([]api.FindResponse, error)
}

// ListUpstreams reads the local catalog, so it also works without a leader.
func (s Settings) ListUpstreams(ctx context.Context) (api.Upstreams, error) {
	if err := s.Leader.Joined(); err != nil {
		return api.Upstreams{}, err
	}
	return api.Upstreams{
		Upstreams: append([]catalog.Upstream{}, s.cfg.Catalog.Upstreams()...), States: s.States(ctx),
		PublicNames: s.cfg.Catalog.PublicNames(), CollectingNames: !s.cfg.Catalog.PrivateNamesKnown(),
	}, nil
}

// AddUpstream completes the upstream and stores it. It does not contact the server.
func (s Settings) AddUpstream(ctx context.Context, r api.AddUpstreamRequest) (api.Upstreams, error) {
	u, err := s.CheckUpstream(r.Upstream)
	if err != nil {
		return api.Upstreams{}, err
	}
	if err := s.change(ctx, raftfsm.AddUpstream{Upstream: u, Replace: r.Replace}); err != nil {
		return api.Upstreams{}, err
	}
	audit.Describe(ctx, "set the upstream %s to %s (%s)", u.Name, u.URL, strings.Join(append([]string{string(u.Protocol)}, u.Details()...), "; "))
	return s.ListUpstreams(ctx)
}

// CheckUpstream completes an upstream that an operator has written, and returns an error if it must not be stored.
func (s Settings) CheckUpstream(written catalog.Upstream) (catalog.Upstream, error) {
	u, err := written.Complete()
	if err != nil {
		return u, err
	}
	isStored := slices.ContainsFunc(s.cfg.Catalog.Upstreams(), func(stored catalog.Upstream) bool { return reflect.DeepEqual(stored, u) })
	if u.SeesEveryUnknownName() && !isStored {
		return u, errUnfiltered(u)
	}
	if u.HasTokenInURL() && !isStored {
		return u, errmsg.New(catalog.ErrInvalid, remedy.Say("remove /t/TOKEN, and pass the token with --secret"),
			"upstream %s: the URL contains a token, which would be stored in the catalog and its backups", u.Name)
	}
	if u.Authority != "" && !x509.NewCertPool().AppendCertsFromPEM([]byte(u.Authority)) {
		return u, errmsg.Errorf(catalog.ErrInvalid, "upstream %s: the CA file contains no certificate; expected PEM format (-----BEGIN CERTIFICATE-----)", u.Name)
	}
	for _, name := range []string{u.Secret, u.ProxySecret} {
		// The operator may have written the secret itself. So it is neither stored nor quoted in the error, which the audit log gets.
		if _, err := s.cfg.Environment.Secret(name); name != "" && err != nil {
			return u, errmsg.New(catalog.ErrInvalid, remedy.Say("first add the line NAME SECRET to the --upstream-secrets file on every node, and then pass NAME"),
				"upstream %s: node %s cannot read a secret with this name", u.Name, s.Node)
		}
	}
	return u, nil
}

// errUnfiltered asks the operator which names an upstream may see.
func errUnfiltered(u catalog.Upstream) error {
	advice := remedy.BlockNames.With()
	if !u.IsPreset() {
		advice = remedy.Say("%s, or add --own if the server is yours", advice)
	}
	return errmsg.New(catalog.ErrInvalid, advice, "upstream %s would receive the names of your binaries that were never pushed", u.Name)
}

// RemoveUpstream removes an upstream. Nodes then delete its files from their caches.
func (s Settings) RemoveUpstream(ctx context.Context, r api.RemoveUpstreamRequest) (api.Upstreams, error) {
	if err := s.change(ctx, raftfsm.RemoveUpstream{Name: strings.ToLower(r.Name)}); err != nil {
		return api.Upstreams{}, err
	}
	return s.ListUpstreams(ctx)
}

// ChangePublicNames changes which pushed names upstreams may receive.
func (s Settings) ChangePublicNames(ctx context.Context, r api.PublicNamesRequest) (api.Upstreams, error) {
	add, addErr := catalog.ParsePublicNames(r.Add)
	remove, removeErr := catalog.ParsePublicNames(r.Remove)
	if err := cmp.Or(addErr, removeErr); err != nil {
		return api.Upstreams{}, err
	}
	if err := s.change(ctx, raftfsm.ChangePublicNames{Add: add, Remove: remove}); err != nil {
		return api.Upstreams{}, err
	}
	audit.Describe(ctx, "made %s public, and %s private again", describeNames(add), describeNames(remove))
	return s.ListUpstreams(ctx)
}

// describeNames counts names for the audit log, and quotes the first ones.
func describeNames(names []string) string {
	if len(names) == 0 {
		return "no name"
	}
	return fmt.Sprintf("%s (%.300s)", render.Count(len(names), "name"), strings.Join(names, ", "))
}

// change returns when every node obeys the new list, so that no node sends a name that the operator has just blocked.
func (s Settings) change(ctx context.Context, c raftfsm.Command) error {
	if err := s.Leader.Joined(); err != nil {
		return err
	}
	result, err := cluster.ChangeSettings(ctx, s.Leader, s.cfg.Catalog, catalog.SectionUpstreams, func() (raftfsm.Command, error) {
		return c, s.check(c)
	})
	if err == nil {
		s.AwaitVisible(ctx, result.Index)
	}
	return err
}

// check refuses a command that needs a higher feature level, or that removes a public name which is misspelled.
func (s Settings) check(c raftfsm.Command) error {
	feature := "--allow-anonymous"
	if change, ok := c.(raftfsm.ChangePublicNames); ok {
		feature = "changing the public names"
		if unknown := catalog.PublicNames(change.Remove).Without(s.cfg.Catalog.PublicNames()); len(unknown) > 0 {
			return errmsg.New(catalog.ErrNotFound, remedy.Say("see `symkeep upstream public`"), "%q is not a public name", unknown[0])
		}
	}
	if err := raftfsm.CheckAppend(c, s.cfg.Catalog.FeatureLevel()); err != nil {
		return fmt.Errorf("%s %w", feature, err)
	}
	return nil
}
