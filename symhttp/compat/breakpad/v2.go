package breakpad

import (
	"cmp"
	"context"
	"crypto/rand"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strings"

	"symkeep/internal/api"
	"symkeep/internal/api/upload"
	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/internal/render/remedy"
	"symkeep/symhttp"
	"symkeep/symhttp/compat"
)

// maxCompletion bounds the body of the last request, in bytes.
const maxCompletion = 16 << 10

// checkStatus always answers MISSING. If a build skipped a file, retention could delete the only package that has it.
func checkStatus(rq *symhttp.Request, _ string) error {
	reply(rq, `{"status": "MISSING"}`)
	return nil
}

// create opens the package of an upload. The client sends the file without its token, so the URL has a grant for this one upload.
// The key of the upload is the hash of the grant: the catalog stores the key, and proxies log it.
func (h handlers) create(rq *symhttp.Request, product string) error {
	ctx, cancel := rq.Call()
	defer cancel()
	grant := rand.Text()
	key := keyOf(grant)
	p, err := h.node.OpenUpload(ctx, upload.Description{Client: client, Product: product, Key: key})
	if err != nil {
		return err
	}
	rq.AuditPackage(p.Package, product, "")
	target := rq.Address() + prefix + url.PathEscape(product) + "/v1/uploads/" + key + "?key=" + grant
	reply(rq, fmt.Sprintf(`{"uploadUrl": %q, "uploadKey": %q}`, target, key))
	return nil
}

func keyOf(grant string) string { return fmt.Sprintf("%.16x", sha256.Sum256([]byte(grant))) }

// put parks the file, because only the last request has its name.
func (h handlers) put(rq *symhttp.Request, product string) error {
	key := rq.Args[1]
	if keyOf(rq.Query("key")) != key {
		return errmsg.New(api.ErrRefused, remedy.Say("use the URL returned by uploads:create, including its query string"), "invalid upload URL")
	}
	p, err := h.find(rq, product, key)
	if err != nil {
		return err
	}
	if err := compat.Receive(rq, func(body io.Reader) error { return h.node.ParkFile(rq.Context(), p.ID, body) }); err != nil {
		return err
	}
	reply(rq, "{}")
	return nil
}

// complete commits the package and waits for its verdict. If a client repeats the request, it gets the same verdict.
func (h handlers) complete(rq *symhttp.Request, product string) error {
	key, ok := strings.CutSuffix(rq.Args[1], ":complete")
	if !ok {
		return errmsg.Errorf(catalog.ErrNotFound, "the path must end with :complete")
	}
	body, err := rq.ReadBody(maxCompletion)
	if err != nil {
		return err
	}
	s, err := parseCompletion(body)
	if err != nil {
		return err
	}
	p, err := h.find(rq, product, key)
	if err == nil && p.State == catalog.StateOpen {
		p.ID, err = compat.Submit(rq, h.node, func(ctx context.Context, d upload.Draft) (upload.Description, error) {
			err := h.node.ReadParkedFile(ctx, p.ID, func(r io.Reader) error { return s.addTo(ctx, d, r) })
			return upload.Description{Client: client, Product: product, Key: key}, cmp.Or(err, s.checkID())
		})
	}
	if err != nil {
		return err
	}
	if _, err = h.awaitGood(rq, p.ID); err == nil {
		reply(rq, `{"result": "OK"}`)
	}
	return err
}

// find returns the package of an upload, unless it has expired.
func (h handlers) find(rq *symhttp.Request, product, key string) (catalog.Package, error) {
	ctx, cancel := rq.Call()
	defer cancel()
	p, err := h.node.FindUpload(ctx, product, key)
	if errors.Is(err, catalog.ErrNotFound) || p.State == catalog.StateExpired {
		err = errmsg.New(catalog.ErrNotFound, remedy.Say("upload the file again"), "the upload has expired or was never started")
	}
	return p, err
}

// reply answers with JSON that the caller has written. Clients read it with regular expressions, which need one space after each
// colon and cannot decode escapes.
func reply(rq *symhttp.Request, json string) {
	symhttp.Text(rq.RequestCtx, http.StatusOK, json+"\n")
	rq.SetContentType("application/json")
}
