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

// Bucket writes the status of the bucket.
func Bucket(w io.Writer, st api.BucketStatus) (err error) {
	if st.URL == "" {
		return Wrap(w, "", "the cluster has no bucket: run `symkeep bucket set URL` to start backups")
	}
	row := func(name string, parts ...string) {
		err = errors.Join(err, Wrap(w, fmt.Sprintf("%-12s", name), strings.Join(parts, ", ")))
	}
	row("bucket", st.URL)
	row("versioning", map[bool]string{true: "on", false: "off, so deleted objects cannot be recovered"}[st.Versioned])
	stopped := st.Stopped()
	if stopped != nil || st.Backup.At.IsZero() {
		row("backup", st.BackupText())
	} else {
		row("backup", st.BackupText(), st.Backup.Key)
	}
	row("copied", Count(st.Blobs, "blob"), Size(st.Bytes))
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
	if st.Chained() {
		row("proven", Proven(st.Proven))
	} else {
		row("unprotected", unchained.Found+": "+unchained.Do)
	}
	if st.Proof.Asked > 0 {
		row("proving", BucketProgress(st))
	}
	if f := IncompleteBackup(st.Upload); st.Upload.Lost > 0 && !st.ReadOnly {
		row("problem", f.Found+"; "+f.Do)
	}
	if st.Compare.Faulty() {
		row("problem", FaultyComparison(st.Compare).Found)
	}
	if st.Missed > 0 && st.Writable() {
		row("problem", MissedObjects)
	}
	for _, p := range st.Revived {
		row("purged", PackageNames([]catalog.PackageName{p})+" is being served although the bucket's previous owner purged it: purge it again")
	}
	for _, p := range st.Problems {
		if stopped == nil || p != stopped.String() {
			row("problem", p)
		}
	}
	return err
}

// KeptReason says why a take-over has kept a backup.
func KeptReason(k catalog.KeptBackup) string {
	if k.Packages == 0 {
		return "which could not be read"
	}
	return "with " + Count(k.Packages, "package") + " unknown to this cluster"
}

// Proven says when a comparison had last read all objects without a fault.
func Proven(at time.Time) string {
	if at.IsZero() {
		return "never; run `symkeep bucket compare --all` to verify every object"
	}
	return Stamp(at)
}

// BucketProgress says what a backup or a comparison waits for.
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
	Grave     bool // a restore would lack something
}

const seeBucketStatus = "see `symkeep bucket status` for progress and errors"

// MissedObjects describes a bucket that has catalog.Bucket.Missed.
const MissedObjects = "objects are missing from the bucket, so a restore may be incomplete until the next backup finishes"

var unchained = BucketFault{
	Found: "backups are not chained, so a cloned or rolled-back machine could overwrite newer backups and delete files that exist only in the bucket",
	Do:    "upgrade all nodes to this version, then run `symkeep cluster feature raise`",
}

// BucketFaults returns the reasons why the backup is not ok, the most important first.
func BucketFaults(b api.BucketStatus) (faults []BucketFault) {
	add := func(grave bool, found, do string) { faults = append(faults, BucketFault{found, do, grave}) }
	switch stopped := b.Stopped(); {
	case stopped != nil:
		mayBeDrill := b.ReadOnly && !stopped.UnsavedPushes
		add(!mayBeDrill, stopped.Problem(), stopped.Advice())
	case b.Upload.Lost > 0:
		faults = append(faults, IncompleteBackup(b.Upload))
	case b.Backup.At.IsZero():
		add(b.BackupOld, "the first backup to the bucket is not complete, with "+Count(b.Waiting, "file")+" left to copy", seeBucketStatus)
	case b.Missed > 0:
		add(true, MissedObjects, seeBucketStatus)
	case len(b.Problems) > 0:
		add(b.BackupOld, "the backup is "+b.BackupText()+", but there is a problem: "+b.Problems[0], seeBucketStatus)
	case b.BackupOld:
		add(true, "the last backup to the bucket is "+b.BackupText(), seeBucketStatus)
	case b.Unchecked:
		add(false, "this node has not checked the bucket since it started", seeBucketStatus)
	case b.Upload.Bad > 0 && b.Upload.Index > b.Compare.Index:
		add(false, "the last backup found "+Count(b.Upload.Bad, "missing or corrupt object")+", and the nodes have uploaded the required objects again", findDeleter)
	}
	if b.Compare.Faulty() {
		f := FaultyComparison(b.Compare)
		add(b.Backup.Index <= b.Compare.Index, f.Found, f.Do)
	}
	if !b.Chained() {
		faults = append(faults, unchained)
	}
	return faults
}

const findDeleter = "check whether something such as a lifecycle rule is deleting, modifying or archiving objects, then run `symkeep bucket compare`"

// IncompleteBackup describes a catalog of which the bucket lacks blobs.
func IncompleteBackup(run catalog.BucketRun) BucketFault {
	f := BucketFault{Found: "the newest backup is incomplete: it is missing " + Count(run.Lost, "blob") + ofPackages(run), Grave: true}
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

// FaultyComparison describes a comparison that has found unusable objects.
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
	text := "the last comparison found " + strings.Join(found, " and ") + ofPackages(run)
	if run.Key != "" {
		text += fmt.Sprintf(", including the object %q", run.Key)
	}
	return BucketFault{Found: text, Do: findDeleter}
}

func ofPackages(run catalog.BucketRun) string {
	if len(run.Packages) == 0 {
		return ""
	}
	return ", affecting " + PackageNames(run.Packages)
}

// PackageNames lists packages in one line. The list may have been cut at catalog.MaxNamed.
func PackageNames(packages []catalog.PackageName) string {
	var names []string
	for _, p := range packages {
		names = append(names, CleanLine(fmt.Sprintf("%s %s [%s]", p.Product, p.Version, p.ID)))
	}
	if slices.Sort(names); len(names) == catalog.MaxNamed {
		names = append(names, "and possibly more")
	}
	return strings.Join(names, ", ")
}

// PurgeInBucket says when the objects of a purge will go, and what keeps them. It is empty without a bucket.
func PurgeInBucket(b catalog.Bucket, frozenMillis int64, alarms []catalog.Alarm) string {
	text := "the objects in the bucket "
	switch {
	case b.URL == "":
		return ""
	case !b.Writable():
		return text + "will remain until a takeover, because this cluster is not allowed to modify the bucket"
	case b.Chain.Objector != "":
		return text + "will remain until a takeover, because a second cluster also claims the bucket"
	case frozenMillis > 0:
		text += "will be deleted after " + Duration(time.Duration(frozenMillis)*time.Millisecond) + ", because the catalog was restored"
	case b.Chained():
		text += "will be deleted " + Duration(catalog.ObjectionTime) + " after the backup triggered by this purge, which gives any clone of this cluster time to block the deletion; the bucket must have room for that backup"
	default:
		text += "will be deleted within a minute"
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
