// Package source opens the bucket of a backup for the commands that read it without a cluster.
package source

import (
	"os"
	"path/filepath"

	"symkeep/internal/api"
	"symkeep/internal/store/bucket"
	"symkeep/internal/sys/localpath"
)

// IsBucket reports whether an argument names a bucket or a backup directory, rather than a backup file.
func IsBucket(argument string) bool {
	if localpath.IsURL(argument) {
		return true
	}
	info, err := os.Stat(argument)
	return err == nil && info.IsDir()
}

// Parse is bucket.Parse for an argument that may also be a relative path on this machine.
func Parse(argument string) (bucket.URL, error) {
	if argument == "" || localpath.IsURL(argument) {
		return bucket.Parse(argument)
	}
	dir, err := filepath.Abs(argument)
	if err != nil {
		return bucket.URL{}, err
	}
	return bucket.Parse(dir)
}

// Open opens a bucket with the access that a request gives. It sends no request, and a directory can only be read.
// waiting is as in bucket.Access, and may be nil.
func Open(url string, req api.RestoreRequest, waiting func(error)) (*bucket.Bucket, error) {
	u, err := Parse(url)
	if err != nil {
		return nil, err
	}
	return bucket.Open(u, bucket.Access{
		CredentialsFile: req.BucketCredentialsFile, Role: req.BucketRole, CAFile: req.BucketCAFile,
		Transport: req.BucketTransport, Patience: req.BucketPatience, Waiting: waiting,
	})
}
