package ops

import (
	"cmp"
	"context"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net/url"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"symkeep/internal/api"
	"symkeep/internal/auth/access"
	"symkeep/internal/auth/nodeauth"
	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/internal/render"
	"symkeep/internal/render/remedy"
)

func loginCommand(env Env) *cobra.Command {
	l := loggingIn{env: env}
	c := &cobra.Command{
		Use:   "login URL[,URL]",
		Short: "log in to a server and save the credentials",
		Long: "Log in once so that other commands do not need --server or a token. The command verifies your\n" +
			"token and saves it in your configuration directory, replacing any previous login. The saved token\n" +
			"is only ever sent to the URLs that you list here.\n\n" +
			"You are prompted for the token, unless you provide it through standard input, --token-file or\n" +
			"SYMKEEP_TOKEN. Flags and environment variables always override the saved login. Use a reader token,\n" +
			"or a debugger token if you only download symbols and sources.\n\n" +
			"If this machine does not trust the server's certificate, the command shows the CA fingerprint and\n" +
			"asks you to confirm it. Compare it with the fingerprint in a node's log. In scripts, pass\n" +
			"--fingerprint or --ca instead.",
		Example: "  symkeep login https://symbols:8480\n" +
			"  symkeep login https://sym1:8480,https://sym2:8480,https://sym3:8480\n" +
			"  symkeep login https://symbols:8480 --ca ca.crt --token-file token",
		Args: Args(0, 1, "one URL, or a comma-separated list"),
		RunE: func(cmd *cobra.Command, args []string) error {
			other := l.urls
			if len(args) > 0 {
				l.urls = strings.Split(args[0], ",")
			}
			if err := l.run(cmd.Context()); err != nil {
				return err
			}
			if cmd.Flags().Changed("server") && slices.ContainsFunc(other, func(s string) bool { return !l.next.covers(s) }) {
				return render.Wrap(env.Stderr, "note: ", "SYMKEEP_SERVER or the configuration file specifies a different server, which takes precedence over this login")
			}
			return nil
		},
	}
	l.flags(c.Flags())
	c.Flags().Lookup("server").Hidden = true // the same as URL
	c.Flags().StringVar(&l.fingerprint, "fingerprint", "", "trust the server's CA certificate without prompting if it has this `SHA256` fingerprint")
	return c
}

// loggingIn is one run of `symkeep login`.
type loggingIn struct {
	remote
	env         Env
	fingerprint string
	next        Login // to be stored
}

// A loginResult is the JSON output of login and logout.
type loginResult struct {
	Servers     []string `json:"servers"`
	File        string   `json:"file"`
	Fingerprint string   `json:"fingerprint,omitempty"` // of the authority that the server has shown
	*api.Identity
}

func (l *loggingIn) run(ctx context.Context) (err error) {
	switch {
	case len(l.urls) == 0:
		return errmsg.New(ErrUsage, remedy.Say("pass a node's URL, such as https://symbols:8480"), "no URL given")
	case l.env.LoginFile == "":
		return errmsg.New(nil, remedy.Say("set SYMKEEP_CONFIG_DIR to choose where the login is saved"), "this user has no configuration directory")
	case l.fingerprint != "":
		if l.fingerprint, err = nodeauth.ParseFingerprint(l.fingerprint); err != nil {
			return Usage("%w", err)
		}
	}
	if l.next.Token, l.next.Authority, err = l.credentials(); err != nil {
		return err
	}
	for _, s := range l.urls {
		server := loginURL(s)
		if base, secret, ok := strings.Cut(server, "/t/"); ok && access.IsSecret(secret) { // pasted from a debugger's settings
			server, l.next.Token = base, secret
		}
		l.next.Servers = append(l.next.Servers, server)
	}
	if l.next.Token != "" {
		if err := l.checkHTTPS(); err != nil {
			return err
		}
	}
	result := loginResult{Servers: l.next.shown(), File: l.env.LoginFile}
	if result.Fingerprint, err = l.chooseAuthority(ctx); err != nil {
		return err
	}
	who, err := l.chooseToken(ctx)
	if err != nil {
		return err
	}
	if err := l.next.write(l.env.LoginFile); err != nil {
		return fmt.Errorf("save the login: %w", err)
	}
	result.Identity = &who
	return Printer{l.env, l.json}.Print(result, result.writeText)
}

// loginURL returns the server that the user means. Without a scheme, another machine gets https, because tokens need it.
func loginURL(typed string) string {
	s := serverURL(typed)
	if u, err := url.Parse(s); err == nil && s != "" && !strings.Contains(typed, "://") && !catalog.IsLoopback(u.Hostname()) {
		s = "https" + strings.TrimPrefix(s, "http")
	}
	return s
}

