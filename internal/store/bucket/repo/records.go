package repo

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc32"
	"io"

	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/internal/render/remedy"
	"symkeep/internal/store/bucket"
)

const (
	maxRecord      = 128 << 10
	checksumField  = `,"crc32":`
	checksumFormat = checksumField + "\"%08x\"}\n"
)

// errMalformed means that a link or an objection was downloaded, but is not valid.
var errMalformed = fmt.Errorf("invalid content: %w", bucket.ErrDamaged)

// isUnreadable reports whether an object exists, but repeating the request will not return its content.
func isUnreadable(err error) bool {
	return errors.Is(err, bucket.ErrDamaged) || errors.Is(err, bucket.ErrArchived)
}

// readRecord downloads a link or an objection, up to maxRecord bytes.
func readRecord(ctx context.Context, b *bucket.Bucket, key string) ([]byte, error) {
	body, _, err := b.Get(ctx, key, 0)
	if err != nil {
		return nil, err
	}
	defer body.Close()
	return io.ReadAll(io.LimitReader(body, maxRecord))
}

// writeRecord stores one line of JSON. Its last field is a checksum, because a flipped bit often leaves JSON valid.
func writeRecord[T catalog.ChainLink | Objection](ctx context.Context, b *bucket.Bucket, key string, record T) error {
	data, err := json.Marshal(record)
	if err != nil {
		return err
	}
	data = bytes.TrimSuffix(data, []byte("}"))
	data = fmt.Appendf(data, checksumFormat, crc32.ChecksumIEEE(data))
	return b.Put(ctx, key, bytes.NewReader(data), int64(len(data)))
}

// checksumMatches verifies the CRC at the end of a record. It accepts records without one, which older versions write.
func checksumMatches(data []byte) bool {
	at := bytes.LastIndex(data, []byte(checksumField))
	return at < 0 || string(data[at:]) == fmt.Sprintf(checksumFormat, crc32.ChecksumIEEE(data[:at]))
}

func readLink(ctx context.Context, b *bucket.Bucket, key string) (catalog.ChainLink, error) {
	data, err := readRecord(ctx, b, key)
	if err != nil {
		return catalog.ChainLink{}, err
	}
	return parseLink(key, data)
}

// parseLink decodes and validates the link stored under key. It returns errMalformed for invalid content, and an error that wraps
// bucket.ErrRefused for a newer layout.
func parseLink(key string, data []byte) (catalog.ChainLink, error) {
	if !checksumMatches(data) {
		return catalog.ChainLink{}, errMalformed
	}
	var l catalog.ChainLink
	err := json.Unmarshal(data, &l)
	if l.Layout > catalog.ChainLayout {
		return catalog.ChainLink{}, errmsg.New(bucket.ErrRefused, remedy.Say("use a newer version of symkeep"),
			"the backup location uses layout %d, but this version supports layouts up to %d", l.Layout, catalog.ChainLayout)
	}
	validNumber := l.Number > 0 && (key == HeadKey || key == linkKey(l.Number))
	validKeys := isCatalog(l.Key) && (l.Previous == "" || isCatalog(l.Previous))
	for _, k := range l.Kept {
		validKeys = validKeys && isCatalog(k.Key)
	}
	if err != nil || !validNumber || !validKeys {
		return catalog.ChainLink{}, errMalformed
	}
	return l, nil
}

func readObjection(ctx context.Context, b *bucket.Bucket) (Objection, error) {
	data, err := readRecord(ctx, b, ObjectionKey)
	if err != nil {
		return Objection{}, err
	}
	return parseObjection(data)
}

// parseObjection decodes and validates an objection. It returns the zero value for a cleared one, and errMalformed for invalid
// content.
func parseObjection(data []byte) (Objection, error) {
	var o Objection
	if !checksumMatches(data) || json.Unmarshal(data, &o) != nil {
		return Objection{}, errMalformed
	}
	if o == (Objection{}) { // a take-over has cleared it
		return o, nil
	}
	validSender := o.From != "" && catalog.CheckText("from", o.From, 500) == nil
	validBackup := o.Backup == "" || isCatalog(o.Backup)
	if o.Against == 0 || !validSender || !validBackup {
		return Objection{}, errMalformed
	}
	return o, nil
}

func isCatalog(key string) bool {
	_, ok := catalog.ParseCatalogKey(key)
	return ok
}
