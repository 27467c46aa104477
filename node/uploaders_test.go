package node

import (
	"bytes"
	"compress/zlib"
	"encoding/json"
	"fmt"
	"io"
	"mime/multipart"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/internal/testenv/memnet"
	"symkeep/raftfsm"
	"symkeep/raftfsm/view"
)

// TestUploaders sends the requests of NuGet and sym_upload to three nodes in turn. The tests in e2e run the real programs.
func TestUploaders(t *testing.T) {
	memnet.Simulate(t, func(t *testing.T) {
		u := &uploader{t: t, nodes: startCluster(t, 3)}
		first := u.nodes[0]
		_, err := first.tokenRegistry.CreateToken(t.Context(), api.TokenRequest{Label: "admin", Role: catalog.RoleOperator})
		token, terr := first.tokenRegistry.CreateToken(t.Context(), api.TokenRequest{Label: "ci", Role: catalog.RolePusher, Products: []string{"App", "my app"}})
		if err != nil || terr != nil {
			t.Fatal(err, terr)
		}
		if _, err := first.tokenRegistry.SetAccess(t.Context(), api.AccessRequest{API: api.AccessToken}); err != nil {
			t.Fatal(err)
		}
		u.token = token.Secret
		u.testNuGet()
		u.testBreakpadV1()
		u.testBreakpadV2()
		u.testUnfinished()
		u.testLogs()
	})
}

// An uploader sends each request to the next node.
type uploader struct {
	t     *testing.T
	nodes []*testNode
	sent  int
	token string
}

// send sends a chunked request, and checks that the status line, the headers or the body of the answer have some texts. It returns
// the body.
func (u *uploader) send(method, path string, header http.Header, body []byte, status int, texts ...string) []byte {
	u.t.Helper()
	u.sent++
	n := u.nodes[u.sent%len(u.nodes)]
	req, err := http.NewRequestWithContext(u.t.Context(), method, n.c.Base()+path, io.MultiReader(bytes.NewReader(body)))
	if err != nil {
		u.t.Fatal(err)
	}
	req.Host, req.Header = "symbols", header
	resp, err := n.web.Do(req)
	if err != nil {
		u.t.Fatal(err)
	}
	defer resp.Body.Close()
	got, err := io.ReadAll(resp.Body)
	all := fmt.Sprintf("%s\nwarnings: %s\n%s", resp.Status, strings.Join(resp.Header.Values("X-NuGet-Warning"), "\n"), got)
	if err != nil || resp.StatusCode != status || slices.ContainsFunc(texts, func(s string) bool { return !strings.Contains(all, s) }) {
		u.t.Fatalf("%s %s = %s, %v, want %d and %q", method, path, all, err, status, texts)
	}
	return got
}

// formOf returns the header and the body of a multipart request.
func formOf(parts ...content) (http.Header, []byte) {
	var b bytes.Buffer
	w := multipart.NewWriter(&b)
	for _, p := range parts {
		part, _ := w.CreateFormField(p.path) // memory has no errors
		part.Write(p.bytes)
	}
	w.Close()
	return http.Header{"Content-Type": {w.FormDataContentType()}}, b.Bytes()
}

// damaged returns a .sym file with a malformed record.
func damaged(f content) content {
	return content{f.path, append(slices.Clone(f.bytes), "FUNC nonsense\n"...)}
}

func (u *uploader) wantServed(f content) {
	u.t.Helper()
	for _, n := range u.nodes {
		if status, body := n.get(f.lookup()); status != http.StatusOK || !bytes.Equal(body, f.bytes) {
			u.t.Errorf("%s answers %s with %d and %d bytes, want the file", n.cfg.Name, f.lookup(), status, len(body))
		}
	}
}

// newest returns the newest package.
func (u *uploader) newest() catalog.Package {
	u.t.Helper()
	page, _, err := u.nodes[u.sent%len(u.nodes)].fsm.Packages(view.PackageFilter{}, "", 1)
	if err != nil || len(page) == 0 {
		u.t.Fatalf("packages = %v, %v", page, err)
	}
	return page[0]
}

