package catalog

import (
	"slices"
	"time"
)

// An Alarm is something an operator has to act on. It stands until it is cleared, or
// the member it is about is removed; AlarmDiverged stands also then.
type Alarm struct {
	Node  NodeID    `json:"node"` // the member it is about
	Code  AlarmCode `json:"code"`
	Text  string    `json:"text"`            // what was found, and what to do
	Index uint64    `json:"index,omitempty"` // log index at which it was raised
	At    time.Time `json:"at,omitzero"`     // display only
}

// An AlarmCode says what kind of alarm it is. The codes are stable.
type AlarmCode string

// Alarm codes.
const (
	AlarmDiverged     AlarmCode = "catalog-diverged" // catalogs differ or are damaged; the text says whether the node has stopped
	AlarmBitRot       AlarmCode = "bit-rot"          // copies on the node were damaged; ends when they are made anew
	AlarmSuspectDisk  AlarmCode = "suspect-disk"     // several copies were damaged within a day
	AlarmDiskFull     AlarmCode = "disk-full"        // a watermark is reached
	AlarmDiskSlow     AlarmCode = "disk-slow"        // a write takes long
	AlarmDiskHung     AlarmCode = "disk-hung"        // a write did not come back
	AlarmSnapshotLoop AlarmCode = "snapshot-loop"    // the log conflicts with the snapshots, the node ended its process
	AlarmClock        AlarmCode = "clock-skew"       // the wall clock is far from that of the leader
	AlarmStuck        AlarmCode = "transfer-stuck"   // a hand-over of leadership did not end, the node ended its process
	AlarmNotifySetup  AlarmCode = "notify-setup"     // the node could not send notifications if it led
	AlarmNodeDead     AlarmCode = "node-dead"        // the node does not run, and is not in maintenance; ends when it is back
	AlarmBackupOld    AlarmCode = "backup-old"       // the bucket has no recent backup; the leader raises it
	AlarmBucket       AlarmCode = "bucket-failing"   // the node cannot use the bucket
	AlarmShare        AlarmCode = "share-incomplete" // a file share of the node is unusable, stalled, or differs from HTTP
	AlarmMemory       AlarmCode = "memory-limit"     // a child process has exceeded its memory; ends when the node starts again

	AlarmNodeUnreachable AlarmCode = "node-unreachable" // the node runs, but requests to or from its peer port fail; the leader raises it

	AlarmNotBackingUp      AlarmCode = "not-backing-up"     // backups have stopped, and some pushes are in no backup; the leader raises it
	AlarmRestoreIncomplete AlarmCode = "restore-incomplete" // --restore-from could not restore everything

	AlarmPinTags AlarmCode = "pin-tags-invalid" // a stored tag pattern cannot match any tag, so retention is paused; the leader raises it

	AlarmNotifyFailing AlarmCode = "notify-failing" // a receiver of notifications accepts nothing; the leader raises it

	AlarmReleaseDeleted     AlarmCode = "release-files-deleted" // a pinned release needs a package in the trash; the leader raises it
	AlarmDirectoryBackupOld AlarmCode = "directory-backup-old"  // the last backup to a directory is overdue; the leader raises it

	AlarmBackupDiskLow AlarmCode = "backup-disk-low" // the backup directory has little free space left; the leader raises it
)

// IsDisk reports whether the alarm is about a disk that is slow or full now.
func (c AlarmCode) IsDisk() bool {
	return c == AlarmDiskSlow || c == AlarmDiskFull || c == AlarmDiskHung
}

// IsTemporary reports whether the alarm ends without an operator, when its cause is gone.
func (c AlarmCode) IsTemporary() bool { return slices.Contains(TemporaryAlarms, c) }

// TemporaryAlarms are the codes for which IsTemporary is true.
var TemporaryAlarms = []AlarmCode{
	AlarmDiskSlow, AlarmDiskFull, AlarmDiskHung, AlarmNotifySetup, AlarmBackupOld, AlarmBucket, AlarmShare, AlarmMemory,
	AlarmReleaseDeleted, AlarmNotBackingUp, AlarmDirectoryBackupOld, AlarmNotifyFailing, AlarmPinTags, AlarmBackupDiskLow,
}
