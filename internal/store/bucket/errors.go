package bucket

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strings"
	"unicode"

	"symkeep/internal/errmsg"
	"symkeep/internal/render/remedy"
)

// The error of a request wraps one of these, or the error of its context.
var (
	// ErrMissing means that the service said that the bucket has no such object. A bare 404, as from a proxy, does not count.
	ErrMissing = errors.New("no such object")
	// ErrArchived means that the object is in a storage class that cannot be read.
	ErrArchived = errors.New("the object is archived")
	// ErrRefused means that an operator has to correct the URL, the credentials, their rights, or the certificate.
	ErrRefused = errors.New("the backup location rejected the request")
	// ErrDamaged means that an object does not have the expected size or checksum.
	ErrDamaged = errors.New("the object is corrupt")
	// ErrUnavailable means that several attempts have failed, and a later one may succeed.
	ErrUnavailable = errors.New("the backup location is unavailable")
)

// ErrUnreadable is the kind of ErrDamaged for an object that keeps failing while other objects can be read.
var ErrUnreadable = fmt.Errorf("%w and cannot be read", ErrDamaged)

// errThrottled is the kind of ErrUnavailable with which a server asks for fewer requests.
var errThrottled = errmsg.Errorf(ErrUnavailable, "the storage server is busy")

// errInternal is the kind of ErrUnavailable for a server error that names no cause.
var errInternal = errmsg.Errorf(ErrUnavailable, "the storage server has an internal error")

const fullAdvice = "make room by raising the quota, adding storage, or expiring old object versions. " +
	"Purging packages is not enough: nothing is deleted until the bucket accepts writes again, because each deletion waits for a new backup"

// errDenied is the kind of ErrRefused for which rightsAdvice may know the reason.
var errDenied = errmsg.Errorf(ErrRefused, "permission denied")

var sizeAdvice = fmt.Sprintf("configure the server and any proxies in front of it to accept request bodies of %d MiB", minPartSize>>20)

var errNoService = &failure{
	kind:   ErrRefused,
	text:   "the response did not come from a storage service",
	advice: "check the endpoint in the URL and any proxies in front of it",
}

// A failure is an error of one of the kinds above. It does not wrap its cause, which may contain a secret.
type failure struct {
	kind   error
	text   string
	advice string
}

// Error implements error.
func (f *failure) Error() string { return f.text }

// Advice implements errmsg.Advised.
func (f *failure) Advice() remedy.Remedy { return remedy.Remedy{Text: f.advice} }

// Unwrap returns the kind.
func (f *failure) Unwrap() error { return f.kind }

// answerFailure interprets an error answer. The codes are from "Error responses" in the API reference of Amazon S3, and from
// "Blob Storage error codes" and "Common REST API error codes" of Azure.
func answerFailure(status int, code, message string) *failure {
	kind, advice := ErrRefused, ""
	switch code {
	case "NoSuchKey", "BlobNotFound":
		return &failure{kind: ErrMissing, text: ErrMissing.Error()}
	case "InvalidObjectState", "BlobArchived", "BlobBeingRehydrated":
		kind, advice = ErrArchived, "restore the object from the archive, and remove the lifecycle rule that moved it there"
	case "BadDigest", "InvalidDigest", "Md5Mismatch", "InvalidRange":
		kind = ErrDamaged
	case "NoSuchBucket", "ContainerNotFound":
		advice = "create the bucket, or correct its name in the URL"
	case "InvalidAccessKeyId", "SignatureDoesNotMatch", "ExpiredToken", "InvalidToken", "AuthenticationFailed", "InvalidAuthenticationInfo":
		advice = "check that the credentials are correct and have not expired"
	case "BlobImmutableDueToPolicy", "BlobImmutableDueToLegalHold":
		advice = "symkeep needs to overwrite and delete objects, so use a container without an " +
			"immutability policy, or with version-level immutability only"
	case "KeyBasedAuthenticationNotPermitted":
		advice = "use --bucket-role or a user delegation SAS token"
	case "RequestTimeTooSkewed":
		advice = "correct this machine's clock"
	case "RequestTimeout", "IncompleteBody", "OperationAborted", "NoSuchUpload", "InvalidBlockList":
		kind = ErrUnavailable
	case "InternalError":
		kind = errInternal
	case "SlowDown", "KMS.ThrottlingException", "ServerBusy", "OperationTimedOut":
		kind = errThrottled
	default:
		switch {
		case status == http.StatusServiceUnavailable, status == http.StatusTooManyRequests:
			kind = errThrottled
		case status == http.StatusInsufficientStorage, strings.Contains(code, "Quota"):
			advice = "the bucket is full, so " + fullAdvice
		case status >= 500 && status != http.StatusNotImplemented, status == http.StatusRequestTimeout:
			kind = ErrUnavailable
		case status == http.StatusRequestedRangeNotSatisfiable:
			kind = ErrDamaged
		case status == http.StatusRequestEntityTooLarge, code == "EntityTooLarge":
			advice = sizeAdvice
		case status == http.StatusForbidden:
			kind, advice = errDenied, "check the credentials, which need read, write, list and delete permissions"
		case strings.HasPrefix(code, "KMS."):
			advice = "check that the KMS key exists in the bucket's region and is enabled"
		case code == "":
			advice = "check that the endpoint in the URL points to the storage service's API"
		}
	}
	if code == "" {
		code, message = http.StatusText(status), ""
	}
	text := fmt.Sprintf("the server responded with %d %s", status, code)
	if message, _, _ = strings.Cut(message, "\n"); message != "" {
		text += " (" + strings.TrimRight(message, ". \r") + ")"
	}
	return &failure{kind: kind, text: text, advice: advice}
}

