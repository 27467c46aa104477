package node

import (
	"context"
	"slices"
	"time"

	"symkeep/internal/catalog"
	"symkeep/internal/sys/sleep"
	"symkeep/node/internal/settings"
)

func (n *Node) settings() catalog.Settings { return n.fsm.Settings() }

func (n *Node) settingsFiles() *settings.Service {
	return &settings.Service{
		Catalog: n.fsm, Cluster: n.leader, Logger: n.log, AwaitVisible: n.locator.AwaitVisible,
		Tokens: n.tokenRegistry, Retention: n.retainer, Upstreams: n.upstreamSettings(), Backups: n.backups,
	}
}

// settingsPoll is how often this node looks whether it has the catalog of a cluster.
const settingsPoll = 500 * time.Millisecond

// runSettingsCheck compares the flags of this node with the committed settings,
// which rule.
func (n *Node) runSettingsCheck(ctx context.Context) error {
	for sleep.For(ctx, settingsPoll) {
		if n.fsm.ClusterID() == "" {
			continue
		}
		for _, d := range settingsDiffer(n.cfg.Settings, n.settings(), n.cfg.SettingsGiven) {
			n.log.Warn("ignoring a flag that differs from the cluster setting", "flag", d)
		}
		return nil
	}
	return nil
}

func settingsDiffer(mine, ours catalog.Settings, given []string) (flags []string) {
	for flag, differs := range map[string]bool{
		"replicas":  mine.Replicas != ours.Replicas,
		"mail-from": mine.MailFrom != ours.MailFrom,
		"mail-to":   !slices.Equal(mine.MailTo, ours.MailTo),
	} {
		if differs && slices.Contains(given, flag) {
			flags = append(flags, flag)
		}
	}
	slices.Sort(flags)
	return flags
}
