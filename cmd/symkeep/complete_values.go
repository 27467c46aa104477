package main

import (
	"context"
	"fmt"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/internal/render"
	"symkeep/internal/validate"
	"symkeep/ops"
)

// completing is the command line that a shell wants to complete.
type completing struct {
	servers *ops.Servers
	flags   *pflag.FlagSet
	typed   string // the beginning of the value
}

// A value is one offer to the shell, with an optional description.
type value struct{ text, about string }

// A valueSource returns the values of one kind. It drops errors, because a shell cannot show them.
type valueSource func(context.Context, completing) []value

// flagValues has sources by the name of a flag, and placeholderValues by the placeholder in its help text.
var (
	flagValues = map[string]valueSource{
		"product": products,
		"version": ofPackages(func(p catalog.Package) string { return p.Version }),
		"branch":  ofPackages(func(p catalog.Package) string { return p.Labels[catalog.LabelBranch] }),
		"before":  packageIDs, "package": packageIDs,
		"allow": findingCodes, "deny": findingCodes,
		"state":      oneOf(catalog.States...),
		"role":       oneOf(catalog.RoleReader, catalog.RolePushOnly, catalog.RolePusher, catalog.RoleOperator),
		"on":         oneOf(catalog.OutcomeFailed, catalog.OutcomeFixed, catalog.OutcomeStuck, catalog.OutcomeGood),
		"format":     oneOf(catalog.FormatFull, catalog.FormatText, catalog.FormatTeams),
		"protocol":   oneOf(catalog.ProtocolSymSrv, catalog.ProtocolDebuginfod, catalog.ProtocolBreakpad),
		"kind":       oneOf(catalog.ProtocolSymSrv.Kinds()...),
		"require":    oneOf("lines", "stripped"),
		"per":        oneOf("product", "branch", "month"),
		"log-level":  oneOf("debug", "info", "warn", "error"),
		"log-format": oneOf("text", "json"),
	}
	placeholderValues = map[string]valueSource{"NODE": nodeNames, "ACCESS": oneOf(api.AccessOpen, api.AccessToken)}
)

// argumentValues returns the source for the arguments of a command, or nil. placeholders is the rest of its line of usage.
func argumentValues(c *cobra.Command, placeholders string) valueSource {
	switch path := strings.TrimPrefix(c.CommandPath(), "symkeep "); {
	case strings.Contains(placeholders, "NODE"):
		return nodeNames
	case strings.HasPrefix(path, "package ") && placeholders != "":
		return packageIDs
	case path == "findings":
		return findingCodes
	case path == "token revoke":
		return tokenLabels
	case path == "notify remove" || path == "notify test":
		return ruleNames
	case path == "upstream add":
		return presetNames
	case path == "upstream remove" || path == "upstream test":
		return upstreamNames
	}
	return nil
}

func oneOf[S ~string](words ...S) valueSource {
	return func(context.Context, completing) (values []value) {
		for _, w := range words {
			values = append(values, value{text: string(w)})
		}
		return values
	}
}

func findingCodes(context.Context, completing) (values []value) {
	for _, c := range validate.Checks() {
		values = append(values, value{c.Code, c.Summary})
	}
	return values
}

// Completion offers the ids of maxIDs packages, and the products, versions and branches of maxRecent.
const maxIDs, maxRecent = 30, 200

func packageIDs(ctx context.Context, c completing) (values []value) {
	found, _ := c.servers.PackagesWithPrefix(ctx, c.typed, maxIDs)
	for _, p := range found {
		values = append(values, value{string(p.ID), fmt.Sprintf("%s %s, %s", p.Product, p.Version, render.State(p.State))})
	}
	return values
}

// ofPackages offers a field of the newest packages. If the command line names one product, only its packages count.
func ofPackages(field func(catalog.Package) string) valueSource {
	return func(ctx context.Context, c completing) []value {
		product, _ := c.flags.GetString("product")
		return c.recent(ctx, product, field)
	}
}

func (c completing) recent(ctx context.Context, product string, field func(catalog.Package) string) (values []value) {
	page, _ := ops.Send(ctx, c.servers, (*api.Client).Packages, api.PackagesQuery{Product: product, Limit: maxRecent})
	for _, p := range page.Packages {
		values = append(values, value{text: field(p)})
	}
	return values
}

// products offers the products of the newest packages, and the largest products.
func products(ctx context.Context, c completing) []value {
	values := c.recent(ctx, "", func(p catalog.Package) string { return p.Product })
	all, _ := ops.Ask(ctx, c.servers, (*api.Client).Statistics)
	for _, p := range all.Products {
		values = append(values, value{text: p.Product})
	}
	return values
}

func nodeNames(ctx context.Context, c completing) (values []value) {
	cluster, _ := ops.Ask(ctx, c.servers, (*api.Client).Cluster)
	for _, n := range cluster.Nodes {
		values = append(values, value{n.Name, n.Role + ", " + n.State})
	}
	return values
}

func tokenLabels(ctx context.Context, c completing) (values []value) {
	list, _ := ops.Ask(ctx, c.servers, (*api.Client).Tokens)
	for _, t := range list.Tokens {
		values = append(values, value{t.Label, string(t.Role)})
	}
	return values
}

func ruleNames(ctx context.Context, c completing) (values []value) {
	list, _ := ops.Ask(ctx, c.servers, (*api.Client).NotifyRules)
	for _, r := range list.Rules {
		values = append(values, value{text: r.Name})
	}
	return values
}

func presetNames(context.Context, completing) (values []value) {
	for _, u := range catalog.Presets() {
		values = append(values, value{u.Name, u.URL})
	}
	return values
}

func upstreamNames(ctx context.Context, c completing) (values []value) {
	list, _ := ops.Ask(ctx, c.servers, (*api.Client).Upstreams)
	for _, u := range list.Upstreams {
		values = append(values, value{u.Name, u.URL})
	}
	return values
}