func (u *uploader) testNuGet() {
	u.send("GET", "/api/nuget/index.json", nil, nil, 200, `"http://symbols/api/nuget/package"`, `"http://symbols/api/nuget/symbols"`)
	push := func(resource, key string, archive []byte, status int, texts ...string) {
		u.t.Helper()
		header, body := formOf(content{"package", archive})
		header.Set("X-NuGet-ApiKey", key)
		u.send("PUT", "/api/nuget/"+resource+"/", header, body, status, texts...)
	}
	pack := func(id string, files ...content) []byte {
		spec := "<package><metadata><id>" + id + "</id><version>1.2.3</version></metadata></package>"
		return archiveOf(u.t, append(files, content{"lib/other.nuspec", nil}, content{id + ".NUSPEC", []byte(spec)})...)
	}
	good := breakpad(91, 200)
	push("symbols", u.token, pack("App", good), 201, "of App 1.2.3: good")
	u.wantServed(good)
	push("index.json", u.token, pack("App", good), 201, "of App 1.2.3: good")
	push("package", u.token, pack("App", damaged(breakpad(92, 200))), 400, "400 package ", "failed: SYM-RECORD\nwarnings: error SYM-RECORD: App.1.2.3.nupkg/lib92.so.sym: ")
	push("package", u.token, pack("App"), 201, "warnings: nothing was stored")
	push("symbols", u.token, pack("App"), 400, "400 the upload contains no symbol file")
	push("package", u.token, pack("Other", good), 403, `cannot access "Other"`)
	push("package", u.token, pack("Other"), 403)
	push("package", "key of a feed", pack("App", breakpad(93, 1<<20)), 401, "401 this request needs a token; pass", "--api-key")
	push("package", u.token, archiveOf(u.t, good), 400, "400 the package has no .nuspec")
	push("package", u.token, pack("App", good)[:200], 400, "400 cannot read the package")
	push("package", u.token, nil, 400, "400 cannot read the package")
}

func (u *uploader) testBreakpadV1() {
	post := func(product string, status int, text string, parts ...content) {
		u.t.Helper()
		header, body := formOf(parts...)
		(&http.Request{Header: header}).SetBasicAuth("_", u.token)
		u.send("POST", "/api/breakpad/"+product, header, body, status, text)
	}
	good := breakpad(94, 200)
	file := content{"symbol_file", good.bytes}
	post("my%20app", 200, "of my app 4.5: good", file, content{"version", []byte("4.5")})
	u.wantServed(good)
	post("App/", 200, "of App "+time.Now().UTC().Format(time.DateOnly)+": good", file)
	post("App", 422, "error SYM-RECORD", content{"symbol_file", damaged(breakpad(95, 200)).bytes})
	post("App", 422, "app.sym", content{"debug_file", []byte("app.pdb")}, content{"symbol_file", []byte("<html></html>")})
	post("App", 400, "GEN-EMPTY", content{"symbol_file", nil})
	post("App", 400, "symbol_file is missing", content{"version", []byte("1")})
	post("App", 400, "MODULE record", file, content{"debug_identifier", []byte(strings.Repeat("A", 33))})
	post("Other", 403, "cannot access 'Other'", file)
	post(u.token, 400, "the product is missing", file)
}

const breakpadV2 = "/api/breakpad/App/v1/"

// create begins an upload, and returns the paths of the next two requests.
func (u *uploader) create() (put, complete string) {
	u.t.Helper()
	var answer struct{ UploadURL, UploadKey string }
	body := u.send("POST", breakpadV2+"uploads:create?key="+u.token, nil, nil, 200, `"uploadUrl": "http://symbols/api/`, `"uploadKey": "`)
	if err := json.Unmarshal(body, &answer); err != nil || bytes.Contains(body, []byte(u.token)) {
		u.t.Fatalf("answer = %s, %v, want JSON without the token", body, err)
	}
	return strings.TrimPrefix(answer.UploadURL, "http://symbols"), breakpadV2 + "uploads/" + answer.UploadKey + ":complete?key=" + u.token
}

var completion = []byte(`{ symbol_id: {debug_file: "lib.so" }, symbol_upload_type: "BREAKPAD" }`)

