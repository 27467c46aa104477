package symhttp

import (
	"bufio"
	"io"
	"net"

	"github.com/valyala/fasthttp"
)

// needsUnchunked reports whether fasthttp would send a chunked response to an HTTP/1.0 client, which RFC 9112, section 6.1 forbids.
func needsUnchunked(rc *fasthttp.RequestCtx) bool {
	return !rc.Request.Header.IsHTTP11() && !rc.Hijacked() && rc.Response.IsBodyStream() && rc.Response.Header.ContentLength() < 0
}

// sendUnchunked sends a response of unknown length, and ends it by closing the connection. After an error it resets the
// connection, because that is the only way in which the client can notice.
func sendUnchunked(rc *fasthttp.RequestCtx) {
	sent := false
	defer func() {
		_ = rc.Response.CloseBodyStream() // it only releases resources
		if !sent {
			Reset(rc)
			return
		}
		rc.HijackSetNoResponse(true)
		rc.Hijack(func(net.Conn) {}) // fasthttp closes it afterwards
	}()
	rc.Response.Header.Del(fasthttp.HeaderTransferEncoding)
	rc.SetConnectionClose()
	out := bufio.NewWriter(rc.Conn())
	err := rc.Response.Header.Write(out)
	if err == nil && !rc.IsHead() {
		_, err = io.Copy(out, rc.Response.BodyStream())
	}
	sent = err == nil && out.Flush() == nil
}
