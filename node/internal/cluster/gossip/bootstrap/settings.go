package bootstrap

import (
	"fmt"
	"hash/crc32"
	"math"
	"slices"
	"strings"

	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/internal/render/remedy"
	"symkeep/node/internal/cluster/gossip"
)

// Settings are the flags that determine which cluster a founder would create. All founders must have the same ones.
type Settings struct {
	Expect      int
	Restore     bool
	RestoreFrom string
	Cluster     catalog.Settings
}

// Announcement returns the settings as gossip carries them.
func (s Settings) Announcement() gossip.Bootstrap {
	recipients := slices.Sorted(slices.Values(s.Cluster.MailTo))
	b := gossip.Bootstrap{
		Expect:   uint16(min(s.Expect, math.MaxUint16)),
		Replicas: uint8(s.Cluster.Replicas),
		Mail:     checksum(s.Cluster.MailFrom + "\n" + strings.Join(recipients, "\n")),
	}
	if s.Restore {
		b.Restore = max(checksum(s.RestoreFrom), 1)
	}
	return b
}

func checksum(text string) uint32 { return crc32.ChecksumIEEE([]byte(text)) }

// checkConflict returns an error if two founders may not create the same cluster.
func checkConflict(self, other gossip.Meta) error {
	var difference string
	switch ours, theirs := self.Bootstrap, other.Bootstrap; {
	case ours.Restore == 0 && theirs.Restore != 0:
		difference = "has --restore-from, but this node doesn't"
	case ours.Restore != 0 && theirs.Restore == 0:
		difference = "has no --restore-from, but this node does"
	case ours.Restore != theirs.Restore:
		difference = "has a different --restore-from"
	case ours.Expect != theirs.Expect:
		difference = fmt.Sprintf("has --bootstrap-expect %d, but this node has %d", theirs.Expect, ours.Expect)
	case ours.Replicas != theirs.Replicas:
		difference = fmt.Sprintf("has --replicas %d, but this node has %d", theirs.Replicas, ours.Replicas)
	case ours.Mail != theirs.Mail:
		difference = "has a different --mail-from or --mail-to"
	default:
		return nil
	}
	return errmsg.New(nil, remedy.Say("restart them with the same flags"),
		"no cluster is created, because the nodes' flags differ: node %s %s", other.Name, difference)
}
