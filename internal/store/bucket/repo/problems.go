package repo

import (
	"symkeep/internal/errmsg"
	"symkeep/internal/render/remedy"
	"symkeep/internal/store/bucket"
)

// ErrNotBackingUp says that the cluster was restored or does not descend from the newest backup. It wraps ErrNotOwner.
var ErrNotBackingUp = errmsg.New(ErrNotOwner, remedy.Say("see `symkeep bucket status`"), "this cluster is not backing up and only reads the backup location")

// DeletionsPaused returns the error for an unreadable object that may say that another cluster needs the bucket. It wraps ErrNotOwner.
func DeletionsPaused(key string) error {
	return errmsg.New(ErrNotOwner, remedy.Say("stop any other cluster that uses it, then run `symkeep bucket take-over --yes`"),
		"the object %q cannot be read, so nothing is deleted from the backup location", key)
}

// Objected returns the error that explains that deletions are paused because another cluster uses the bucket. objector identifies
// one of its nodes. The error wraps ErrNotOwner.
func Objected(objector string) error {
	return errmsg.New(ErrNotOwner, remedy.Say("stop the cluster that does not receive your pushes, then run `symkeep bucket take-over --yes` on the remaining one"),
		"two clusters are using this backup location (the other one includes %s), so no objects are deleted and old files stay on the nodes", objector)
}

// KeepCurrentObjects is the remedy of Expiring.
var KeepCurrentObjects = remedy.Say("change the lifecycle rules to expire only old object versions")

// Expiring returns the error for a lifecycle rule that deletes current objects. It wraps bucket.ErrRefused.
func Expiring(rule string) error {
	return errmsg.New(bucket.ErrRefused, KeepCurrentObjects,
		"the bucket is set to delete objects that backups and cold files need (%s), so old files stay on the nodes", rule)
}

// OtherDirectory returns the error for a node that sees other files in a directory than the leader. It wraps bucket.ErrRefused.
func OtherDirectory(dir bucket.URL) error {
	return errmsg.New(bucket.ErrRefused, remedy.Say("mount the same storage there on every node"), "this node and the leader see different directories at %s", dir)
}

// LacksOnlyCopies returns the error for a returning disk without some files that no node has. It wraps bucket.ErrRefused.
func LacksOnlyCopies(dir bucket.URL) error {
	return errmsg.New(bucket.ErrRefused, remedy.Say("mount the previous disk again, or run `symkeep bucket take-over --yes` if that disk is lost"),
		"%s now contains an older backup, which lacks files that no running node has", dir)
}

// OtherBackup returns the error for a directory with the backup of an unrelated cluster. restore is the command that would restore it on
// this node. The error wraps bucket.ErrRefused.
func OtherBackup(dir, restore string) error {
	advice := remedy.Say("if this server has lost its data, stop it, move everything out of its data directory, and run `%s`; then start it, "+
		"and run `symkeep bucket take-over --yes`. Otherwise, check the mount, or choose an empty directory", restore)
	return errmsg.New(bucket.ErrRefused, advice, "%s contains the backup of another cluster, and is left untouched", dir)
}
