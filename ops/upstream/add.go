package upstream

import (
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"io"
	"strings"

	"github.com/spf13/cobra"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/internal/render"
	"symkeep/internal/render/remedy"
	"symkeep/internal/sys/textfile"
	"symkeep/ops"
)

// addFlags has the values of the flags that describe an upstream.
type addFlags struct {
	api.AddUpstreamRequest
	protocol, authorityFile string
	kinds                   []string
}

func addCommand(env ops.Env) *cobra.Command {
	var r remote
	var a addFlags
	c := &cobra.Command{
		Use:   "add NAME [URL]",
		Short: "add a public or internal symbol server as an upstream",
		Long: "Add a symbol server to query for files that the cluster does not have. Pass a name and URL, or\n" +
			"just the name of one of these presets:\n" + catalog.PresetNames() + ".\n\n" +
			"Requests reveal file names, so the names of your pushed files are sent only if they match --only.\n" +
			"Nodes cannot recognize the names of binaries that were never pushed, so a third-party server that\n" +
			"is queried by name needs --never or --only, unless its preset has patterns. Patterns are\n" +
			"case-insensitive, * is a wildcard, and the file extension is optional.\n\n" +
			"Use --own for an internal server, such as your previous symbol server or your main site. Nodes\n" +
			"query it for all names and for source files, using both SymSrv and debuginfod paths. Scoped\n" +
			"tokens cannot read its files.\n\n" +
			"Secrets are stored only on the nodes. Add the secret to each node's --upstream-secrets file, then\n" +
			"pass its name with --secret. Debuggers then need a token for that server's files, unless you add\n" +
			"--allow-anonymous.",
		Example: "  symkeep upstream add microsoft --never 'acme*'\n" +
			"  symkeep upstream add debian\n" +
			"  symkeep upstream add former https://old.example.org/symbols --own\n" +
			"  symkeep upstream add sdk https://symbols.example.org/store --only 'sdk*' --secret sdk",
		Args: ops.Args(1, 2, "a NAME, and a URL unless the NAME is a preset"),
		RunE: func(cmd *cobra.Command, args []string) error {
			for name, patterns := range map[string][]string{"only": a.Only, "never": a.Never} {
				if cmd.Flags().Changed(name) && len(patterns) == 0 { // as from an unset shell variable
					return ops.Usage("--%s is empty: expected a PATTERN", name)
				}
			}
			if err := a.complete(args); err != nil {
				return err
			}
			list, err := ops.Send(cmd.Context(), &r.Servers, (*api.Client).AddUpstream, a.AddUpstreamRequest)
			if err != nil {
				return err
			}
			return r.printer(env).Print(list, func(w io.Writer) error { return writeAdded(w, a.Upstream) })
		},
	}
	r.flags(c.Flags())
	f := c.Flags()
	f.StringVar(&a.protocol, "protocol", "", "query the server using `PROTOCOL`: symsrv, debuginfod or breakpad (default: symsrv, unless the hostname starts with debuginfod)")
	f.BoolVar(&a.Own, "own", false, "treat the server as internal: query it for private names and sources using all protocols, and hide it from scoped tokens")
	f.StringSliceVar(&a.Only, "only", nil, "send only names that match a `PATTERN`, even if they are private; may be repeated")
	f.StringSliceVar(&a.Never, "never", nil, "never send names or source paths that match a `PATTERN`; may be repeated")
	f.StringSliceVar(&a.kinds, "kind", nil, "request only these file types (`KIND[,KIND]`): "+catalog.JoinKinds(catalog.ProtocolSymSrv.Kinds())+" (default: the preset's types, or all)")
	f.BoolVar(&a.ForbiddenIsMiss, "forbidden-is-miss", false, "treat a 403 response as a missing file, which is common for storage buckets")
	f.BoolVar(&a.NeedsChecksum, "needs-checksum", false, "request portable PDBs only if the debugger sends a checksum, as GitLab and NuGet require")
	f.StringSliceVar(&a.AllowHosts, "allow-host", nil, "follow redirects to `HOST[:PORT]` even if it has a private address; may be repeated")
	f.BoolVar(&a.Redirect, "redirect", false, "redirect debuggers to the upstream if the first download is slow; they then receive an unverified file")
	f.StringVar(&a.authorityFile, "authority", "", "trust the CA certificate in `FILE` for this server")
	f.StringVar(&a.Secret, "secret", "", "authenticate with the secret called `NAME`, which contains USER:PASSWORD or a bearer token")
	f.BoolVar(&a.AllowAnonymous, "allow-anonymous", false, "serve this server's symbols to debuggers without a token, although it needs a secret")
	f.StringVar(&a.Proxy, "proxy", "", "connect through the HTTP or SOCKS5 proxy at `URL` (default: each node's HTTPS_PROXY or HTTP_PROXY)")
	f.StringVar(&a.ProxySecret, "proxy-secret", "", "authenticate to the proxy with the secret called `NAME`, which contains USER:PASSWORD")
	f.BoolVar(&a.Replace, "replace", false, "overwrite an existing upstream with the same name")
	ops.AcceptYes(f)
	for _, name := range []string{"own", "only", "allow-host", "secret", "allow-anonymous", "replace"} { // a variable of a CI job must not release names or hosts, or be sent as the name of a secret
		f.SetAnnotation(name, ops.OnlyTyped, nil)
	}
	return c
}

