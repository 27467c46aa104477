package bucket

import (
	"cmp"
	"context"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/base64"
	"encoding/xml"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"
)

const (
	azureDomain  = ".blob.core.windows.net"
	azureVersion = "2020-10-02" // the first version whose listings mark folders
)

// azure is the service for Azure Blob Storage. It follows the pages Put Blob, Put Block, Put Block List, Get Blob, List Blobs and
// Delete Blob of the REST reference.
type azure struct {
	url         URL
	credentials *credentialsFile
	transport   http.RoundTripper
	identity    *azureIdentity // replaces the credentials file, if set
}

func newAzure(u URL, access Access, file *credentialsFile, t *transport) (a *azure, err error) {
	a = &azure{url: u, credentials: file, transport: t}
	if access.Role {
		a.identity, err = newAzureIdentity(u, roleClient(access))
	}
	return a, err
}

type azureRequest struct {
	method, key string
	query       url.Values
	header      http.Header
	body        part
}

func (a *azure) put(ctx context.Context, key string, p part) (bool, error) {
	header, _, err := a.call(ctx, azureRequest{method: http.MethodPut, key: key, header: http.Header{"X-Ms-Blob-Type": {"BlockBlob"}}, body: p})
	return header.Get("X-Ms-Version-Id") != "", err
}

func (a *azure) get(ctx context.Context, key, byteRange string) (io.ReadCloser, http.Header, error) {
	r := azureRequest{method: http.MethodGet, key: key}
	if byteRange != "" {
		r.header = http.Header{"X-Ms-Range": {byteRange}}
	}
	resp, err := a.send(ctx, r)
	if err != nil {
		return nil, nil, err
	}
	return resp.Body, resp.Header, nil
}

type azurePage struct {
	XMLName xml.Name `xml:"EnumerationResults"`
	Blobs   []struct {
		Name     string
		Size     int64  `xml:"Properties>Content-Length"`
		Modified string `xml:"Properties>Last-Modified"`
		Type     string `xml:"Properties>ResourceType"`
		Tier     string `xml:"Properties>AccessTier"`
	} `xml:"Blobs>Blob"`
	NextMarker string
}

func (a *azure) list(ctx context.Context, prefix string, cursor *string, yield func(Object) bool) error {
	query := url.Values{"restype": {"container"}, "comp": {"list"}, "maxresults": {"1000"}}
	if prefix != "" {
		query.Set("prefix", prefix)
	}
	for {
		if *cursor != "" {
			query.Set("marker", *cursor)
		}
		var body []byte
		err := retry(ctx, func() (err error) {
			_, body, err = a.call(ctx, azureRequest{method: http.MethodGet, query: query})
			return err
		})
		if err != nil {
			return err
		}
		var page azurePage
		if err := xml.Unmarshal(body, &page); err != nil {
			return err
		}
		for _, blob := range page.Blobs {
			modified, err := http.ParseTime(blob.Modified)
			if err != nil {
				return unsuitable("lists an object without a valid modification time")
			}
			if blob.Type != "directory" && !yield(Object{Key: blob.Name, Size: blob.Size, Modified: modified, Archived: blob.Tier == "Archive"}) {
				return nil
			}
		}
		switch page.NextMarker {
		case "":
			return nil
		case *cursor:
			return unsuitable("returns the same page of a listing twice")
		}
		*cursor = page.NextMarker
	}
}

func (a *azure) remove(ctx context.Context, key string) (bool, error) {
	_, _, err := a.call(ctx, azureRequest{method: http.MethodDelete, key: key})
	return true, err
}

type azureUpload struct {
	*azure
	key string
}

func (a *azure) beginUpload(_ context.Context, key string) (upload, error) {
	return azureUpload{a, key}, nil
}

func (u azureUpload) putPart(ctx context.Context, number int, p part) (string, error) {
	// All uploads of a key share their blocks. With the checksum in the id, they cannot mix different bytes.
	id := base64.StdEncoding.EncodeToString(fmt.Appendf(nil, "%06d%s", number, p.md5))
	_, _, err := u.call(ctx, azureRequest{method: http.MethodPut, key: u.key, query: url.Values{"comp": {"block"}, "blockid": {id}}, body: p})
	return id, err
}

func (u azureUpload) complete(ctx context.Context, ids []string) error {
	list := strings.NewReader(xml.Header + "<BlockList><Latest>" + strings.Join(ids, "</Latest><Latest>") + "</Latest></BlockList>")
	p, err := newPart(list, 0, list.Size())
	if err == nil {
		_, _, err = u.call(ctx, azureRequest{method: http.MethodPut, key: u.key, query: url.Values{"comp": {"blocklist"}}, body: p})
	}
	return err
}

