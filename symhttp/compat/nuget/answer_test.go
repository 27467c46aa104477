package nuget

import (
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/valyala/fasthttp"

	"symkeep/internal/api"
)

// TestHeadOfAnswer checks that any text stays within its line, and that the head is small enough for proxies.
func TestHeadOfAnswer(t *testing.T) {
	text := "Café\r\nX-Other: 1\x00" + strings.Repeat("é", 5000)
	var rc fasthttp.RequestCtx
	warn(&rc, slices.Repeat([]string{text}, 20)...)
	failed(&rc, &api.Error{Status: http.StatusConflict, Text: text})
	head := rc.Response.Header.String()
	if !strings.HasPrefix(head, `HTTP/1.1 400 Caf\u00e9`) || strings.Contains(head, "\nX-Other") || !strings.Contains(head, "18 more finding codes") || len(head) > 3700 {
		t.Errorf("head of %d bytes = %s", len(head), head)
	}
	if strings.ContainsFunc(strings.ReplaceAll(head, "\r\n", ""), func(r rune) bool { return r < ' ' || r > '~' }) {
		t.Errorf("head = %q, want printable ASCII", head)
	}
}