// renews reports whether the previous login was stored for all servers of the next one.
func (l *loggingIn) renews() bool {
	return !slices.ContainsFunc(l.next.Servers, func(s string) bool { return !l.login.covers(s) })
}

// chooseAuthority decides whether the login needs an authority, and which one. It returns the fingerprint of the authority
// that the server shows, or "" for plain HTTP.
func (l *loggingIn) chooseAuthority(ctx context.Context) (fingerprint string, err error) {
	shown, err := Ask(ctx, Login{Servers: l.next.Servers}.servers(l.dial), (*api.Client).Authority)
	switch {
	case err != nil:
		return "", err
	case shown.Certificate == nil && l.fingerprint != "":
		return "", Usage("--fingerprint requires an https:// URL")
	case shown.Certificate == nil:
		return "", nil
	}
	fingerprint = nodeauth.Fingerprint(shown.Certificate)
	switch {
	case l.fingerprint != "" && l.fingerprint != fingerprint:
		return "", &ExitError{ExitRefused, errmsg.New(nil, remedy.Say("check the URL and the fingerprint in a node's log"),
			"the server's CA certificate has the fingerprint %s, expected %s", fingerprint, l.fingerprint)}
	case shown.Trusted || l.next.Authority != "":
		return fingerprint, nil
	case l.renews() && l.fingerprint == "" && strings.Contains(l.login.Authority, string(nodeauth.PEM(shown.Certificate))):
		l.next.Authority = l.login.Authority
		return fingerprint, nil
	case l.fingerprint == "":
		err = l.confirmAuthority(ctx, shown.Certificate)
	}
	l.next.Authority = string(nodeauth.PEM(shown.Certificate))
	return fingerprint, err
}

func (l *loggingIn) confirmAuthority(ctx context.Context, cert *x509.Certificate) error {
	if l.env.Terminal == nil {
		return errmsg.New(ErrUsage, remedy.Say("compare its fingerprint with the one in a node's log, then run the command again with --fingerprint %s", nodeauth.Fingerprint(cert)),
			"this machine does not trust the server's CA certificate")
	}
	if l.renews() && l.login.Authority != "" {
		fmt.Fprintln(l.env.Stderr, "The CA certificate has changed since your last login. This should only happen\n"+
			"if the cluster key was replaced.")
	}
	fmt.Fprintf(l.env.Stderr, "This machine does not trust the server's CA certificate:\n\n"+
		"  name         %s\n"+
		"  fingerprint  %s\n\n"+
		"Compare the fingerprint with the one in a node's log, or ask an operator.\n", render.CleanLine(cert.Subject.CommonName), nodeauth.Fingerprint(cert))
	return l.env.confirm(ctx, "Trust this CA for this server?")
}

// chooseToken asks the user for a token if the server needs one and no flag or variable has one. It returns what the
// login allows.
func (l *loggingIn) chooseToken(ctx context.Context) (api.Identity, error) {
	who, err := l.identify(ctx)
	if l.next.Token != "" || err != nil && !errors.Is(err, api.ErrRefused) {
		return who, err
	}
	previous, prompt := "", "Token: "
	if l.renews() && l.login.Token != "" {
		previous, prompt = l.login.Token, "Token (press Enter to keep the saved one): "
	}
	if err == nil && !l.isRefusedAnywhere(ctx) { // the cluster is open, or this is a CI job; the stored token stays if it is still valid
		l.next.Token = previous
		owner, err := l.identify(ctx)
		if errors.Is(err, api.ErrRefused) {
			l.next.Token, owner, err = "", who, nil
		}
		isAnonymous := err == nil && l.next.Token == "" && owner.Label == ""
		if isAnonymous && l.settings(ctx).Access.ClosesSources() {
			return l.offerToken(ctx, owner)
		}
		return owner, err
	}
	if err := l.checkHTTPS(); err != nil {
		return who, err
	}
	getToken := remedy.Say("ask an operator to run `symkeep token create --role reader NAME`")
	if page := l.tokenPage(ctx); page != "" {
		getToken = remedy.Say("run the command again, and enter the token from that page")
		fmt.Fprintf(l.env.Stderr, "To create a token, log in with single sign-on at %s\n", page)
	}
	typed, err := l.env.ReadSecret(ctx, prompt)
	if err != nil {
		return who, err
	}
	if l.next.Token = cmp.Or(typed, previous); l.next.Token == "" {
		return who, &ExitError{ExitRefused, errmsg.New(nil, getToken, "no token given, but the server requires one")}
	}
	return l.identify(ctx)
}

