package webui

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/internal/render"
)

// debuggerRole is the choice in the form for a token that can only read symbols.
const debuggerRole = "debugger"

// A tokenRole is a choice in the form for a new token. tokens.js describes the token from these texts before it is created, and
// describeToken afterwards.
type tokenRole struct {
	Name, Title string
	Can         string // PRODUCTS stands for the token's products
	Sources     string // what it may do with source files; empty if the form decides that
	Scoped      string // what else applies if it has products
}

// HasProducts reports whether the role can be limited to products.
func (r tokenRole) HasProducts() bool { return r.Name != string(catalog.RoleOperator) }

const (
	readsSources   = "It can read their source files."
	readsNoSources = "It cannot read source files."
	readsSystem    = "Of other products, it can read only the system libraries."
)

// tokenRoles begins with the preselected role.
var tokenRoles = []tokenRole{
	{string(catalog.RolePushOnly), "for CI jobs, cannot delete", "It can push, pin and read the packages of PRODUCTS, but not delete them.",
		"It cannot read source files that need a token.", readsSystem},
	{string(catalog.RolePusher), "push and manage packages", "It can push, read and delete the packages of PRODUCTS.", readsSources, readsSystem},
	{string(catalog.RoleReader), "for people: debug and view packages", "It can read the packages of PRODUCTS.", "", "It cannot see the cluster's status."},
	{debuggerRole, "for a debugger's settings", "It can download the symbols of PRODUCTS.", "", ""},
	{string(catalog.RoleOperator), "full access", "It can change the cluster, and read and delete the packages of PRODUCTS.", readsSources, ""},
}

// SourceTexts returns the descriptions of allowed and denied source access.
func (tokensView) SourceTexts() [2]string { return [2]string{readsSources, readsNoSources} }

func roleName(t api.Token) string {
	if t.Debugger {
		return debuggerRole
	}
	return string(t.Role)
}

// describeToken says what a token allows, and for how long.
func describeToken(t api.Token) string {
	var sentences []string
	for _, role := range tokenRoles {
		if role.Name != roleName(t) {
			continue
		}
		products, sources := cmp.Or(strings.Join(t.Products, ", "), "all products"), readsSources
		if t.NoSources {
			sources = readsNoSources
		}
		sentences = append(sentences, strings.Replace(role.Can, "PRODUCTS", products, 1), cmp.Or(role.Sources, sources))
		if len(t.Products) > 0 && role.Scoped != "" {
			sentences = append(sentences, role.Scoped)
		}
	}
	expiry := "It never expires."
	if !t.Expires.IsZero() {
		expiry = "It expires on " + render.Stamp(t.Expires) + "."
	}
	return strings.Join(append(sentences, expiry), " ")
}

// createdNotice confirms a new token.
func createdNotice(t api.TokenResponse) notice {
	text := fmt.Sprintf("Created the token %s. %s Copy it now, because it will not be shown again.", t.Label, describeToken(t.Token))
	return notice{Text: text, Secret: t.Secret}
}

func (u *UI) createToken(r request) (outcome, error) {
	o := outcome{Next: tokensPath}
	req := api.TokenRequest{Label: r.param("label"), Role: catalog.Role(r.param("role")), NoSources: r.param("sources") == "closed"}
	switch req.Role {
	case debuggerRole:
		req.Role, req.Debugger = catalog.RoleReader, true
	case catalog.RolePushOnly: // the role itself denies them
		req.NoSources = false
	}
	var err error
	if req.Products, err = catalog.ParseGrantedProducts(cmp.Or(r.param("products"), "all")); err != nil {
		return o, badInput("%s", ruleError(fmt.Errorf("products %w", err)))
	}
	if req.Lifetime, err = r.tokenLifetime(); err != nil {
		return o, err
	}
	t, err := u.api.CreateToken(r.Context(), req)
	o.notice = createdNotice(t)
	o.Warnings = pageTexts(slices.Concat(t.Warnings, t.Notes), t.Advisories)
	if t.Warning != "" {
		o.Warnings = slices.Insert(o.Warnings, 0, t.Warning)
	}
	return o, err
}

// tokenLifetime returns the number of days in a token form in milliseconds, or 0 if the field is empty.
func (r request) tokenLifetime() (int64, error) {
	const maxDays = 36500
	text := r.param("days")
	if text == "" {
		return 0, nil
	}
	days, err := strconv.ParseInt(text, 10, 64)
	if err != nil || days < 1 || days > maxDays {
		return 0, badInputWith(fmt.Sprintf("Enter a number of days from 1 to %d, or leave the field empty.", maxDays), "%.40q is not a valid lifetime.", text)
	}
	return days * day.Milliseconds(), nil
}
