package ops

import (
	"cmp"
	"context"
	"io"

	"github.com/spf13/cobra"

	"symkeep/internal/api"
	"symkeep/internal/render"
)

// A whoamiResult is the JSON output of whoami.
type whoamiResult struct {
	Server string `json:"server"`
	api.Identity
}

func whoamiCommand(env Env) *cobra.Command {
	var r remote
	c := &cobra.Command{
		Use:     "whoami",
		Short:   "show the current server and your role",
		Example: "  symkeep whoami",
		Args:    Args(0, 0, ""),
		RunE: func(cmd *cobra.Command, _ []string) error {
			who, err := Ask(cmd.Context(), &r.Servers, func(c *api.Client, ctx context.Context) (whoamiResult, error) {
				id, err := c.Identity(ctx)
				return whoamiResult{c.Base(), id}, err
			})
			if err != nil {
				return err
			}
			return Printer{env, r.json}.Print(who, who.writeText)
		},
	}
	r.flags(c.Flags())
	r.AllowDebuggerToken()
	return c
}

func (r whoamiResult) writeText(w io.Writer) error {
	rows := [][]string{{"server", r.Server}, {"token", cmp.Or(r.Label, "none")}, {"role", roleText(r.Identity)}}
	for _, g := range r.AlsoReads {
		rows = append(rows, []string{"reader rule", grantText(api.Token{Role: g.Role, Products: g.Products, NoSources: g.NoSources})})
	}
	if !r.Expires.IsZero() {
		rows = append(rows, []string{"expires", render.Stamp(r.Expires)})
	}
	return render.Table(w, rows)
}

// roleText describes what a client may do.
func roleText(who api.Identity) string {
	return grantText(api.Token{Role: who.Role, Debugger: who.Debugger, Products: who.Products, NoSources: who.NoSources, PusherOf: who.PusherOf})
}
