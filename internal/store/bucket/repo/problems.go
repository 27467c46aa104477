package repo

import (
	"fmt"

	"symkeep/internal/store/bucket"
)

// A problem is an error that wraps a sentinel error without repeating its text.
type problem struct {
	kind error
	text string
}

// Error implements error.
func (p problem) Error() string { return p.text }

// Unwrap returns the kind.
func (p problem) Unwrap() error { return p.kind }

// ErrNotBackingUp says that the cluster was restored or does not descend from the newest backup. It wraps ErrNotOwner.
var ErrNotBackingUp error = problem{ErrNotOwner, "this cluster is not backing up and only reads the bucket: see `symkeep bucket status`"}

// DeletionsPaused returns the error for an unreadable object that may say that another cluster needs the bucket. It wraps ErrNotOwner.
func DeletionsPaused(key string) error {
	return problem{ErrNotOwner, fmt.Sprintf("the object %q cannot be read, so nothing is deleted from the bucket: "+
		"stop any other cluster that uses the bucket, then run `symkeep bucket take-over --yes`", key)}
}

// Objected returns the error that explains that deletions are paused because another cluster uses the bucket. objector identifies
// one of its nodes. The error wraps ErrNotOwner.
func Objected(objector string) error {
	return problem{ErrNotOwner, fmt.Sprintf("two clusters are using this bucket (the other one includes %s), so no objects are deleted and old files stay on the nodes: stop "+
		"the cluster that does not receive your pushes, then run `symkeep bucket take-over --yes` on the remaining one", objector)}
}

// Expiring returns the error for a lifecycle rule that deletes current objects. It wraps bucket.ErrRefused.
func Expiring(rule string) error {
	return problem{bucket.ErrRefused, fmt.Sprintf("the bucket is set to delete objects that backups and cold files need (%s), so old files stay on "+
		"the nodes: change the lifecycle rules to expire only old object versions", rule)}
}

// OtherDirectory returns the error for a node that sees other files in a directory than the leader. It wraps bucket.ErrRefused.
func OtherDirectory(dir bucket.URL) error {
	return problem{bucket.ErrRefused, fmt.Sprintf("this node and the leader see different directories at %s: mount the same storage there on every node", dir)}
}

// LacksOnlyCopies returns the error for a returning disk without some files that no node has. It wraps bucket.ErrRefused.
func LacksOnlyCopies(dir bucket.URL) error {
	return problem{bucket.ErrRefused, fmt.Sprintf("%s now contains an older backup, which lacks files that no running node has: "+
		"mount the previous disk again, or run `symkeep bucket take-over --yes` if it is gone for good", dir)}
}

// OtherBackup returns the error for a directory with the backup of an unrelated cluster. restore is the command that would restore it on
// this node. The error wraps bucket.ErrRefused.
func OtherBackup(dir, restore string) error {
	return problem{bucket.ErrRefused, fmt.Sprintf("%s contains the backup of another cluster, and is left untouched. If this server has lost its data, "+
		"stop it, move everything out of its data directory, and run `%s`; then start it, and run `symkeep bucket take-over --yes`. "+
		"Otherwise, check the mount, or choose an empty directory", dir, restore)}
}
