package render

import (
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
)

// Bucket prints the output of `symkeep bucket status`: one labeled row per fact, followed by any problems.
func Bucket(w io.Writer, st api.BucketStatus) (err error) {
	row := func(name string, parts ...string) {
		err = errors.Join(err, Wrap(w, fmt.Sprintf("%-12s", name), strings.Join(parts, ", ")))
	}
	if st.URL == "" {
		err = Wrap(w, "", withoutBucket(st))
		for _, p := range st.Problems {
			row("problem", p)
		}
		return err
	}
	row("bucket", st.URL)
	switch {
	case st.SameDisk:
		f := sameDisk(st)
		row("not safe", f.Found+"; "+f.Do)
	case st.Versioned:
		row("versioning", "on")
	default:
		row("versioning", "off, so deleted objects cannot be recovered")
	}
	if st.Directory != "" && !st.IsDirectory() {
		row("unused", "--backup-dir "+st.Directory, "because the cluster has another backup location")
	}
	stopped := st.NotBackingUp
	if stopped != nil || st.Backup.At.IsZero() {
		row("backup", st.BackupText())
	} else {
		row("backup", st.BackupText(), st.Backup.Key)
	}
	row("copied", Count(st.Blobs, "blob"), Size(st.Bytes))
	if sp := st.Space; sp != nil {
		row("space", Size(sp.FreeBytes)+" free of "+Size(sp.SizeBytes), "including a reserve of "+Size(sp.ReserveBytes))
	}
	if st.Waiting > 0 {
		row("waiting", Count(st.Waiting, "blob"), "pushed up to "+Duration(time.Duration(st.WaitingSeconds+1)*time.Second)+" ago")
	}
	switch {
	case st.KeepLocalMillis > 0:
		row("cold", Count(st.ColdBlobs, "blob"), Size(st.ColdBytes), "after "+Duration(time.Duration(st.KeepLocalMillis)*time.Millisecond)+" on the nodes")
	case st.OnlyCopies > 0:
		row("cold", "off", "the nodes still need to download "+Count(st.OnlyCopies, "blob"))
	case len(st.Problems) > 0, st.Upload.Lost > 0: // blobs may be lost
		row("cold", "off")
	default:
		row("cold", "off", "all blobs are stored on the nodes")
	}
	if c := st.Compare; !c.At.IsZero() {
		row("compared", fmt.Sprintf("%s: %s, %d read, %d missing or corrupt, %d deleted, %d unknown",
			Stamp(c.At), Count(c.Listed, "object"), c.Sampled, c.Bad, c.Deleted, c.Unknown))
	}
	if c := st.Compare; c.UnknownKey != "" {
		row("newer", Count(c.Unknown, "object")+" from pushes unknown to this cluster, such as "+c.UnknownKey+"; they will be kept")
	}
	for _, k := range st.Chain.Kept {
		row("kept", k.Key, KeptReason(k), "until you run `symkeep bucket discard`")
	}
	row("proven", Proven(st.Proven))
	if st.Proof.Asked > 0 {
		row("proving", BucketProgress(st))
	}
	if st.Upload.Lost > 0 && !st.ReadOnly {
		f := IncompleteBackup(st.Upload)
		row("problem", f.Found+"; "+f.Do)
	}
	if st.Compare.Faulty() {
		row("problem", FaultyComparison(st.Compare).Found)
	}
	if st.Missed > 0 && st.Writable() {
		row("problem", MissedObjects)
	}
	if st.Space != nil && st.Space.Low {
		f := LowBackupSpace(st.Bucket, st.Space.SizeBytes)
		row("warning", f.Found+"; "+f.Do)
	}
	for _, p := range st.Revived {
		row("purged", PackageNames([]catalog.PackageName{p})+" is being served although the backup location's previous owner purged it: purge it again")
	}
	for _, p := range st.Problems {
		if stopped == nil || p != stopped.String() {
			row("problem", p)
		}
	}
	return err
}

// withoutBucket says how a cluster without a bucket gets backups.
func withoutBucket(st api.BucketStatus) string {
	switch {
	case st.Directory == "":
		return "the cluster has no backup location: to start backups, " + startBackups
	case len(st.Problems) > 0:
		return "the cluster has no backup location"
	}
	return "the cluster has no backup location: to back up to this node's --backup-dir, run `symkeep bucket set " + st.Directory + "`"
}

