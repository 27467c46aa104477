package fingerprint_test

import (
	"bytes"
	"testing"

	"symkeep/internal/symfile/fingerprint"
	"symkeep/internal/symfile/symfiletest"
)

func FuzzRead(f *testing.F) {
	f.Add(symfiletest.PE{Timestamp: 1}.Bytes())
	f.Add(append([]byte("\x7fELF\x02\x01\x01\x00\x00\x00\x00\x00\x00\x00\x00\x00\x02\x00\x3e\x00\x01"), make([]byte, 100)...))
	f.Add(append([]byte("\xcf\xfa\xed\xfe\x07\x00\x00\x01"), make([]byte, 100)...))
	f.Fuzz(func(t *testing.T, data []byte) {
		code, err := fingerprint.Read(bytes.NewReader(data), int64(len(data)))
		if err != nil && code != "" {
			t.Errorf("Read = %q, %v", code, err)
		}
	})
}
