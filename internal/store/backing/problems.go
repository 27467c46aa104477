package backing

import (
	"fmt"

	"symkeep/internal/store/bucket"
)

// A problem is an error whose text is complete without the text of its kind.
type problem struct {
	kind error
	text string
}

// Error implements error.
func (p problem) Error() string { return p.text }

// Unwrap returns the kind.
func (p problem) Unwrap() error { return p.kind }

// Displaced returns the error of a cluster that does not descend from the backup with a key. It wraps ErrNotOwner.
func Displaced(key string) error {
	return problem{ErrNotOwner, fmt.Sprintf("the bucket has the newer backup %s from another history: this cluster was set back or cloned, "+
		"so it saves no backup, deletes nothing, and makes no file cold. To continue with that backup, stop this cluster, and run "+
		"`symkeep backup restore` unless a copy still runs. To continue with this cluster, stop any copy, and run `symkeep bucket take-over`", key)}
}

// Objected returns the error of a cluster to which another one has objected. It wraps ErrNotOwner.
func Objected(objector string) error {
	return problem{ErrNotOwner, fmt.Sprintf("two clusters write to the bucket with one identity, and the other has objected (%s), "+
		"so nothing is deleted, and no file becomes cold: stop one cluster, and run `symkeep bucket take-over` in the remaining one", objector)}
}

// Expiring returns the error for a lifecycle rule that deletes current objects. It wraps bucket.ErrRefused.
func Expiring(rule string) error {
	return problem{bucket.ErrRefused, fmt.Sprintf("the bucket will delete objects that backups and cold files need (%s), so no file may become cold: "+
		"let lifecycle rules expire only old versions", rule)}
}
