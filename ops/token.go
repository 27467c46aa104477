package ops

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"symkeep/internal/api"
	"symkeep/internal/auth/access"
	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/internal/render"
	"symkeep/internal/render/remedy"
)

func tokenCommand(env Env) *cobra.Command {
	c := Group("token", "manage access tokens", tokenCreate(env), tokenList(env), tokenRevoke(env))
	c.Long = "Manage the tokens that users, build jobs and debuggers use to authenticate. Run\n" +
		"`symkeep cluster access` to see which requests require one.\n\n" +
		"To create the first token or replace a lost one, run these commands on a node with --data-dir\n" +
		"instead of --server. This works without a token if you are root or own the data directory."
	return c
}

func tokenCreate(env Env) *cobra.Command {
	var r remote
	var role string
	var req api.TokenRequest
	var expires lifetime
	c := &cobra.Command{
		Use:   "create --role reader|push-only|pusher|operator LABEL",
		Short: "create a token and print its secret",
		Long: "Create an access token and print its secret to standard output. Save the secret, because it\n" +
			"cannot be shown again. Use LABEL to record who or what the token is for.\n\n" +
			"Roles:\n" +
			"  debugger   download symbols and sources; use it in a debugger's settings\n" +
			"  reader     also view packages and the cluster's status; give each person one for `symkeep login`\n" +
			"  push-only  also push, pin and check releases, but read only public sources; use it for CI jobs\n" +
			"  pusher     also unpin, delete and purge packages, and read source files\n" +
			"  operator   full access\n\n" +
			"Use --product to create a scoped token, which can read and change only those products. A pusher\n" +
			"also reads the product system. Use --no-sources to deny readers and debuggers access to source\n" +
			"files.\n\n" +
			"Tokens remain valid until they are revoked, unless you set --expires.\n\n" +
			"This command requires the operator role. If your operator allows it, you can create a read-only\n" +
			"token for yourself on the web interface's Connect page, after logging in with single sign-on.",
		Example: "  symkeep token create --data-dir /var/lib/symkeep --role operator admin\n" +
			"  symkeep token create --role push-only --product app --expires 90d nightly\n" +
			"  symkeep token create --role reader alice",
		Args: Args(1, 1, "one LABEL"),
		RunE: func(cmd *cobra.Command, args []string) error {
			req.Label, req.Lifetime = args[0], expires.Milliseconds()
			if role == debuggerRole {
				role, req.Debugger = "", true
			}
			if role == "" && !req.Debugger {
				return errmsg.New(ErrUsage, remedy.Say("set --role to reader, pusher or operator, or to push-only for CI jobs"), "no role given")
			}
			var err error
			if req.Role, err = catalog.ParseRole(cmp.Or(role, string(catalog.RoleReader))); err != nil {
				return Usage("--role: %w", err)
			}
			if req.Products, err = catalog.ParseGrantedProducts(req.Products...); err != nil {
				return Usage("--product %w", err)
			}
			return r.createToken(cmd.Context(), env, req)
		},
	}
	r.localFlags(c.Flags())
	f := c.Flags()
	f.StringVar(&role, "role", "", "grant this `ROLE`: debugger, reader, push-only, pusher or operator")
	f.StringArrayVar(&req.Products, "product", nil, "allow access only to `PRODUCT[,PRODUCT]` (default: all)")
	f.BoolVar(&req.NoSources, "no-sources", false, "deny a reader access to source files")
	f.BoolVar(&req.Debugger, "debugger", false, "the same as --role debugger")
	f.Var(&expires, "expires", "expire the token after `TIME`, such as 90d, 12w or 36h (default never)")
	return c
}

func (r *remote) createToken(ctx context.Context, env Env, req api.TokenRequest) error {
	t, err := Send(ctx, &r.Servers, (*api.Client).CreateToken, req)
	if err != nil {
		return err
	}
	if t.Warning != "" {
		render.Wrap(env.Stderr, "warning: ", t.Warning)
	}
	render.WriteHints(env.Stderr, t.LimitHints)
	render.Wrap(env.Stderr, "", fmt.Sprintf("token %s (%s): %s, %s; store the secret now, because it cannot be shown again", t.ID, t.Label, grantText(t.Token), expiryText(t.Token)))
	return Printer{env, r.json}.Line(t, "%s", t.Secret)
}

// debuggerRole is how commands show a debugger token, so --role accepts it too.
const debuggerRole = "debugger"

func grantText(t api.Token) string {
	text := string(t.Role)
	if t.Debugger {
		text = debuggerRole
	}
	if len(t.Products) > 0 {
		text += " of " + strings.Join(t.Products, ", ")
	}
	if t.NoSources {
		text += " without sources"
	}
	if len(t.PusherOf) > 0 {
		text += "; pusher of " + strings.Join(t.PusherOf, ", ")
	}
	return text
}

func expiryText(t api.Token) string {
	switch {
	case t.Expires.IsZero():
		return "valid until it is revoked"
	case t.Expired:
		return "expired " + render.Stamp(t.Expires)
	}
	return "valid until " + render.Stamp(t.Expires)
}

