package bucket

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"io"
	"net/http"
	"net/url"
	"strings"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/credentials"
	"github.com/minio/minio-go/v7/pkg/s3utils"
)

// s3 is the service for Amazon S3 and compatible servers.
type s3 struct {
	name, region string
	encryption   encryption
	client       *minio.Core // does not retry
	lister       *minio.Core // retries each page of a listing
}

func newS3(u URL, keys credentials.Provider, t *transport) (*s3, error) {
	endpoint, err := url.Parse(cmp.Or(u.endpoint, "https://s3.amazonaws.com"))
	if err != nil {
		return nil, err
	}
	// Without a region, minio-go would ask for it, which needs another right.
	s := &s3{name: u.name, encryption: u.encryption, region: cmp.Or(u.region, s3utils.GetRegionFromURL(*endpoint), "us-east-1")}
	options := minio.Options{
		Creds: credentials.New(keys), Secure: endpoint.Scheme == "https", Region: s.region, Transport: s3Transport{t}, MaxRetries: 1,
		BucketLookup: map[string]minio.BucketLookupType{"path": minio.BucketLookupPath, "host": minio.BucketLookupDNS}[u.style],
	}
	if s.client, err = minio.NewCore(endpoint.Host, &options); err != nil {
		return nil, err
	}
	options.MaxRetries = attempts
	if s.lister, err = minio.NewCore(endpoint.Host, &options); err != nil {
		return nil, err
	}
	s.client.SetS3EnableDualstack(false) // use the host names that the tools of AWS use, which firewalls know
	s.lister.SetS3EnableDualstack(false)
	return s, s3utils.CheckValidBucketName(u.name)
}

func (s *s3) put(ctx context.Context, key string, p part) (bool, error) {
	// Without this option, minio-go signs in chunks over HTTP, and some servers store the framing.
	options := minio.PutObjectOptions{DisableContentSha256: true, ServerSideEncryption: s.encryption}
	info, err := s.client.PutObject(ctx, s.name, key, p.reader(), p.size, p.md5, "", options)
	return info.VersionID != "" && info.VersionID != "null", s.translate(err)
}

func (s *s3) get(ctx context.Context, key, byteRange string) (io.ReadCloser, http.Header, error) {
	var options minio.GetObjectOptions
	if byteRange != "" {
		options.Set("Range", byteRange)
	}
	body, _, header, err := s.client.GetObject(ctx, s.name, key, options)
	return body, header, s.translate(err)
}

func (s *s3) list(ctx context.Context, prefix string, cursor *string, yield func(Object) bool) error {
	return s.listWith(ctx, minio.ListObjectsOptions{Prefix: prefix, Recursive: true, FetchOwner: new(false), StartAfter: *cursor}, cursor, yield)
}

func (s *s3) listWith(ctx context.Context, options minio.ListObjectsOptions, cursor *string, yield func(Object) bool) error {
	first := true
	for o := range s.lister.ListObjectsIter(ctx, s.name, options) {
		if first && !options.UseV1 && minio.ToErrorResponse(o.Err).Code == minio.NotImplemented { // old versions of Ceph
			options.UseV1 = true
			return s.listWith(ctx, options, cursor, yield)
		}
		archived := o.StorageClass == "GLACIER" || o.StorageClass == "DEEP_ARCHIVE"
		if o.Err != nil || !yield(Object{Key: o.Key, Size: o.Size, Modified: o.LastModified, Archived: archived}) {
			return s.translate(o.Err)
		}
		first, *cursor = false, o.Key
	}
	return ctx.Err() // minio-go ends a cancelled listing as if it were complete
}

// deleteMarkerKey is the context key of a *bool, in which s3Transport reports a header that minio-go does not return.
type deleteMarkerKey struct{}

func (s *s3) remove(ctx context.Context, key string) (marked bool, err error) {
	err = s.client.RemoveObject(context.WithValue(ctx, deleteMarkerKey{}, &marked), s.name, key, minio.RemoveObjectOptions{})
	return marked, s.translate(err)
}

