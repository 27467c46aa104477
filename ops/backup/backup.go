// Package backup holds the commands `symkeep backup save`, `list`, `verify`, `prune`, `restore` and `repair`: the catalog of a
// cluster in one file, and its blobs in a directory.
package backup

import (
	"cmp"
	"fmt"
	"io"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/internal/render"
	"symkeep/internal/render/remedy"
	"symkeep/ops"
	backupfile "symkeep/raftfsm/backup"
)

// Command is `symkeep backup`.
func Command(env ops.Env) *cobra.Command {
	return ops.Group("backup", "save, verify and restore cluster backups",
		saveCommand(env), listCommand(env), verifyCommand(env), pruneCommand(env), restoreCommand(env), repairCommand(env))
}

// A result is what save and verify print with --json.
type result struct {
	File      string            `json:"file"`
	OK        bool              `json:"ok"`
	ClusterID catalog.ClusterID `json:"cluster_id"`
	Index     uint64            `json:"index"`
	Created   time.Time         `json:"created"`
	Bytes     int64             `json:"bytes"` // of the file
	Blobs     int64             `json:"blobs"` // that its catalog needs
	BlobBytes int64             `json:"blob_bytes"`

	Fetched      int64            `json:"fetched,omitempty"` // blobs brought to --blobs now
	FetchedBytes int64            `json:"fetched_bytes,omitempty"`
	There        int64            `json:"there,omitempty"`     // sound in --blobs already
	Missing      int64            `json:"missing,omitempty"`   // not in --blobs
	Damaged      int64            `json:"damaged,omitempty"`   // in --blobs
	InBucket     int64            `json:"in_bucket,omitempty"` // not in --blobs, but verify has read them from the bucket
	NotHeld      int64            `json:"not_held,omitempty"`
	Gone         int64            `json:"gone,omitempty"` // not in --blobs either, and no member of the cluster has a copy any more
	Lost         []catalog.Digest `json:"lost,omitempty"` // the first 1000 of those that are missing, damaged or not held

	KeptEarlier bool `json:"kept_earlier,omitempty"` // save has not replaced the file, because blobs could not be copied

	BucketError string `json:"bucket_error,omitempty"` // why verify could not look for the missing blobs in the bucket

	Feature   int      `json:"feature_level"`
	Unchecked []string `json:"unchecked,omitempty"` // what verify has not looked at
}

func (b *result) describe(info backupfile.Info) {
	b.ClusterID, b.Index, b.Created = info.ClusterID, info.AppliedIndex, info.Created
	b.Bytes, b.Blobs, b.BlobBytes = info.Size(), info.Blobs, info.BlobBytes
	b.Feature = info.Feature
}

// A run is one run of a command that asks servers.
type run struct {
	ops.Servers
	env  ops.Env
	json bool
}

func (r *run) flags(f *pflag.FlagSet) {
	r.Add(f)
	ops.JSONFlag(f, &r.json)
}

// A blobsChoice has the flags that say where the blobs of a backup file are.
type blobsChoice struct {
	dir         string
	catalogOnly bool
}

func (b *blobsChoice) flags(f *pflag.FlagSet, dirUsage, catalogOnlyUsage string) {
	f.StringVar(&b.dir, "blobs", "", dirUsage+" (default: blobs, next to FILE)")
	f.BoolVar(&b.catalogOnly, "catalog-only", false, catalogOnlyUsage)
	f.SetAnnotation("catalog-only", ops.OnlyTyped, []string{"true"})
}

// dirFor returns the blob directory of a backup file, or "" for the catalog alone. Errors are of usage.
func (b blobsChoice) dirFor(file string) (string, error) {
	switch {
	case b.catalogOnly && b.dir != "":
		return "", errmsg.New(ops.ErrUsage, remedy.Say("pass one or the other"), "--catalog-only cannot be combined with --blobs")
	case b.catalogOnly:
		return "", nil
	}
	return cmp.Or(b.dir, api.BlobsNextTo(file)), nil
}

// finish prints a result; one that is not OK ends with ExitFailure.
func (r *run) finish(out result, text func(io.Writer) error) error {
	err := ops.Printer{Env: r.env, JSON: r.json}.Print(out, text)
	if err == nil && !out.OK {
		err = &ops.ExitError{Code: ops.ExitFailure}
	}
	return err
}

func writeLost(w io.Writer, out result, what string) error {
	if len(out.Lost) == 0 {
		return nil
	}
	n := max(out.Missing+out.Damaged+out.NotHeld, int64(len(out.Lost)))
	_, err := fmt.Fprintf(w, "%s %s:\n", render.Count(n, "blob"), what)
	for _, d := range out.Lost[:min(20, len(out.Lost))] {
		_, err = fmt.Fprintf(w, "  %s\n", d)
	}
	writeMore(w, n-20)
	return err
}

// writeMore ends a list of which n entries were left out.
func writeMore(w io.Writer, n int64) {
	if n > 0 {
		fmt.Fprintf(w, "  and %s more: --json lists up to %s in all\n", render.Number(n), render.Number(maxLost))
	}
}

// maxLost bounds the digests that a result names.
const maxLost = 1000

func (b *result) lose(d catalog.Digest) {
	if len(b.Lost) < maxLost {
		b.Lost = append(b.Lost, d)
	}
}
