package bucket

import (
	"cmp"
	"errors"
	"net/http"
	"slices"

	"github.com/minio/minio-go/v7/pkg/encrypt"

	"symkeep/internal/errmsg"
	"symkeep/internal/render/remedy"
	"symkeep/internal/sys/lazyre"
)

var kmsPattern = lazyre.New(`^[\w:/.-]*$`)

// encryption has the options sse and kms of a URL. It implements encrypt.ServerSide, because minio-go lacks aws:kms:dsse.
// The zero value asks for nothing.
type encryption struct{ sse, kms string }

func (e encryption) validate() error {
	switch {
	case !slices.Contains([]string{"", "AES256", "aws:kms", "aws:kms:dsse"}, e.sse):
		return errors.New("invalid sse option in the bucket URL: expected AES256, aws:kms or aws:kms:dsse")
	case !kmsPattern().MatchString(e.kms):
		return errors.New("invalid kms option in the bucket URL: expected a key ID, alias/NAME, or an ARN")
	case e.kms != "" && e.sse == "AES256":
		return errmsg.New(nil, remedy.Say("set sse=aws:kms, or remove kms"), "the bucket URL sets kms, but sse=AES256 does not use a KMS key")
	}
	return nil
}

// Type implements encrypt.ServerSide.
func (e encryption) Type() encrypt.Type {
	if e.sse == "AES256" {
		return encrypt.S3
	}
	return encrypt.KMS
}

// Marshal implements encrypt.ServerSide by setting the encryption headers of an upload. A KMS key alone implies aws:kms.
func (e encryption) Marshal(h http.Header) {
	if e != (encryption{}) {
		h.Set(encrypt.SseGenericHeader, cmp.Or(e.sse, "aws:kms"))
	}
	if e.kms != "" {
		h.Set(encrypt.SseKmsKeyID, e.kms)
	}
}
