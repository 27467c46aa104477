// Package bucket stores objects in an S3-compatible bucket, a container of Azure Blob Storage, or a directory. It retries, resumes,
// and ends stalled requests. It knows nothing about the content or the keys of the objects.
//
// Credentials come from one file, or from the role of the machine if the caller asks for it. The package never searches for them.
package bucket

import (
	"cmp"
	"context"
	"errors"
	"io"
	"net/http"
	"strings"
	"time"

	"symkeep/internal/errmsg"
)

// Access says how this machine reaches a bucket. S3 and Azure need either CredentialsFile or Role.
type Access struct {
	CredentialsFile string
	Role            bool              // use the AWS role or Azure identity of the instance, task or pod
	CAFile          string            // certificates to trust in addition to those of the system
	Stall           time.Duration     // how long a request may make no progress; 0 means 30 s
	Transport       http.RoundTripper // replaces the network in tests

	// Patience is how long each read or listing retries while the bucket is unavailable. With 0, or with an unknown host name,
	// it fails after a few quick attempts, as writes always do.
	Patience time.Duration
	// Waiting, if set, gets the error before each pause of Patience. Concurrent reads call it concurrently.
	Waiting func(error)

	Directory       URL             // the only directory that may be changed; any other can only be read
	DirectoryClient DirectoryClient // nil makes the system calls in this process
	DataDir         string          // see Traits.SameDisk
	MayBeEmpty      bool            // the directory is new, so it may have no backup; otherwise that gives ErrNoBackup
}

func (a Access) stallLimit() time.Duration { return cmp.Or(a.Stall, 30*time.Second) }

// An Object is an entry of a listing, or the result of Stat.
type Object struct {
	Key      string
	Size     int64
	Modified time.Time
	// Archived is set by List for a storage class that cannot be read. S3 still lists that class while it has a restored copy,
	// and does not list the archive tiers of Intelligent-Tiering. Stat is right in both cases.
	Archived bool
	// Expires is set by Stat if S3 announces that it will delete the object. It has no date: `the lifecycle rule "tidy"`.
	Expires string
}

// A service is the protocol of one kind of bucket. Its keys include the prefix. Only list retries.
type service interface {
	// put reports whether the object got a version id.
	put(ctx context.Context, key string, p part) (versioned bool, err error)
	// get takes a value of the header Range, or "" for the whole object.
	get(ctx context.Context, key, byteRange string) (io.ReadCloser, http.Header, error)
	// list begins at *cursor and advances it, so that another call continues after a failure.
	list(ctx context.Context, prefix string, cursor *string, yield func(Object) bool) error
	// remove reports whether the versions of the object remain, if it has any.
	remove(ctx context.Context, key string) (versionsRemain bool, err error)
}

// A remoteService sends objects over a network, so it has the server verify their MD5, and sends large ones in parts.
type remoteService interface {
	service
	beginUpload(ctx context.Context, key string) (upload, error)
}

var _, _ remoteService = (*s3)(nil), (*azure)(nil)

// A Bucket is safe for concurrent use. Its keys are relative to the prefix of its URL.
type Bucket struct {
	url         URL
	access      Access
	credentials *credentialsFile
	transport   *transport
	service     service
	reads       readHistory
}

// Open reads the files of a, and sends no request.
func Open(u URL, a Access) (*Bucket, error) {
	switch {
	case u.IsDirectory():
		return &Bucket{url: u, access: a, transport: &transport{}, credentials: &credentialsFile{}, service: newFolder(u, a)}, nil
	case a.Role && a.CredentialsFile != "":
		return nil, &failure{kind: ErrRefused, text: "both --bucket-credentials-file and --bucket-role are set", advice: "remove one"}
	case !a.Role && a.CredentialsFile == "":
		return nil, &failure{
			kind:   ErrRefused,
			text:   "no credentials for the bucket",
			advice: "set --bucket-credentials-file, or --bucket-role to use the machine's AWS role or Azure identity",
		}
	}
	t, err := newTransport(a)
	if err != nil {
		return nil, &failure{kind: ErrRefused, text: "bucket CA file: " + err.Error(), advice: errmsg.RemedyOf(err).Text}
	}
	b := &Bucket{url: u, access: a, transport: t, credentials: &credentialsFile{path: a.CredentialsFile, azure: u.isAzure()}}
	if !a.Role {
		if _, err := b.credentials.load(); err != nil {
			return nil, err
		}
	}
	if u.isAzure() {
		b.service, err = newAzure(u, a, b.credentials, t)
	} else {
		b.service, err = newS3(u, newKeyProvider(a, b.credentials), t)
	}
	if err != nil {
		return nil, &failure{kind: ErrRefused, text: "bucket " + u.String() + ": " + err.Error(), advice: errmsg.RemedyOf(err).Text}
	}
	return b, nil
}

// URL returns the argument of Open.
func (b *Bucket) URL() URL { return b.url }

// CredentialsExpire returns the end of the SAS token that is now in the credentials file. It returns the zero time for other
// credentials, and for a token whose end is in a stored access policy.
func (b *Bucket) CredentialsExpire() time.Time {
	s, _ := b.credentials.load() // each request reports this error
	return s.expiry()
}

// Close closes the idle connections. Running requests continue.
func (b *Bucket) Close() {
	if t, ok := b.transport.next.(*http.Transport); ok {
		t.CloseIdleConnections()
	}
}

// List calls visit for each object whose key begins with prefix, in no particular order. It returns the first error of visit.
// The listing is complete only if List returns nil. If it may have more than 1,000 objects, prefix must be empty or end with
// a slash, because SeaweedFS 4.18 skips objects otherwise. After an outage, the listing continues where it stopped.
func (b *Bucket) List(ctx context.Context, prefix string, visit func(Object) error) error {
	var stopped error
	down := outage{bucket: b, verb: "list", key: prefix}
	yield := func(o Object) bool {
		if strings.HasPrefix(o.Key, b.url.prefix+prefix) && !strings.HasSuffix(o.Key, "/") { // some servers list folders
			o.Key = o.Key[len(b.url.prefix):]
			stopped = visit(o)
		}
		return stopped == nil
	}
	for cursor := ""; ; {
		before := cursor
		err := b.service.list(ctx, b.url.prefix+prefix, &cursor, yield)
		if stopped != nil {
			return stopped
		}
		if cursor != before {
			down.began = time.Time{}
		}
		if !down.wait(ctx, err) {
			return b.explain(ctx, down.verb, prefix, err)
		}
	}
}

// Delete deletes an object, if it exists. A bucket with versioning only hides it.
func (b *Bucket) Delete(ctx context.Context, key string) error {
	_, err := b.remove(ctx, key)
	return err
}

func (b *Bucket) remove(ctx context.Context, key string) (versionsRemain bool, err error) {
	err = retry(ctx, func() (err error) {
		versionsRemain, err = b.service.remove(ctx, b.url.prefix+key)
		return err
	})
	if errors.Is(err, ErrMissing) {
		return versionsRemain, nil
	}
	return versionsRemain, b.explain(ctx, "delete", key, err)
}