func (s *s3) translate(err error) error {
	answer, ok := errors.AsType[minio.ErrorResponse](err)
	if !ok {
		return err
	}
	if answer.StatusCode == 0 { // minio-go could not parse the headers
		return errNoService
	}
	if strings.Contains(answer.Code, " ") { // the answer has no code, and minio-go has copied the status line
		answer.Code = ""
	}
	f := answerFailure(answer.StatusCode, answer.Code, answer.Message)
	if errors.Is(f, ErrRefused) && answer.Region != "" && answer.Region != s.region {
		f.advice = "set region=" + answer.Region + " in the URL"
	}
	return f
}

type s3Upload struct {
	*s3
	key, id string
}

func (s *s3) beginUpload(ctx context.Context, key string) (upload, error) {
	id, err := s.client.NewMultipartUpload(ctx, s.name, key, minio.PutObjectOptions{ServerSideEncryption: s.encryption})
	return s3Upload{s, key, id}, s.translate(err)
}

func (u s3Upload) putPart(ctx context.Context, number int, p part) (string, error) {
	options := minio.PutObjectPartOptions{Md5Base64: p.md5, DisableContentSha256: true}
	stored, err := u.client.PutObjectPart(ctx, u.name, u.key, u.id, number, p.reader(), p.size, options)
	return stored.ETag, u.translate(err)
}

func (u s3Upload) complete(ctx context.Context, ids []string) error {
	parts := make([]minio.CompletePart, len(ids))
	for i, id := range ids {
		parts[i] = minio.CompletePart{PartNumber: i + 1, ETag: id}
	}
	_, err := u.client.CompleteMultipartUpload(ctx, u.name, u.key, u.id, parts, minio.PutObjectOptions{})
	return u.translate(err)
}

func (u s3Upload) abort(ctx context.Context) {
	_ = u.client.AbortMultipartUpload(ctx, u.name, u.key, u.id) // if this fails, a lifecycle rule has to do it
}

// s3Transport refuses answers that do not come from S3, such as the pages of a proxy. minio-go would take any 404 for a missing
// object, any 200 for a stored object, and any XML for an empty listing.
type s3Transport struct{ next http.RoundTripper }

// RoundTrip implements http.RoundTripper.
func (t s3Transport) RoundTrip(req *http.Request) (*http.Response, error) {
	resp, err := t.verifiedAnswer(req)
	if errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) { // minio-go would put the whole URL into the text
		err = errors.New("the server closed the connection")
	}
	return resp, err
}

func (t s3Transport) verifiedAnswer(req *http.Request) (*http.Response, error) {
	resp, err := t.next.RoundTrip(req)
	if err != nil {
		return nil, err
	}
	ok, listing := resp.StatusCode/100 == 2, req.URL.Query().Has("prefix")
	if ok && req.Method == http.MethodGet && !listing && resp.Header.Get("ETag") != "" {
		return resp, nil
	}
	body, err := readAnswer(resp)
	switch {
	case err != nil:
		return nil, err
	case resp.StatusCode == http.StatusNotFound && !bytes.Contains(body, []byte("</Error>")):
		return nil, answerFailure(resp.StatusCode, "", "")
	case ok && listing && !bytes.Contains(body, []byte("<ListBucket")),
		ok && req.Method == http.MethodDelete && len(body) > 0,
		ok && !listing && (req.Method == http.MethodGet || req.Method == http.MethodPut) && resp.Header.Get("ETag") == "":
		return nil, errNoService
	}
	if marked, ok := req.Context().Value(deleteMarkerKey{}).(*bool); ok {
		*marked = resp.Header.Get("X-Amz-Delete-Marker") == "true"
	}
	resp.Body = io.NopCloser(bytes.NewReader(body))
	return resp, nil
}