func (u *uploader) testBreakpadV2() {
	good := breakpad(96, 100_000)
	u.send("GET", breakpadV2+"symbols/lib.so/AB0:checkStatus?key="+u.token, nil, nil, 200, `"status": "MISSING"`)
	u.send("POST", breakpadV2+"uploads:create", nil, nil, 401, "use -k")
	u.send("POST", "/api/breakpad/Other/v1/uploads:create?key="+u.token, nil, nil, 403)

	put, complete := u.create()
	opened := u.newest()
	withoutGrant, _, _ := strings.Cut(put, "?")
	u.send("PUT", withoutGrant, nil, good.bytes, 403)
	u.send("PUT", strings.Replace(put, "App", "Other", 1), nil, good.bytes, 404)
	u.send("PUT", put, http.Header{"Content-Encoding": {"deflate"}}, good.bytes, 400, "Content-Encoding")
	u.send("PUT", put, http.Header{"Content-Encoding": {"br"}}, good.bytes, 415)
	u.send("POST", complete, nil, completion, 409, "the file was never uploaded")
	u.wantBlank(true)
	u.send("PUT", put, nil, nil, 200)
	u.wantBlank(false)
	u.send("POST", complete, nil, completion, 400, "empty")
	u.wantBlank(true)
	u.sent++ // the node that has the empty file
	u.send("PUT", put, nil, damaged(good).bytes, 200)
	u.sent--                  // the same node replaces the file
	var deflated bytes.Buffer // as symupload.exe sends it. Source: Breakpad, src/common/windows/http_upload.cc
	z := zlib.NewWriter(&deflated)
	z.Write(good.bytes)
	z.Close()
	u.send("PUT", put, http.Header{"Content-Encoding": {"deflate"}}, deflated.Bytes(), 200)
	for range 2 {
		u.send("POST", complete, nil, completion, 200, `"result": "OK"`)
	}
	if p := u.newest(); p.ID != opened.ID || p.State != catalog.StateGood || p.Origin.Label != "ci" {
		u.t.Errorf("newest package = %+v, want the good package %s of the token ci", p, opened.ID)
	}
	u.wantServed(good)
	u.send("PUT", put, nil, good.bytes, 409)

	put, complete = u.create()
	u.send("PUT", put, nil, damaged(breakpad(97, 200)).bytes, 200)
	u.sent-- // the node that has the file
	for range 2 {
		u.send("POST", complete, nil, completion, 422, "error SYM-RECORD: lib97.so.sym: ", "failed: SYM-RECORD")
	}
}

// wantBlank checks whether the newest package counts as a gap.
func (u *uploader) wantBlank(want bool) {
	u.t.Helper()
	if p := u.newest(); p.IsBlank() != want {
		u.t.Errorf("newest package = %+v, want IsBlank %t", p, want)
	}
}

// testUnfinished checks that an upload expires, and that no upload leaves a file.
func (u *uploader) testUnfinished() {
	parked := func() (files []string) {
		time.Sleep(6 * time.Second) // of the simulation; nodes remove files every 5 s
		for _, n := range u.nodes {
			found, _ := filepath.Glob(filepath.Join(n.blobs.Dir(), "tmp", "parked-*"))
			files = slices.Concat(files, found, n.spooled())
		}
		return files
	}
	put, complete := u.create()
	u.send("PUT", put, nil, breakpad(98, 200).bytes, 200)
	if files := parked(); len(files) != 1 {
		u.t.Errorf("temporary files = %q, want only the file of the open upload", files)
	}
	for range catalog.PackageLease.Milliseconds()/raftfsm.MaxTick + 1 {
		if _, err := u.nodes[0].leader.Propose(u.t.Context(), raftfsm.Tick{Millis: raftfsm.MaxTick}); err != nil {
			u.t.Fatal(err)
		}
	}
	if files := parked(); files != nil {
		u.t.Errorf("temporary files = %q, want none", files)
	}
	u.send("POST", complete, nil, completion, 404, "expired")
}

func (u *uploader) testLogs() {
	var logs string
	for _, n := range u.nodes {
		audited, err := os.ReadFile(filepath.Join(n.cfg.DataDir, "audit.log"))
		if err != nil {
			u.t.Fatal(err)
		}
		logs += string(audited) + n.log.String()
	}
	if strings.Contains(logs, u.token) {
		u.t.Error("the logs have the token")
	}
	for _, want := range []string{
		`"details":{"product":"App","version":"1.2.3"},"outcome":"done","status":201`,
		`"details":{"product":"App","version":"1.2.3"},"outcome":"done","status":400,"error":"package `,
		`"action":"PUT /api/nuget/package/","outcome":"refused","status":403,"error":"token `,
		`"details":{"product":"my app","version":"4.5"},"outcome":"done"`,
		`"action":"POST /api/breakpad/*/v1/uploads:create","object":"`,
	} {
		if !strings.Contains(logs, want) {
			u.t.Errorf("the audit logs do not have %s", want)
		}
	}
}