// classify returns the failure for any error of a service.
func classify(err error) *failure {
	if f, ok := errors.AsType[*failure](err); ok {
		return f
	}
	if e, ok := errors.AsType[*url.Error](err); ok {
		err = e.Err
	}
	if _, ok := errors.AsType[*tls.CertificateVerificationError](err); ok {
		return &failure{
			kind:   ErrRefused,
			text:   err.Error(),
			advice: "if the endpoint uses a private CA, pass the CA certificate to each node with --bucket-ca-file",
		}
	}
	if _, ok := errors.AsType[tls.RecordHeaderError](err); ok || errors.Is(err, http.ErrSchemeMismatch) {
		return &failure{kind: ErrRefused, text: "the endpoint does not use TLS", advice: "check its port, or use http://"}
	}
	return &failure{kind: ErrUnavailable, text: err.Error(), advice: errmsg.RemedyOf(err).Text}
}

// explain turns the error of a service into the error for the caller: one short line without secrets.
func (b *Bucket) explain(ctx context.Context, verb, key string, err error) error {
	if err == nil {
		return nil
	}
	place := "the bucket"
	if b.url.IsDirectory() {
		place = "the backup directory"
	}
	if ctx.Err() != nil {
		return fmt.Errorf("%s %q in %s: %w", verb, key, place, ctx.Err())
	}
	f := classify(err)
	if b.url.IsDirectory() && errors.Is(f, ErrRefused) { // the problem concerns the whole directory
		return f
	}
	text := fmt.Sprintf("%s %q in %s: %.600s", verb, key, place, printable(b.credentials.redact(f.text)))
	advice := fmt.Sprintf("%.600s", printable(b.credentials.redact(f.advice)))
	isProbe := strings.HasPrefix(key, probePrefix)
	mayBeFull := verb == "write" && !isProbe // some servers have no error code for a full bucket
	switch rights := b.rightsAdvice(verb, isProbe); {
	case errors.Is(f, errDenied) && rights != "":
		advice = rights
	case errors.Is(f, errDenied) && mayBeFull:
		advice = "check that the credentials still have write permissions. If the bucket is full, " + fullAdvice
	case errors.Is(f, errInternal) && mayBeFull:
		advice = "check the storage server. If the bucket is full, " + fullAdvice
	}
	return &failure{kind: f.kind, text: text, advice: advice}
}

// rightsAdvice returns the remedy for a 403 if the settings suggest a reason that an operator would not think of.
func (b *Bucket) rightsAdvice(verb string, isProbe bool) string {
	kms := b.url.Encrypts() && b.url.encryption.sse != "AES256"
	switch {
	case b.url.isAzure() && b.access.Role:
		return "assign the Storage Blob Data Contributor role to the identity, which can take a few minutes to take effect"
	case b.url.isAzure():
		return ""
	case verb == "read" && kms:
		return "check that the credentials have read and list permissions, and kms:Decrypt for the KMS key"
	case verb == "write" && kms:
		return "check that the policies allow writing with the URL's sse and kms values, and kms:GenerateDataKey and kms:Decrypt for the KMS key"
	case verb == "write" && isProbe && !b.url.Encrypts(): // a bucket that has passed the probe needs no encryption
		return "check that the credentials have write permissions, and whether the bucket policy requires sse=AES256 or kms=ARN in the URL"
	}
	return ""
}

// printable replaces line ends and control characters in a text of the server with spaces.
func printable(text string) string {
	return strings.Join(strings.FieldsFunc(text, func(r rune) bool { return !unicode.IsPrint(r) }), " ")
}
