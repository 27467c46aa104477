package raftfsm

import (
	"symkeep/internal/catalog"
	"symkeep/raftfsm/internal/feed"
)

// An EventType says what a change was about.
type EventType string

// Types of change.
const (
	PackageOpened    EventType = "package-opened"
	PackageListed    EventType = "package-listed"    // catalog.Package.IsBlank has changed while it is open
	PackageCommitted EventType = "package-committed" // also when it goes back to the queue
	PackageClaimed   EventType = "package-claimed"
	PackageVerdict   EventType = "package-verdict"
	PackageStuck     EventType = "package-stuck"
	PackageExpired   EventType = "package-expired"
	PackageTrashed   EventType = "package-trashed"
	PackageUndeleted EventType = "package-undeleted"
	PackagePurged    EventType = "package-purged"
	PackagePinned    EventType = "package-pinned" // or unpinned
	BlobHolders      EventType = "blob-holders"   // receipts came or copies went
	BlobIdle         EventType = "blob-idle"      // the last reference went
	BlobReused       EventType = "blob-reused"    // an idle blob has a reference again
	BlobRetired      EventType = "blob-retired"   // copies may be unlinked
	MembersChanged   EventType = "members"
	SettingsChanged  EventType = "settings"
	NoticeChanged    EventType = "notice"
	NoticesRetried   EventType = "notices-retried"
	LayoutChanged    EventType = "layout" // also when a member has caught up with it, or a former one is forgotten
	AlarmsChanged    EventType = "alarms"

	PackageOverdue      EventType = "package-overdue"
	DependenciesChanged EventType = "dependencies"
)

// An Event is one change of the catalog. Package and Digest are set where the type
// names one.
type Event struct {
	Index   uint64
	Type    EventType
	Package catalog.PackageID
	Digest  catalog.Digest
	Gen     uint64 // of BlobRetired
}

// A Subscription receives changes from the moment Subscribe returned.
type Subscription struct{ changes *feed.Subscription[Event] }

// Ready has a value when changes are waiting.
func (s *Subscription) Ready() <-chan struct{} { return s.changes.Ready() }

// Take returns the waiting changes in log order. If overflow is true, some were lost, and the caller reads the catalog again.
func (s *Subscription) Take() (events []Event, overflow bool) { return s.changes.Take() }

// Close ends the subscription. It may be called twice.
func (s *Subscription) Close() { s.changes.Close() }

// Subscribe starts a subscription. Equal changes that wait together become one,
// with the oldest index: an event says where to look, not what is there. The
// caller closes it.
func (f *FSM) Subscribe() *Subscription {
	return &Subscription{f.feed.Subscribe(func(e Event) Event {
		e.Index = 0
		return e
	})}
}
