package conns

import (
	"io"
	"strings"
	"testing"
)

// FuzzLongHead expects that a request loses nothing but old checksums, however its bytes arrive.
func FuzzLongHead(f *testing.F) {
	for _, step := range []uint16{0, 72, 1459, 60000} {
		f.Add(uint8(250), step, false, "SymbolChecksum: a, b\r\n")
		f.Add(uint8(250), step, true, strings.Repeat("SymbolChecksum: a, b\r\n", 500))
	}
	f.Fuzz(func(t *testing.T, count uint8, step uint16, lines bool, body string) {
		dropOldChecksums([]byte(body))
		old := "SHA256:" + strings.Repeat("0", 64) + ", "
		if lines {
			old = strings.Replace(old, ", ", "\r\nsymbolchecksum: ", 1)
		}
		const begin, end = "GET /a,b HTTP/1.1\r\nAccept: a, b\r\n", " SHA256:ab;SHA512:cd\r\nVia: c, d\r\n\r\n"
		r := strings.NewReader(begin + "SymbolChecksum: " + strings.Repeat(old, int(count)) + end + body)
		p := make([]byte, 2<<10)
		n, err := completeHead(func(b []byte) (int, error) { return r.Read(b[:min(len(b), int(step)+1)]) }, p, 0)
		rest, _ := io.ReadAll(r)
		if got := string(p[:n]); err != nil || !strings.HasPrefix(got, begin) || !strings.Contains(got, end) || !strings.HasSuffix(got+string(rest), end+body) {
			t.Errorf("completeHead = %q, %v", got, err)
		}
	})
}
