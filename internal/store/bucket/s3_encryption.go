package bucket

import (
	"cmp"
	"errors"
	"net/http"
	"slices"

	"github.com/minio/minio-go/v7/pkg/encrypt"

	"symkeep/internal/sys/lazyre"
)

var kmsPattern = lazyre.New(`^[\w:/.-]*$`)

// encryption has the options sse and kms of a URL. It implements encrypt.ServerSide, because minio-go lacks aws:kms:dsse.
// The zero value asks for nothing.
type encryption struct{ sse, kms string }

func (e encryption) validate() error {
	switch {
	case !slices.Contains([]string{"", "AES256", "aws:kms", "aws:kms:dsse"}, e.sse):
		return errors.New("the option sse in the URL of the bucket is not valid: expected AES256, aws:kms or aws:kms:dsse")
	case !kmsPattern().MatchString(e.kms):
		return errors.New("the option kms in the URL of the bucket is not valid: expected the id of a key, alias/NAME, or an ARN")
	case e.kms != "" && e.sse == "AES256":
		return errors.New("the URL of the bucket has the option kms, but sse=AES256 uses no KMS key: set sse=aws:kms, or remove kms")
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

// Marshal implements encrypt.ServerSide.
func (e encryption) Marshal(h http.Header) {
	if e != (encryption{}) {
		h.Set(encrypt.SseGenericHeader, cmp.Or(e.sse, "aws:kms"))
	}
	if e.kms != "" {
		h.Set(encrypt.SseKmsKeyID, e.kms)
	}
}