const startBackups = "set the node option SYMKEEP_BACKUP_DIR, or run `symkeep bucket set URL`"

func sameDisk(st api.BucketStatus) BucketFault {
	return BucketFault{
		Found: "the backup directory " + st.URL + " is on the same disk as a node's data, so one failure can destroy both",
		Do:    moveBackupAdvice,
	}
}

// KeptReason explains why a backup was kept when this cluster took over the bucket.
func KeptReason(k catalog.KeptBackup) string {
	if k.Packages == 0 {
		return "which could not be read"
	}
	return "with " + Count(k.Packages, "package") + " unknown to this cluster"
}

// Proven formats the time of the last successful check of all objects. If there was none, it says how to run one.
func Proven(at time.Time) string {
	if at.IsZero() {
		return "never; run `symkeep bucket compare --all` to verify every object"
	}
	return Stamp(at)
}

// BucketProgress returns the progress line for a running backup or comparison.
func BucketProgress(st api.BucketStatus) string {
	switch {
	case st.Proof.Asked > 0:
		return fmt.Sprintf("read %s of %s", Number(st.Proof.Found.Sampled), Count(st.Blobs, "object"))
	case st.Waiting > 0:
		return Count(st.Waiting, "blob") + " left to copy"
	}
	return "waiting for the leader's result"
}

// A BucketFault is a reason why the backup in the bucket is not ok, and its remedy.
type BucketFault struct {
	Found, Do string
	Grave     bool // a restore would be incomplete
}

const seeBucketStatus = "see `symkeep bucket status` for progress and errors"

// MissedObjects is the message for a bucket from which objects have disappeared (catalog.Bucket.Missed).
const MissedObjects = "objects are missing from the backup location, so a restore may be incomplete until the next backup finishes"

// BucketFaults returns the reasons why the backup is not ok, the most important first.
func BucketFaults(b api.BucketStatus) (faults []BucketFault) {
	add := func(grave bool, found, do string) { faults = append(faults, BucketFault{found, do, grave}) }
	switch stopped := b.NotBackingUp; {
	case stopped != nil:
		mayBeRestoreTest := b.ReadOnly && !stopped.UnsavedPushes
		add(!mayBeRestoreTest, stopped.Problem(), stopped.Advice())
	case b.Upload.Lost > 0:
		faults = append(faults, IncompleteBackup(b.Upload))
	case b.Backup.At.IsZero():
		add(b.BackupOld, "the first backup is not complete, with "+Count(b.Waiting, "file")+" left to copy", seeBucketStatus)
	case b.Missed > 0:
		add(true, MissedObjects, seeBucketStatus)
	case len(b.Problems) > 0:
		add(b.BackupOld, "the backup is "+b.BackupText()+", but there is a problem: "+b.Problems[0], seeBucketStatus)
	case b.BackupOld:
		add(true, "the last backup is "+b.BackupText(), seeBucketStatus)
	case b.Unchecked:
		add(false, "this node has not checked the backup location since it started", seeBucketStatus)
	case b.Upload.Bad > 0 && b.Upload.Index > b.Compare.Index:
		add(false, "the last backup found "+Count(b.Upload.Bad, "missing or corrupt object")+", and the nodes have uploaded the required objects again", checkLifecycleAdvice)
	}
	if b.Compare.Faulty() {
		f := FaultyComparison(b.Compare)
		add(b.Backup.Index <= b.Compare.Index, f.Found, f.Do)
	}
	if b.SameDisk {
		faults = append(faults, sameDisk(b))
	}
	if b.Space != nil && b.Space.Low {
		faults = append(faults, LowBackupSpace(b.Bucket, b.Space.SizeBytes))
	}
	return faults
}

// LowBackupSpace describes a backup directory that is running out of space. It has no figures, so that the text of an alarm stays the same.
func LowBackupSpace(b catalog.Bucket, diskBytes int64) BucketFault {
	const minPurgeShare = 0.05 // of the disk; purging from a smaller backup would free too little
	f := BucketFault{Found: "the backup directory " + b.URL + " is running out of space"}
	switch {
	case b.SameDisk:
		f.Found += " (part of its disk is reserved for pushes)"
		f.Do = moveBackupAdvice
	case float64(b.Bytes) < minPurgeShare*float64(diskBytes):
		f.Do = "free up or add disk space"
	default:
		f.Do = "add disk space, or remove old builds with `symkeep package purge`"
	}
	return f
}

