package webui

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"mime"
	"mime/multipart"
	"net/http"
	"net/url"
	"strings"

	"symkeep/internal/api"
	"symkeep/internal/render/remedy"
)

// maxForm bounds a form without a file, in bytes.
const maxForm = 1 << 20

// readForm parses the query and the form of a request, so that FormValue reads no more. FormValue alone ignores errors, and returns
// an empty text for each field that it could not read. An empty field may mean "no rules" or "all products".
func readForm(r *http.Request) error {
	r.Form, r.PostForm, r.MultipartForm = url.Values{}, url.Values{}, &multipart.Form{}
	query, err := url.ParseQuery(r.URL.RawQuery)
	if err != nil {
		return badForm(http.StatusBadRequest, "Write % as %25, and ; as %3B.", "The URL is not valid: %v.", err)
	}
	if r.Method == http.MethodPost {
		if r.PostForm, err = postedForm(r); err != nil {
			return err
		}
	}
	for _, fields := range []url.Values{r.PostForm, query} {
		for name, values := range fields {
			r.Form[name] = append(r.Form[name], values...)
		}
	}
	return nil
}

// postedForm returns the fields in the body of a request.
func postedForm(r *http.Request) (url.Values, error) {
	body, err := io.ReadAll(io.LimitReader(r.Body, maxForm+1))
	switch encoding := r.Header.Get("Content-Encoding"); {
	case err != nil:
		return nil, incomplete(err)
	case len(body) > maxForm:
		return nil, badForm(http.StatusRequestEntityTooLarge, "Send less text.", "The form is larger than %d MiB.", maxForm>>20)
	case len(body) == 0:
		return url.Values{}, nil
	case encoding != "" && !strings.EqualFold(encoding, "identity"):
		return nil, badForm(http.StatusUnsupportedMediaType, "Send it without compression.", "The form uses the unsupported content encoding %.80q.", encoding)
	}
	contentType := r.Header.Get("Content-Type")
	switch kind, params, _ := mime.ParseMediaType(contentType); kind {
	case "application/x-www-form-urlencoded":
		fields, err := url.ParseQuery(string(body))
		if err != nil {
			return nil, badForm(http.StatusBadRequest, "Write % as %25, and ; as %3B.", "The form is not valid: %v.", err)
		}
		return fields, nil
	case "multipart/form-data":
		return multipartFields(body, params["boundary"])
	}
	return nil, badForm(http.StatusUnsupportedMediaType, "Send it as application/x-www-form-urlencoded.", "The form has the unsupported content type %.80q.", contentType)
}

// multipartFields returns the fields of a multipart form, which must have no file.
func multipartFields(body []byte, boundary string) (url.Values, error) {
	if !bytes.Contains(body, []byte("--"+boundary+"--")) { // ReadForm accepts a form that ends in the header of a part
		return nil, incomplete(errors.New("the last boundary is missing"))
	}
	form, err := multipart.NewReader(bytes.NewReader(body), boundary).ReadForm(maxForm) // it fits into memory, so there is no temporary file
	if err != nil {
		return nil, badForm(http.StatusBadRequest, "", "The form is not valid: %v.", err)
	}
	if len(form.File) > 0 {
		return nil, badForm(http.StatusBadRequest, "Send its text as a field.", "The form contains a file.")
	}
	return form.Value, nil
}

// incomplete returns the error about a form whose end is missing.
func incomplete(cause error) error {
	return badForm(http.StatusBadRequest, "Submit it again.", "Only part of the form was received: %v.", cause)
}

// badForm is badInputWith for a form that cannot be read.
func badForm(status int, do, format string, args ...any) error {
	e := &api.Error{Status: status}
	e.Reword(fmt.Sprintf(format, args...)+" Nothing was changed.", remedy.Say("%s", do))
	return e
}
