package nuget

import (
	"fmt"
	"net/http"
	"strings"

	"github.com/valyala/fasthttp"

	"symkeep/internal/api"
	"symkeep/symhttp"
	"symkeep/symhttp/compat"
)

// Limits of the texts in the head of an answer, in bytes. nginx refuses a head of over 4 KiB.
const (
	maxLine     = 700
	maxWarnings = 2000
)

// failed adds an error to the head of the answer, because clients never show the body. They print the reason phrase, which some
// proxies replace, and the warnings.
func failed(rc *fasthttp.RequestCtx, e *api.Error) {
	symhttp.Drain(rc)
	if e.Status == http.StatusConflict { // with --skip-duplicate, clients would report success
		rc.SetStatusCode(http.StatusBadRequest)
	}
	text := compat.Explain(e, "pass a token with the pusher role as --api-key, or as --symbol-api-key if you use --symbol-source")
	rc.Response.Header.SetStatusMessage([]byte(headerText(text)))
	warn(rc, text)
}

// warn adds lines that clients print, as many as fit into maxWarnings.
func warn(rc *fasthttp.RequestCtx, lines ...string) {
	const header = "X-NuGet-Warning"
	room := maxWarnings
	for i, line := range lines {
		line = headerText(line)
		if room -= len(header+": \r\n") + len(line); room < 0 {
			rc.Response.Header.Add(header, fmt.Sprintf("%d more finding codes: see the package in the web interface", len(lines)-i))
			return
		}
		rc.Response.Header.Add(header, line)
	}
}

// headerText returns at most maxLine bytes of printable ASCII. It escapes other characters, because clients read headers as Latin-1.
func headerText(text string) string {
	var b strings.Builder
	for _, r := range text {
		next := string(r)
		if r < ' ' || r > '~' {
			next = fmt.Sprintf(`\u%04x`, r)
		}
		if b.Len()+len(next) > maxLine-len("...") {
			return b.String() + "..."
		}
		b.WriteString(next)
	}
	return b.String()
}