// abort does nothing, because Azure deletes uncommitted blocks after a week.
func (azureUpload) abort(context.Context) {}

// call sends a request whose answer is not an object.
func (a *azure) call(ctx context.Context, r azureRequest) (http.Header, []byte, error) {
	resp, err := a.send(ctx, r)
	if err != nil {
		return nil, nil, err
	}
	body, err := readAnswer(resp)
	return resp.Header, body, err
}

// send returns a successful answer, or an error. It follows no redirect.
func (a *azure) send(ctx context.Context, r azureRequest) (*http.Response, error) {
	req, err := http.NewRequestWithContext(ctx, r.method, cmp.Or(a.url.endpoint, "https://"+a.url.account+azureDomain)+"/"+a.url.name, nil)
	if err != nil {
		return nil, err
	}
	if r.key != "" {
		req.URL.Path += "/" + r.key
	}
	req.URL.RawQuery = r.query.Encode()
	maps.Copy(req.Header, r.header)
	req.Header.Set("X-Ms-Version", azureVersion)
	req.Header.Set("X-Ms-Date", time.Now().UTC().Format(http.TimeFormat))
	if r.body.size > 0 {
		req.Body, req.ContentLength = io.NopCloser(r.body.reader()), r.body.size
		req.Header.Set("Content-MD5", r.body.md5)
	}
	if err := a.authorize(req); err != nil {
		return nil, err
	}
	resp, err := a.transport.RoundTrip(req)
	if err != nil {
		return nil, err
	}
	ok := resp.StatusCode/100 == 2
	if ok && resp.Header.Get("X-Ms-Request-Id") != "" {
		return resp, nil
	}
	body, _ := readAnswer(resp) // the headers say enough if the body is cut or is not XML
	if ok {
		return nil, errNoService
	}
	if s, _ := a.credentials.load(); resp.StatusCode == http.StatusForbidden { // the server decides, because this clock may be wrong
		if end := s.expiry(); !end.IsZero() && time.Now().After(end) {
			return nil, &failure{
				kind:   ErrRefused,
				text:   "the SAS token expired at " + end.Format(time.RFC3339),
				advice: "write a new one to " + a.credentials.path + " (no restart is needed)",
			}
		}
	}
	var answer struct{ Code, Message string }
	_ = xml.Unmarshal(body, &answer)
	return nil, answerFailure(resp.StatusCode, cmp.Or(resp.Header.Get("X-Ms-Error-Code"), answer.Code), answer.Message)
}

// authorize adds a token, or signs as "Authorize with Shared Key" describes. It knows only the headers that this file sets.
func (a *azure) authorize(req *http.Request) error {
	if a.identity != nil {
		return a.identity.authorize(req)
	}
	s, err := a.credentials.load()
	if err != nil {
		return err
	}
	if s.sas != "" { // unlike a signature, the token is of use to any server that gets it
		if to := req.URL.Scheme + "://" + req.URL.Host; to != "https://"+a.url.account+azureDomain && !slices.Contains(strings.Fields(s.origins), to) {
			return &failure{
				kind:   ErrRefused,
				text:   "the credentials file does not list this endpoint",
				advice: "if you trust it with the SAS token, add the line BlobEndpoint=" + to,
			}
		}
		req.URL.RawQuery = strings.TrimPrefix(req.URL.RawQuery+"&"+s.sas, "&")
		return nil
	}
	key, err := base64.StdEncoding.DecodeString(s.accountKey)
	if err != nil {
		return err
	}
	lines := make([]string, 12) // the method, and eleven standard headers
	lines[0] = req.Method
	if req.ContentLength > 0 {
		lines[3], lines[4] = strconv.FormatInt(req.ContentLength, 10), req.Header.Get("Content-MD5")
	}
	for _, name := range slices.Sorted(maps.Keys(req.Header)) {
		if strings.HasPrefix(name, "X-Ms-") {
			lines = append(lines, strings.ToLower(name)+":"+req.Header.Get(name))
		}
	}
	lines = append(lines, "/"+a.url.account+req.URL.EscapedPath())
	query := req.URL.Query()
	for _, name := range slices.Sorted(maps.Keys(query)) {
		lines = append(lines, name+":"+query.Get(name))
	}
	mac := hmac.New(sha256.New, key)
	io.WriteString(mac, strings.Join(lines, "\n"))
	req.Header.Set("Authorization", "SharedKey "+a.url.account+":"+base64.StdEncoding.EncodeToString(mac.Sum(nil)))
	return nil
}
