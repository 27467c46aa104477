package tokens

import (
	"cmp"
	"context"
	"time"

	"symkeep/internal/api"
	"symkeep/internal/auth/audit"
	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/internal/render/remedy"
	"symkeep/internal/sys/fault"
	"symkeep/raftfsm"
)

// ShowAccess returns which requests need a token.
func (r *Registry) ShowAccess(ctx context.Context) (api.ClusterAccess, error) {
	if err := r.confirm(ctx); err != nil {
		return api.ClusterAccess{}, err
	}
	return api.NewClusterAccess(r.cfg.Catalog.Settings().Access, r.localOnly()), nil
}

func (r *Registry) localOnly() bool { return r.cfg.LocalOnly != nil && r.cfg.LocalOnly() }

// SetAccess changes which requests need a token. It refuses to close the API while no operator has a token, because then
// nobody could change the cluster from another machine.
func (r *Registry) SetAccess(ctx context.Context, req api.AccessRequest) (api.ClusterAccess, error) {
	if err := r.confirm(ctx); err != nil {
		return api.ClusterAccess{}, err
	}
	var old, next catalog.Access
	err := r.changeSettings(ctx, catalog.SectionAccess, func() (_ raftfsm.Command, err error) {
		old = r.cfg.Catalog.Settings().Access
		next, err = r.ChangedAccess(old, req)
		return raftfsm.ChangeSettings{Access: &next}, err
	})
	if err != nil {
		return api.ClusterAccess{}, err
	}
	was, a := api.NewClusterAccess(old, r.localOnly()), api.NewClusterAccess(next, r.localOnly())
	audit.DescribeSetting(ctx, "API access", was.API, a.API)
	audit.DescribeSetting(ctx, "debugger access", was.Debuggers, a.Debuggers)
	audit.DescribeSetting(ctx, "source file access", cmp.Or(was.Sources, api.AccessOpen), cmp.Or(a.Sources, api.AccessOpen))
	r.cfg.Logger.Info("access changed", "api", a.API, "debuggers", a.Debuggers)
	rules, err := r.cfg.Catalog.JobRules()
	if err != nil {
		return a, err
	}
	a.Warning, err = r.BypassWarning(next, rules)
	return a, err
}

// BypassWarning returns a warning if requests without a token get around the limit of a token or a trust rule, and otherwise "".
func (r *Registry) BypassWarning(a catalog.Access, rules map[string]catalog.JobRule) (string, error) {
	tokens, err := r.cfg.Catalog.Tokens()
	if found, do := a.FirstBypass(tokens, rules, time.Now()); found != "" {
		return found + ": " + do, err
	}
	return "", err
}

// ChangedAccess returns the settings with the changes of a request.
func (r *Registry) ChangedAccess(old catalog.Access, req api.AccessRequest) (catalog.Access, error) {
	next := old
	if err := readAccess("api", req.API, &next.API); err != nil {
		return next, err
	}
	if err := readAccess("debuggers", req.Debuggers, &next.Debuggers); err != nil {
		return next, err
	}
	if err := readAccess("sources", req.Sources, &next.Sources); err != nil {
		return next, err
	}
	if req.Sources != "" {
		next.SourcesOpen = !next.Sources
	}
	if next.API && !old.API {
		return next, r.checkOperator()
	}
	return next, r.checkEffective(old, next)
}

// readAccess sets closed to the value of text. An empty text changes nothing.
func readAccess(name, text string, closed *bool) error {
	switch text {
	case "":
	case api.AccessOpen, api.AccessToken:
		*closed = text == api.AccessToken
	default:
		return errmsg.Errorf(catalog.ErrInvalid, "access: %s is %.40q, expected %s or %s", name, text, api.AccessOpen, api.AccessToken)
	}
	return nil
}

// checkEffective refuses a change after which debuggers need a token, although anyone can get the same files from the API.
func (r *Registry) checkEffective(old, next catalog.Access) error {
	hasGap := func(a catalog.Access) bool { return a.Debuggers && !a.API }
	if !hasGap(next) || hasGap(old) || r.localOnly() {
		return nil
	}
	return errmsg.New(catalog.ErrConflict, remedy.Say("use `--api token --debuggers token`, or `--api open --debuggers open`"),
		"a token for debuggers protects nothing while the API is open, because it serves the same files")
}

// checkOperator returns an error if no operator has a valid token.
func (r *Registry) checkOperator() error {
	tokens, err := r.cfg.Catalog.Tokens()
	if err == nil && CountOperators(tokens, fault.Now()) == 0 {
		err = errmsg.New(catalog.ErrConflict, remedy.Say("first create one with `symkeep token create --role operator LABEL`"),
			"no operator has a token, so this would lock everyone out")
	}
	return err
}