func tokenList(env Env) *cobra.Command {
	var r remote
	c := &cobra.Command{
		Use:   "list",
		Short: "list the tokens, without their secrets",
		Long: "List access tokens. The LAST USED column is accurate to within about an hour. Expired tokens\n" +
			"remain listed for 30 days, except for CI job tokens, which disappear when they expire.",
		Example: "  symkeep token list\n  symkeep token list --json | jq -r 'select(.used_at == null).id'",
		Args:    Args(0, 0, ""),
		RunE: func(cmd *cobra.Command, _ []string) error {
			list, err := Ask(cmd.Context(), &r.Servers, (*api.Client).Tokens)
			if err != nil {
				return err
			}
			return r.writeTokens(env, list.Tokens)
		},
	}
	r.localFlags(c.Flags())
	return c
}

func (r *remote) writeTokens(env Env, tokens []api.Token) error {
	w, now := env.Stdout, time.Now()
	rows := [][]string{{"ID", "LABEL", "ROLE", "CREATED", "LAST USED", "EXPIRES", "CREATOR"}}
	hasOwners := slices.ContainsFunc(tokens, func(t api.Token) bool { return t.Owner != "" })
	if hasOwners {
		rows[0] = append(rows[0], "OWNER")
	}
	for _, t := range tokens {
		if r.json {
			if err := render.WriteJSON(env.Stdout, t); err != nil {
				return err
			}
			continue
		}
		expires := "never"
		switch {
		case t.Expired:
			expires = "expired " + render.When(w, t.Expires, now)
		case !t.Expires.IsZero():
			expires = render.When(w, t.Expires, now)
		}
		row := []string{t.ID, t.Label, grantText(t), render.When(w, t.Created, now), render.When(w, t.Used, now), expires, render.OrDash(t.Creator)}
		if hasOwners {
			row = append(row, render.OrDash(render.OwnerNames(t)))
		}
		rows = append(rows, row)
	}
	switch {
	case r.json:
		return nil
	case len(tokens) == 0:
		_, err := fmt.Fprintln(env.Stdout, "there are no tokens")
		return err
	}
	return render.Table(w, rows, "CREATOR", "CREATED")
}

func tokenRevoke(env Env) *cobra.Command {
	var r remote
	var owner string
	c := &cobra.Command{
		Use:   "revoke {ID|LABEL|SECRET... | --owner NAME}",
		Short: "revoke tokens immediately",
		Long: "Revoke tokens by ID, label or secret. If several valid tokens share a label, use the ID. Revoking\n" +
			"by secret is useful when a token has leaked, for example into a log.\n\n" +
			"When someone leaves, use --owner to revoke all their personal tokens and single sign-on sessions.",
		Example: "  symkeep token revoke nightly\n  symkeep token revoke 3fa90c11d2e4 --data-dir /var/lib/symkeep\n  symkeep token revoke --owner ann@example.org",
		Args: func(cmd *cobra.Command, args []string) error {
			if owner != "" {
				return Args(0, 0, "")(cmd, args)
			}
			return Args(1, -1, "one or more IDs or LABELs")(cmd, args)
		},
		RunE: func(cmd *cobra.Command, args []string) error {
			names, err := withoutSecrets(args)
			if err != nil {
				return err
			}
			out, err := Send(cmd.Context(), &r.Servers, (*api.Client).RevokeTokens, api.RevokeRequest{Tokens: names, Owner: owner})
			if err != nil {
				return err
			}
			return Printer{env, r.json}.Print(out, func(w io.Writer) error { return writeRevoked(w, out) })
		},
	}
	r.localFlags(c.Flags())
	c.Flags().StringVar(&owner, "owner", "", "revoke all tokens of the single sign-on user with this `NAME` or address, as shown by token list")
	c.Flags().SetAnnotation("owner", OnlyTyped, nil)
	AcceptYes(c.Flags())
	return c
}

// withoutSecrets returns names of tokens with the id in place of each secret, so that no error and no log repeats it.
func withoutSecrets(names []string) ([]string, error) {
	names = slices.Clone(names)
	for i, name := range names {
		if !access.IsSecret(name) {
			continue
		}
		if _, err := access.ParseSecret(name); err != nil {
			return nil, Usage("%w", err)
		}
		names[i] = catalog.Token{Hash: access.Hash(name)}.ID()
	}
	return names, nil
}

func writeRevoked(w io.Writer, out api.RevokeResponse) error {
	operator := false
	for _, t := range out.Revoked {
		operator = operator || t.Role == catalog.RoleOperator
		if err := render.Wrap(w, "", fmt.Sprintf("revoked token %s (%s)", t.ID, t.Label)); err != nil {
			return err
		}
	}
	if operator && out.Operators == 0 {
		return render.Wrap(w, "", "no operator tokens remain: to create one, run `symkeep token create --data-dir DIR --role operator LABEL` on a node")
	}
	return nil
}
