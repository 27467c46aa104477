package catalog

import (
	"net"
	"regexp"
	"slices"
	"strings"
	"time"

	"symkeep/internal/errmsg"
	"symkeep/internal/render/remedy"
)

// A NodeID identifies a node. It is the random UUID in its data directory, in
// lower case. A wiped node is a new node.
type NodeID string

// A ClusterID is the random UUID of a cluster.
type ClusterID string

// A Member is a row of the committed member table, the only membership that
// counts. Gossip is a hint about liveness and addresses.
type Member struct {
	ID          NodeID    `json:"id"`
	Name        string    `json:"name"` // unique among members
	PeerAddr    string    `json:"peer_addr"`
	HTTPAddr    string    `json:"http_addr"`
	GossipAddr  string    `json:"gossip_addr"`
	Zone        string    `json:"zone,omitempty"`
	Version     string    `json:"version"`
	JoinedIndex uint64    `json:"joined_index"`
	JoinedAt    time.Time `json:"joined_at,omitzero"` // display only
	Synced      bool      `json:"synced"`             // its first full copy is complete
	Draining    bool      `json:"draining,omitempty"`
	Slot        NodeID    `json:"slot,omitempty"` // placement identity: its own id, or that of the member it replaced

	Weight       int         `json:"weight,omitempty"`        // its share of the copies, 1 to MaxWeight; 0 means DefaultWeight
	Maintenance  ClusterTime `json:"maintenance,omitempty"`   // until then its absence is planned: its copies are not made anew elsewhere
	LayoutSynced uint64      `json:"layout_synced,omitempty"` // newest layout version of which it holds all it should

	Share bool `json:"share,omitempty"` // it has a file share; since feature level 19
}

// Weights of members in a layout.
const (
	DefaultWeight = 100
	MaxWeight     = 10_000
)

// PlacementID is the identity that placement hashes: a replacement takes the slot
// of the member it replaced, so that nothing else moves.
func (m Member) PlacementID() NodeID {
	if m.Slot != "" {
		return m.Slot
	}
	return m.ID
}

// Settings are cluster-wide and live in the replicated state.
type Settings struct {
	Replicas int      `json:"replicas"` // copies of each blob, 1 to 16
	MailFrom string   `json:"mail_from,omitempty"`
	MailTo   []string `json:"mail_to,omitempty"`

	RepairDelay  int64 `json:"repair_delay_ms,omitempty"` // how long a member must be away before its copies are made anew, ms; 0 means DefaultRepairDelay
	RepairRate   int64 `json:"repair_rate,omitempty"`     // bytes per second that each node pulls to mend placement; 0 is no limit
	RepairPaused bool  `json:"repair_paused,omitempty"`   // nothing is pulled but what a push or a reader waits for
	ScrubRate    int64 `json:"scrub_rate,omitempty"`      // bytes per second that each node verifies; 0 leaves it to the node

	Policy *Policy `json:"policy,omitempty"` // for every package that is validated from now on

	Access Access `json:"access,omitzero"` // since feature level 6

	URL string `json:"url,omitempty"` // of the cluster for people, as mails print it; see CheckURL; since feature level 6

	NotifyRules    []NotifyRule `json:"notify_rules,omitempty"`    // who is told of packages; MailTo is told of packages without a rule; since feature level 7
	IgnoredModules []string     `json:"ignored_modules,omitempty"` // patterns of names that the list of missing symbols leaves out; since feature level 7

	Retention []RetentionRule `json:"retention,omitempty"` // how long packages are kept; since feature level 7
	PinTags   []string        `json:"pin_tags,omitempty"`  // patterns of Git tags whose packages are pinned; nil means DefaultPinTags

	ExcludedTags []string `json:"excluded_tags,omitempty"` // patterns of Git tags that do not pin, even if they match PinTags; since feature level 21

	FormerPinTags []FormerPinTag `json:"former_pin_tags,omitempty"` // maintained by the state machine; since feature level 17
	NewReceivers  []NewReceiver  `json:"new_receivers,omitempty"`   // likewise; since feature level 20
}

// DefaultRepairDelay is the Settings.RepairDelay of a cluster that sets none.
const DefaultRepairDelay = 15 * time.Minute

// MaxRepairDelay bounds Settings.RepairDelay.
const MaxRepairDelay = 7 * 24 * time.Hour

// RepairAfter returns RepairDelay as a duration.
func (s Settings) RepairAfter() time.Duration {
	if s.RepairDelay == 0 {
		return DefaultRepairDelay
	}
	return time.Duration(s.RepairDelay) * time.Millisecond
}

// DefaultSettings returns what a new cluster starts with.
func DefaultSettings() Settings { return Settings{Replicas: 3} }

