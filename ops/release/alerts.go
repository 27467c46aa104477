package release

import (
	"github.com/spf13/cobra"

	"symkeep/internal/api"
	"symkeep/internal/render"
	"symkeep/ops"
)

func alertsCommand(env ops.Env) *cobra.Command {
	const flag = "main-gaps"
	c := &cobra.Command{
		Use:   "alerts PRODUCT",
		Short: "show or change whether gaps on the main branch turn a product red",
		Long: "If your main branch pushes only what has changed, every build lacks files that the previous one had.\n" +
			"Turn off the alerts for such gaps with --main-gaps off. Failed pushes and pinned releases still turn\n" +
			"red, and `release check` still reports every gap.",
		Example: "  symkeep release alerts shop\n  symkeep release alerts shop --main-gaps off",
		Args:    ops.Args(1, 1, "a PRODUCT"),
	}
	s := newSession(env, c)
	var setting string
	c.Flags().StringVar(&setting, flag, "", "turn the alerts for gaps on the main branch `on|off`")
	c.Flags().SetAnnotation(flag, ops.OnlyTyped, nil)
	c.RunE = func(cmd *cobra.Command, args []string) (err error) {
		alerts := api.ReleaseAlerts{Product: args[0], IgnoreMainGaps: setting == "off"}
		switch {
		case !cmd.Flags().Changed(flag):
			alerts, err = ops.Send(cmd.Context(), &s.servers, (*api.Client).ReleaseAlerts, alerts.Product)
		case setting == "on" || setting == "off":
			alerts, err = ops.Send(cmd.Context(), &s.servers, (*api.Client).SetReleaseAlerts, alerts)
		default:
			return ops.Usage("--%s must be on or off, not %.20q", flag, setting)
		}
		if err != nil {
			return explain(err)
		}
		s.warn(alerts.Warning)
		state := "on"
		if alerts.IgnoreMainGaps {
			state = "off"
		}
		return s.Line(alerts, "alerts for gaps on the main branch of %s are %s", render.Clean(alerts.Product), state)
	}
	return c
}