// offerToken asks for a token that only `symkeep debug` needs, because the API is open. Without one, the login stays anonymous.
func (l *loggingIn) offerToken(ctx context.Context, anonymous api.Identity) (_ api.Identity, err error) {
	do := "log in again and enter one"
	if l.checkHTTPS() != nil {
		do = "log in again with an https:// URL"
	} else if l.next.Token, err = l.env.ReadSecret(ctx, "Token for `symkeep debug` (press Enter to skip): "); err != nil {
		return anonymous, err
	}
	if l.next.Token != "" {
		return l.identify(ctx)
	}
	return anonymous, render.Wrap(l.env.Stderr, "note: ", "`symkeep debug` needs a token on this server: "+do)
}

// settings returns the zero value after an error, because they only decide about an optional question.
func (l *loggingIn) settings(ctx context.Context) api.ClientSettings {
	settings, _ := Ask(ctx, l.next.servers(l.dial), (*api.Client).ClientSettings)
	return settings
}

// tokenPage returns the URL at which people create their own tokens, or "" if the server has no single sign-on.
func (l *loggingIn) tokenPage(ctx context.Context) string {
	page, _ := Ask(ctx, l.next.servers(l.dial), func(c *api.Client, ctx context.Context) (string, error) { // an error only costs the hint
		settings, err := c.ClientSettings(ctx)
		if !settings.SingleSignOn {
			return "", err
		}
		return c.Base() + "/ui/connect", nil
	})
	return page
}

// identify returns what the next login allows. If it has a token, the server records the login.
func (l *loggingIn) identify(ctx context.Context) (api.Identity, error) {
	if l.next.Token == "" {
		return Ask(ctx, l.next.servers(l.dial), (*api.Client).Identity)
	}
	return Ask(ctx, l.next.servers(l.dial), (*api.Client).LogIn)
}

// isRefusedAnywhere reports whether one of several servers wants a token. A node that has not joined its cluster yet wants none.
func (l *loggingIn) isRefusedAnywhere(ctx context.Context) (refused bool) {
	const limit = 3 * time.Second // for each server, because some may be down
	if len(l.next.Servers) > 1 {
		_ = l.next.servers(l.dial).Try(ctx, limit, func(ctx context.Context, c *api.Client) (bool, error) {
			_, err := c.Identity(ctx)
			refused = errors.Is(err, api.ErrRefused)
			return refused, nil
		})
	}
	return refused
}

// checkHTTPS returns an error if a token may not be sent to one of the servers, so that nobody types it in vain. That includes
// debugger tokens, because a login is used for source code.
func (l *loggingIn) checkHTTPS() error {
	clients, err := l.next.servers(l.dial).Clients()
	for _, c := range clients {
		if err := c.CheckPrivate(); err != nil {
			return Usage("%w", err)
		}
	}
	return err
}

func (r loginResult) writeText(w io.Writer) error {
	as := "without a token"
	if r.Label != "" {
		as = fmt.Sprintf("as %s (%s)", r.Label, roleText(*r.Identity))
	}
	text := fmt.Sprintf("logged in to %s %s\n", strings.Join(r.Servers, ", "), as)
	if r.Fingerprint != "" {
		text += "fingerprint  " + r.Fingerprint + "\n"
	}
	_, err := io.WriteString(w, render.Clean(text+"stored in    "+r.File+"\n"))
	return err
}

func logoutCommand(env Env) *cobra.Command {
	var json bool
	c := &cobra.Command{
		Use:   "logout",
		Short: "delete the saved login",
		Long: "Delete the server address, CA certificate and token saved by `symkeep login`. The token itself\n" +
			"remains valid until it expires or an operator revokes it.",
		Example: "  symkeep logout",
		Args:    Args(0, 0, ""),
		RunE: func(*cobra.Command, []string) error {
			l, _ := ReadLogin(env.LoginFile) // a damaged file is deleted, too
			out, result := Printer{env, json}, loginResult{Servers: append([]string{}, l.shown()...), File: env.LoginFile}
			switch err := os.Remove(env.LoginFile); {
			case env.LoginFile == "" || errors.Is(err, fs.ErrNotExist):
				return out.Line(result, "you are not logged in")
			case err != nil:
				return err
			}
			return out.Line(result, "logged out: deleted %s", env.LoginFile)
		},
	}
	JSONFlag(c.Flags(), &json)
	return c
}