// Validate reports every problem at once; errors wrap ErrInvalid.
func (s Settings) Validate() error {
	var bad []error
	if s.RepairDelay < 0 || s.RepairDelay > MaxRepairDelay.Milliseconds() {
		bad = append(bad, errmsg.Errorf(ErrInvalid, "repair delay of %d ms, expected 0 to %d", s.RepairDelay, MaxRepairDelay.Milliseconds()))
	}
	if s.RepairRate < 0 || s.ScrubRate < 0 {
		bad = append(bad, errmsg.Errorf(ErrInvalid, "rates must not be negative (found %d and %d bytes per second)", s.RepairRate, s.ScrubRate))
	}
	if s.Replicas < 1 || s.Replicas > 16 {
		bad = append(bad, errmsg.Errorf(ErrInvalid, "replicas %d, expected 1 to 16", s.Replicas))
	}
	if len(s.MailTo) > 0 && s.MailFrom == "" {
		bad = append(bad, errmsg.New(ErrInvalid, remedy.SetSender.With(), "sending email requires a sender address"))
	}
	if slices.Contains(s.MailTo, "") {
		bad = append(bad, errmsg.Errorf(ErrInvalid, "the list of recipients contains an empty address"))
	}
	bad = append(bad,
		PolicyOf(s.Policy).Validate(),
		CheckURL(s.URL),
		checkNotifyRules(s.NotifyRules, s.MailFrom),
		checkIgnoredModules(s.IgnoredModules),
		checkRetention(s.Retention, slices.Concat(s.PinTags, s.ExcludedTags)),
	)
	if err := errmsg.Join(bad...); err != nil {
		return errmsg.Errorf(ErrInvalid, "%w", err)
	}
	return nil
}

// urlForm is what Settings.URL looks like. Mails print it in commands for a shell, so it has no other characters.
var urlForm = regexp.MustCompile(`^https?://(\[[0-9A-Fa-f:.]+\]|[0-9A-Za-z._-]+)(:[0-9]{1,5})?(/[0-9A-Za-z._~/-]*)?$`)

// CheckURL refuses what cannot be Settings.URL; an empty text can. Errors wrap ErrInvalid.
func CheckURL(s string) error {
	if s != "" && (len(s) > MaxText || !urlForm.MatchString(s)) {
		// s is not quoted, because it may hold a password.
		return errmsg.Errorf(ErrInvalid, "cluster URL: expected a URL such as https://symbols.example.org, without credentials or a query string")
	}
	return nil
}

// IsLoopback reports whether a host name or IP address belongs to the machine itself. Nobody on the network can read
// that traffic.
func IsLoopback(host string) bool {
	return strings.EqualFold(host, "localhost") || net.ParseIP(host).IsLoopback()
}

// WriteQuorum is W: how many distinct members must hold a blob before a package
// that needs it may commit.
func WriteQuorum(replicas, members int) int {
	return max(1, min(2, replicas, members))
}

// A Notice is one message that the cluster owes people. It is sent at least once.
type Notice struct {
	Seq      uint64      `json:"seq"` // log index of the cause: order and identity
	Package  PackageID   `json:"package"`
	Kind     NoticeKind  `json:"kind"`
	State    NoticeState `json:"state"`
	Attempts int         `json:"attempts"`
	Next     ClusterTime `json:"next"`            // not before
	Error    string      `json:"error,omitempty"` // of the last attempt
	At       time.Time   `json:"at"`              // display and Date header: wall clock of the cause
	Alarm    *Alarm      `json:"alarm,omitempty"` // of a NoticeAlarm
	Told     []string    `json:"told,omitempty"`  // targets that need nothing more, see GivenUp; since feature level 6

	Cleared []ClearedAlarm `json:"cleared,omitempty"` // of a NoticeCleared; one command can clear several alarms

	// Since feature level 19.
	Result *NoticeResult `json:"result,omitempty"` // of a NoticeVerdict or NoticeStuck
	Fixes  *Fix          `json:"fixes,omitempty"`  // of a good verdict, once the leader has decided it
}

// A ClearedAlarm is an alarm that has ended.
type ClearedAlarm struct {
	Alarm
	RemovedNode string `json:"removed_node,omitempty"` // name of the node, if the alarm ended because the node was removed
}

// GivenUp is in front of an entry of Notice.Told if the target was not told and will not be, unless somebody retries the notice.
const GivenUp = "!"

// A NoticeKind says what a notice is about.
type NoticeKind string

// Kinds of notice.
const (
	NoticeVerdict NoticeKind = "verdict"
	NoticeStuck   NoticeKind = "stuck"
	NoticeAlarm   NoticeKind = "alarm"         // Notice.Alarm says which; there is no package
	NoticeCleared NoticeKind = "alarm-cleared" // Notice.Cleared says which; Notice.At may be zero; since feature level 15
	NoticeStatus  NoticeKind = "status"        // the package was deleted or restored, which may change its commit status; since feature level 19
)

// A NoticeState says what became of a notice.
type NoticeState string

// States of a notice.
const (
	NoticePending NoticeState = "pending"
	NoticeSent    NoticeState = "sent"
	NoticeDropped NoticeState = "dropped" // given up; a person was told through status
)
