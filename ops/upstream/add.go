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
	"symkeep/internal/render"
	"symkeep/internal/symfile"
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
		Short: "add a public server by its name, or any server by its URL",
		Long: "Without a URL, NAME is one of the presets\n" + catalog.PresetNames() + ".\n\n" +
			"A request contains the name of a file. Nodes never send a private name, unless --only matches it.\n" +
			"A name is private if the cluster has ever had debug information for it: app.pdb makes app.exe\n" +
			"private too. Block the names of programs that were never pushed with --never. In a PATTERN, *\n" +
			"stands for any text, case does not count, and the extension may be left out.\n\n" +
			"--own is for your former server, or the main site. Nodes ask it for every name and for sources,\n" +
			"with the paths of SymSrv and debuginfod. Limited tokens cannot read it.\n\n" +
			"Secrets are stored only on the nodes. --secret is the name of a secret in the file that each\n" +
			"node reads with --upstream-secrets. Add it there first.",
		Example: "  symkeep upstream add microsoft --never 'acme*' --server https://symbols:8480\n" +
			"  symkeep upstream add debian --server https://symbols:8480\n" +
			"  symkeep upstream add former https://old.example.org/symbols --own --server https://symbols:8480\n" +
			"  symkeep upstream add sdk https://symbols.example.org/store --only 'sdk*' --secret sdk --server https://symbols:8480",
		Args: ops.Args(1, 2, "a NAME, and a URL unless the NAME is a preset"),
		RunE: func(cmd *cobra.Command, args []string) error {
			for name, patterns := range map[string][]string{"only": a.Only, "never": a.Never} {
				if cmd.Flags().Changed(name) && len(patterns) == 0 { // as from an unset shell variable
					return ops.Usage("--%s is empty, wanted a PATTERN", name)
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
	f.StringVar(&a.protocol, "protocol", "", "`PROTOCOL` of the server: symsrv, debuginfod or breakpad (default symsrv, or debuginfod if the host name begins with it)")
	f.BoolVar(&a.Own, "own", false, "the server is yours: ask it for private names and sources, in all protocols, and hide it from limited tokens")
	f.StringSliceVar(&a.Only, "only", nil, "send only names that match a `PATTERN`, even if they are private; may be repeated")
	f.StringSliceVar(&a.Never, "never", nil, "never send names or source paths that match a `PATTERN`; may be repeated")
	f.StringSliceVar(&a.kinds, "kind", nil, "`KIND[,KIND]` of files to ask for: "+catalog.JoinKinds(catalog.ProtocolSymSrv.Kinds())+" (default all, or those of the preset)")
	f.BoolVar(&a.ForbiddenIsMiss, "forbidden-is-miss", false, "the server answers 403 for a missing file, as buckets do")
	f.BoolVar(&a.NeedsChecksum, "needs-checksum", false, "ask only for portable PDBs whose checksum the debugger sends, as the servers of GitLab and NuGet require")
	f.StringSliceVar(&a.AllowHosts, "allow-host", nil, "follow redirects of the server to `HOST[:PORT]`, even if its address is private; may be repeated")
	f.BoolVar(&a.Redirect, "redirect", false, "redirect a debugger to the server if the first download of a file takes long; the debugger then gets an unverified file")
	f.StringVar(&a.authorityFile, "authority", "", "`FILE` with a CA certificate that nodes trust for this server")
	f.StringVar(&a.Secret, "secret", "", "`NAME` of the secret for the server, which is USER:PASSWORD or a bearer token")
	f.StringVar(&a.Proxy, "proxy", "", "`URL` of an HTTP or SOCKS5 proxy (default HTTPS_PROXY and HTTP_PROXY of each node)")
	f.StringVar(&a.ProxySecret, "proxy-secret", "", "`NAME` of the secret for the proxy, which is USER:PASSWORD")
	f.BoolVar(&a.Replace, "replace", false, "replace all settings of an upstream with this name")
	ops.AcceptYes(f)
	for _, name := range []string{"own", "only", "allow-host", "secret", "replace"} { // a variable of a CI job must not release names or hosts, or be sent as the name of a secret
		f.SetAnnotation(name, ops.OnlyTyped, nil)
	}
	return c
}

// complete makes the request. It refuses a wrong one before a password in its URL can reach a server.
func (a *addFlags) complete(args []string) (err error) {
	switch {
	case strings.Contains(args[0], "://"):
		return ops.Usage("the first argument is a URL, wanted a NAME in front of it")
	case len(args) == 2 && strings.TrimSpace(args[1]) == "": // as from an unset shell variable, which must not select a public server
		return ops.Usage("the URL is empty: leave it out to use a preset")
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
	if a.NeedsChecksum && !a.HasKind(catalog.SymbolPortablePDB) {
		return ops.Usage("only portable PDBs have a checksum, and this upstream has none: leave out --needs-checksum, or change --kind or --protocol")
	}
	return nil
}

// readAuthority returns only the certificates in a file, because it may also contain a private key.
func readAuthority(path string) (string, error) {
	text, err := symfile.ReadCertificates(path)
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
		return "", fmt.Errorf("%s: no certificate found, wanted lines from -----BEGIN CERTIFICATE----- on, or DER", path)
	}
	return string(certificates), nil
}

func writeAdded(w io.Writer, u catalog.Upstream) error {
	fmt.Fprintf(w, "upstream %s is added: %s (%s)\n", u.Name, u.URL, u.Protocol)
	for _, line := range u.Details() {
		render.Wrap(w, "  ", line)
	}
	if !u.Own && u.Protocol != catalog.ProtocolDebuginfod && len(u.Only)+len(u.Offers)+len(u.Never) == 0 {
		render.Wrap(w, "note: ", "this server will see the names of your programs whose symbols were never pushed; --never blocks names")
	}
	if !u.Own && u.Secret == "" && !u.IsPreset() {
		render.Wrap(w, "note: ", "every token can read the files of this server; if it is yours, add --own --replace")
	}
	return render.Wrap(w, "next: ", "symkeep upstream test "+u.Name)
}
