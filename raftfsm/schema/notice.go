package schema

import (
	"encoding/binary"

	"symkeep/internal/catalog"
)

// A NoticeRow is a notice, with the cluster time at which it was sent or dropped.
type NoticeRow struct {
	catalog.Notice
	Done catalog.ClusterTime `json:"done,omitempty"`
}

// DecodeNotice reads a notice row. A malformed row panics.
func DecodeNotice(v []byte) NoticeRow { return decodeRow[NoticeRow]("notice", v) }

// NoticeKey returns the key of a notice. seq is the log index of the command that caused it.
func NoticeKey(seq uint64) []byte { return binary.BigEndian.AppendUint64(nil, seq) }

// NoticeSeq returns the number in a NoticeKey.
func NoticeSeq(key []byte) uint64 { return binary.BigEndian.Uint64(key) }
