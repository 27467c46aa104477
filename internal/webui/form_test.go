package webui

import (
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/iotest"
)

const (
	urlEncoded    = "application/x-www-form-urlencoded"
	multipartType = "multipart/form-data; boundary=x"
	multipartForm = "--x\r\nContent-Disposition: form-data; name=\"a\"\r\n\r\n1\r\n--x\r\nContent-Disposition: form-data; name=\"b\"\r\n\r\n2\r\n--x--"
)

func post(target, contentType string, body io.Reader) *http.Request {
	r := httptest.NewRequest("POST", target, body)
	r.Header.Set("Content-Type", contentType)
	return r
}

func TestReadForm(t *testing.T) {
	for _, tt := range []struct{ contentType, body, want string }{
		{"", "", "a=query"},
		{urlEncoded, "a=1&b=2", "a=1&a=query&b=2"},
		{"Application/X-WWW-Form-URLEncoded; charset=UTF-8", "b=%3B", "a=query&b=%3B"},
		{multipartType, multipartForm, "a=1&a=query&b=2"},
	} {
		r := post("/ui/?a=query", tt.contentType, strings.NewReader(tt.body))
		if err := readForm(r); err != nil || r.Form.Encode() != tt.want {
			t.Errorf("readForm(%q) = %s, %v, want %s", tt.body, r.Form.Encode(), err, tt.want)
		}
	}
}

// The interface has no client here, so a handler that runs panics.
func TestUnreadFormRunsNoHandler(t *testing.T) {
	u := New(nil, nil, nil, nil)
	refused := func(what string, r *http.Request, status int) {
		t.Helper()
		w := httptest.NewRecorder()
		u.ServeHTTP(w, r)
		if w.Code != status || !strings.Contains(w.Body.String(), "Nothing was changed.") {
			t.Errorf("%s at %s = %d, want %d and an explanation", what, r.URL, w.Code, status)
		}
	}
	text := strings.NewReader
	for _, path := range []string{"/ui/retention", "/ui/packages/x/pin", "/ui/packages/retry", "/ui/login"} {
		large := text("a=" + strings.Repeat("1", 3*maxForm))
		refused("a large form", post(path, urlEncoded, large), 413)
		if large.Len() < maxForm {
			t.Errorf("%d bytes of a large form are not read, want at least %d", large.Len(), maxForm)
		}
		refused("a lost connection", post(path, urlEncoded, io.MultiReader(text("a=1"), iotest.ErrReader(io.ErrUnexpectedEOF))), 400)
		refused("a wrong escape", post(path, urlEncoded, text("a=100%")), 400)
		refused("a semicolon", post(path, urlEncoded, text("a=1;2")), 400)
		refused("a wrong escape in the query", post(path+"?product=100%", urlEncoded, text("")), 400)
		refused("JSON", post(path, "application/json", text(`{"a":1}`)), 415)
		refused("no type", post(path, "", text("a=1")), 415)
		refused("no boundary", post(path, "multipart/form-data", text(multipartForm)), 400)
		refused("a file", post(path, multipartType, text(strings.Replace(multipartForm, `"a"`, `"a"; filename="a"`, 1))), 400)
		compressed := post(path, urlEncoded, text("\x1f\x8b"))
		compressed.Header.Set("Content-Encoding", "gzip")
		refused("gzip", compressed, 415)
	}
	for n := 1; n < len(multipartForm); n++ {
		refused("a part of a form", post("/ui/retention", multipartType, text(multipartForm[:n])), 400)
	}
	refused("a wrong escape in a filter", httptest.NewRequest("GET", "/ui/packages/delete?product=100%", nil), 400)
}

func TestIncompleteFindForm(t *testing.T) {
	for _, body := range []string{"", multipartForm[:strings.Index(multipartForm, "1")+1]} {
		if next, err := readFindForm(post(findPath, multipartType, strings.NewReader(body))); err == nil {
			t.Errorf("readFindForm(%q) = %v, want an error", body, next)
		}
	}
}