// complete makes the request. It refuses a wrong one before a password in its URL can reach a server.
func (a *addFlags) complete(args []string) (err error) {
	switch {
	case strings.Contains(args[0], "://"):
		return errmsg.New(ops.ErrUsage, remedy.Say("put a NAME before it"), "the first argument is a URL")
	case len(args) == 2 && strings.TrimSpace(args[1]) == "": // as from an unset shell variable, which must not select a public server
		return errmsg.New(ops.ErrUsage, remedy.Say("leave it out to use a preset"), "the URL is empty")
	}
	a.Name, a.URL, a.Protocol = args[0], strings.Join(args[1:], ""), catalog.Protocol(a.protocol)
	for _, k := range a.kinds {
		a.Kinds = append(a.Kinds, catalog.SymbolKind(strings.ToLower(strings.TrimSpace(k))))
	}
	if a.authorityFile != "" {
		if a.Authority, err = readAuthority(a.authorityFile); err != nil {
			return ops.Usage("--authority: %w", err)
		}
	}
	if a.Upstream, err = a.Complete(); err != nil {
		return ops.Usage("%w", err)
	}
	if err := a.CheckChecksum(); err != nil {
		return ops.Usage("%w", err)
	}
	return nil
}

// readAuthority returns only the certificates in a file, because it may also contain a private key.
func readAuthority(path string) (string, error) {
	text, err := textfile.ReadCertificates(path)
	if err != nil {
		return "", err
	}
	var certificates []byte
	for block, rest := pem.Decode(text); block != nil; block, rest = pem.Decode(rest) {
		if _, err := x509.ParseCertificate(block.Bytes); err == nil {
			certificates = append(certificates, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: block.Bytes})...)
		}
	}
	if certificates == nil {
		return "", fmt.Errorf("%s: no certificate found, expected PEM (-----BEGIN CERTIFICATE-----) or DER format", path)
	}
	return string(certificates), nil
}

func writeAdded(w io.Writer, u catalog.Upstream) error {
	fmt.Fprintf(w, "upstream %s was added: %s (%s)\n", u.Name, u.URL, u.Protocol)
	for _, line := range u.Details() {
		render.Wrap(w, "  ", line)
	}
	if !u.Own && u.Secret == "" && !u.IsPreset() {
		render.Wrap(w, "note: ", "every token can read files from this server; if it is internal, run the command again with --own --replace")
	}
	return render.Wrap(w, "next: ", "symkeep upstream test "+u.Name)
}
