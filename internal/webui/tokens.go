package webui

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strings"
	"time"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/internal/render"
	"symkeep/internal/render/remedy"
)

const tokensPath = "/ui/tokens"

// electionTime is how long the page waits for the tokens before it checks that the cluster has a leader.
const electionTime = time.Second

var tokenScripts = []string{"tokens.js"}

// A tokensView is the content of the page on which operators manage tokens.
type tokensView struct {
	Open   bool       // the API needs no token
	Revoke *api.Token // token whose revocation the visitor has to confirm
	Last   bool       // no other operator has a valid token
}

// Roles returns the choices for a new token.
func (tokensView) Roles() []tokenRole { return tokenRoles }

func (u *UI) tokens(r request) (*Page, error) {
	list, err := u.listTokens(r)
	if errors.Is(err, catalog.ErrUnavailable) { // the form keeps its input
		return &Page{Title: "Tokens", Template: "tokens", Scripts: tokenScripts, Content: tokensView{}}, err
	}
	if err != nil {
		return nil, err
	}
	rules, err := u.api.JobRules(r.Context())
	if err != nil {
		return nil, err
	}
	s, err := u.server(r.Request)
	if err != nil {
		return nil, err
	}
	v, operators := tokensView{Open: !s.pushToken}, 0
	t := &Table{ID: "tokens", Caption: "Existing tokens", Empty: "There are no tokens.",
		Columns: []string{"Label", "Id", "Role", "Products", "Created", "Last used", "Expires", "Action"}, Minor: []string{"Id", "Created"}}
	if r.exporting() {
		t.Columns = t.Columns[:len(t.Columns)-1]
	}
	for _, token := range list.Tokens {
		if token.Role == catalog.RoleOperator && !token.Expired {
			operators++
		}
		if token.ID == r.param("revoke") {
			v.Revoke = &token
		}
		t.Rows = append(t.Rows, tokenRow(token)[:len(t.Columns)])
	}
	v.Last = v.Revoke != nil && v.Revoke.Role == catalog.RoleOperator && !v.Revoke.Expired && operators == 1
	p := &Page{Title: "Tokens", Template: "tokens", Tables: []*Table{t, jobRuleTable(rules.Rules)}, Content: v}
	if v.Revoke == nil { // otherwise the page has no form for a new token
		p.Scripts = tokenScripts
	}
	return p, nil
}

// listTokens returns the tokens, which the leader has to confirm. The API waits a long time for an election, but the page gives up early
// if the cluster has no leader.
func (u *UI) listTokens(r request) (*api.TokensResponse, error) {
	wait := new(slowAnswer[api.TokensResponse]).request(r.Context(), u.api.Tokens)
	briefly, cancel := context.WithTimeout(r.Context(), electionTime)
	defer cancel()
	if list, err := wait(briefly); list != nil || err != nil {
		return list, err
	}
	if st, err := u.api.Cluster(r.Context()); err == nil && st.Leader == "" {
		e := &api.Error{Status: http.StatusServiceUnavailable, Code: api.CodeUnavailable}
		e.Reword("Tokens cannot be listed or changed while the cluster has no leader.", remedy.StartMajority.With())
		return nil, e
	}
	return wait(context.WithoutCancel(r.Context()))
}

func tokenRow(t api.Token) []Cell {
	used, expires := stamp(t.Used), stamp(t.Expires)
	if t.Used.IsZero() {
		used = Cell{Text: "never", Unknown: true}
	}
	if t.Expires.IsZero() {
		expires = Cell{Text: "never", Unknown: true}
	}
	if t.Expired {
		expires.Mark = "bad"
	}
	label := text(t.Label)
	if t.Owner != "" {
		label.Note = "Owner: " + render.OwnerNames(t)
	}
	return []Cell{label, {Text: t.ID, Code: true}, {Text: roleName(t), Mark: "quiet"}, productsCell(t.Products, t.NoSources), stamp(t.Created), used, expires,
		text("Revoke").withLink(tokensPath + "?" + url.Values{"revoke": {t.ID}}.Encode())}
}

func productsCell(products []string, noSources bool) Cell {
	c := text(strings.Join(products, ", "))
	if noSources {
		c.Text = cmp.Or(c.Text, "all") + " without sources"
	}
	return c
}

func jobRuleTable(rules []api.JobRule) *Table {
	t := &Table{ID: "trust", Caption: "Single sign-on and CI trust rules", Columns: []string{"Label", "Role", "Products", "Issuer", "Claims", "Audience", "Id"}, Minor: []string{"Audience", "Id"}}
	for _, rule := range rules {
		claims := render.Pairs(rule.Claims)
		t.Rows = append(t.Rows, []Cell{{Text: cmp.Or(rule.Label, rule.ID), Note: rule.Warning, Prose: rule.Warning != ""}, {Text: string(rule.Role), Mark: "quiet", Note: render.PersonalTokens(rule)},
			productsCell(rule.Products, rule.NoSources), text(rule.Issuer), text(strings.Join(claims, ", ")), text(rule.Audience), {Text: rule.ID, Code: true}})
	}
	return t
}

func (u *UI) revokeToken(r request) (outcome, error) {
	o := outcome{Next: tokensPath}
	req := api.RevokeRequest{Owner: r.param("owner")}
	if req.Owner == "" {
		req.Tokens = []string{r.param("token")}
	}
	got, err := u.api.RevokeTokens(r.Context(), req)
	switch {
	case err != nil:
	case len(got.Revoked) == 0:
		err = badInput("Nothing was revoked, because someone has already done it.")
	case req.Owner != "":
		o.Text = fmt.Sprintf("Revoked %s of %s.", render.Count(len(got.Revoked), "token"), req.Owner)
	default:
		o.Text = fmt.Sprintf("Revoked the token %s (%s).", got.Revoked[0].Label, got.Revoked[0].ID)
	}
	return o, err
}
