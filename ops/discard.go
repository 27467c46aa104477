package ops

import (
	"context"

	"github.com/spf13/cobra"

	"symkeep/internal/api"
)

func packageDiscard(env Env) *cobra.Command {
	var r remote
	request := api.DeleteRequest{By: env.User}
	c := &cobra.Command{
		Use:   "discard ID",
		Short: "end an unfinished push, so that its version no longer waits for it",
		Long: "An open or interrupted push of binaries is a gap in its version. Discard it if you don't need its\n" +
			"files. If its job is still running, that push fails. This cannot be undone, but you can push again.\n" +
			"To find such packages, run `symkeep package list` with --state open or --state expired.",
		Example: "  symkeep package discard 01JD3Z8QGQ4T --reason 'wrong version'",
		Args:    Args(1, 1, "one package ID"),
		RunE: func(cmd *cobra.Command, args []string) error {
			id, err := r.packageID(cmd.Context(), args[0])
			if err != nil {
				return err
			}
			var status api.PackageStatus
			err = r.Do(cmd.Context(), func(ctx context.Context, c *api.Client) (err error) {
				if err = c.Discard(ctx, id, request); err == nil {
					status, err = c.Package(ctx, id, 0)
				}
				return err
			})
			if err != nil {
				return err
			}
			return Printer{env, r.json}.Line(status.Package, "discarded package %s of %s %s", id, status.Product, status.Version)
		},
	}
	r.flags(c.Flags())
	c.Flags().StringVar(&request.Reason, "reason", "", "reason to record with the package")
	AcceptYes(c.Flags())
	return c
}