const moveBackupAdvice = "move the backup to another disk or a file server, and mount it at that path"

const checkLifecycleAdvice = "check whether something such as a lifecycle rule is deleting, modifying or archiving objects, then run `symkeep bucket compare`"

// IncompleteBackup describes a backup that refers to blobs missing from the bucket, and chooses the remedy.
func IncompleteBackup(run catalog.BucketRun) BucketFault {
	f := BucketFault{Found: "the newest backup is incomplete: it is missing " + Count(run.Lost, "blob") + affectedPackages(run), Grave: true}
	switch {
	case run.Archived > 0:
		f.Do = "restore the archived objects, and run `symkeep bucket compare`"
	case run.Unsent > 0:
		f.Do = "the backup will be complete once the nodes have uploaded them: " + seeBucketStatus
	default:
		f.Do = "re-push or delete the packages listed by `symkeep package list --lost`, then run `symkeep bucket backup`"
	}
	return f
}

// FaultyComparison describes the missing, corrupt or archived objects that a bucket comparison found.
func FaultyComparison(run catalog.BucketRun) BucketFault {
	var found []string
	if run.Bad > 0 {
		found = append(found, Count(run.Bad, "missing or corrupt object"))
	}
	if run.Archived > 0 {
		found = append(found, Count(run.Archived, "archived object"))
	}
	if run.Lost > 0 {
		found = append(found, "no copy of "+Count(run.Lost, "blob"))
	}
	text := "the last comparison found " + strings.Join(found, " and ") + affectedPackages(run)
	if run.Key != "" {
		text += fmt.Sprintf(", including the object %q", run.Key)
	}
	return BucketFault{Found: text, Do: checkLifecycleAdvice}
}

// affectedPackages returns a clause that lists the packages affected by a failed run, or "" if there are none.
func affectedPackages(run catalog.BucketRun) string {
	if len(run.Packages) == 0 {
		return ""
	}
	return ", affecting " + PackageNames(run.Packages)
}

// PackageNames returns a sorted, comma-separated list. Servers report at most catalog.MaxNamed packages, so a list of that length is
// marked as possibly incomplete.
func PackageNames(packages []catalog.PackageName) string {
	var names []string
	for _, p := range packages {
		names = append(names, CleanLine(fmt.Sprintf("%s %s [%s]", p.Product, p.Version, p.ID)))
	}
	slices.Sort(names)
	if len(names) == catalog.MaxNamed {
		names = append(names, "and possibly more")
	}
	return strings.Join(names, ", ")
}

// PurgeInBucket explains when purged files will be deleted from the bucket, and what may delay that. frozenMillis is how long
// deletions remain paused after a restore. It returns "" if there is no bucket.
func PurgeInBucket(b catalog.Bucket, frozenMillis int64, alarms []catalog.Alarm) string {
	text := "the objects in the backup location "
	switch {
	case b.URL == "":
		return ""
	case !b.Writable():
		return text + "will remain until a takeover, because this cluster is not allowed to modify the backup location"
	case b.Chain.Objector != "":
		return text + "will remain until a takeover, because a second cluster also claims the backup location"
	case frozenMillis > 0:
		text += "will be deleted after " + Duration(time.Duration(frozenMillis)*time.Millisecond) + ", because the catalog was restored"
	default:
		text += "will be deleted " + Duration(catalog.ObjectionTime) + " after the backup triggered by this purge, which gives any clone of this cluster time to block the deletion"
		if !b.IsDirectory() {
			text += "; the backup location must have room for that backup"
		}
	}
	if slices.ContainsFunc(alarms, func(a catalog.Alarm) bool { return a.Code == catalog.AlarmBucket }) {
		text += "; the active bucket alarm may delay this"
	}
	for _, k := range b.Chain.Kept {
		text += "; objects needed by the kept backup " + k.Key + " will remain"
	}
	if b.Versioned {
		text += "; versioning retains deleted objects until their versions expire"
	}
	return text
}
