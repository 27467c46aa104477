package node

import (
	"bytes"
	"crypto/sha1"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"mime/multipart"
	"net/http"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"symkeep/internal/api"
	"symkeep/internal/auth/access"
	"symkeep/internal/catalog"
	"symkeep/internal/files/sourcebundle/bundletest"
	"symkeep/internal/symfile/symfiletest"
	"symkeep/internal/symid"
	"symkeep/internal/testenv/memnet"
	"symkeep/raftfsm"
)

// A sentryUpload sends the requests of sentry-cli, each to the next node. Its chunks have 100 bytes.
type sentryUpload struct {
	t                       *testing.T
	nodes                   []*testNode
	product, version, token string
	files                   []content
	debugID                 string // of all files
	requests                int
}

type sentryState struct {
	State, Detail string
	MissingChunks []string
}

func sha1Text(b []byte) string { return fmt.Sprintf("%x", sha1.Sum(b)) }

func (u *sentryUpload) post(path, contentType string, body []byte) (int, []byte) {
	u.t.Helper()
	u.requests++
	n := u.nodes[u.requests%len(u.nodes)]
	req, _ := http.NewRequest("POST", n.c.Base()+"/api/0/projects/org/"+path, bytes.NewReader(body))
	req.Header = http.Header{"Content-Type": {contentType}, "X-Symkeep-Version": {u.version}, "Authorization": {"Bearer " + u.token}}
	resp, err := n.web.Do(req)
	if err != nil {
		u.t.Fatal(err)
	}
	defer resp.Body.Close()
	body, _ = io.ReadAll(resp.Body)
	return resp.StatusCode, body
}

func (u *sentryUpload) postList() (int, []byte) {
	u.t.Helper()
	type entry struct {
		Name    string   `json:"name"`
		DebugID string   `json:"debug_id"`
		Chunks  []string `json:"chunks"`
	}
	list := map[string]entry{}
	for _, f := range u.files {
		e := entry{Name: f.path, DebugID: u.debugID}
		for chunk := range slices.Chunk(f.bytes, 100) {
			e.Chunks = append(e.Chunks, sha1Text(chunk))
		}
		list[sha1Text(f.bytes)] = e
	}
	body, _ := json.Marshal(list)
	return u.post(u.product+"/files/difs/assemble/", "application/json", body)
}

// assemble checks the states of the files, and returns the missing chunks and the details.
func (u *sentryUpload) assemble(want ...string) (missing []string, details string) {
	u.t.Helper()
	status, body := u.postList()
	var answer map[string]sentryState
	if err := json.Unmarshal(body, &answer); status != http.StatusOK || err != nil {
		u.t.Fatalf("assemble = %d %s", status, body)
	}
	for i, f := range u.files {
		st := answer[sha1Text(f.bytes)]
		if st.State != want[i%len(want)] || st.MissingChunks == nil {
			u.t.Fatalf("assemble = %s, want the states %q", body, want)
		}
		missing, details = append(missing, st.MissingChunks...), details+st.Detail+"\n"
	}
	return missing, details
}

// send assembles, and then posts each missing chunk.
func (u *sentryUpload) send(want ...string) {
	u.t.Helper()
	missing, _ := u.assemble(want...)
	for _, f := range u.files {
		for chunk := range slices.Chunk(f.bytes, 100) {
			if !slices.Contains(missing, sha1Text(chunk)) {
				continue
			}
			var b bytes.Buffer
			form := multipart.NewWriter(&b)
			part, _ := form.CreateFormFile("file", sha1Text(chunk))
			part.Write(chunk)
			form.Close()
			if status, body := u.post("chunks/", form.FormDataContentType(), b.Bytes()); status != http.StatusOK {
				u.t.Fatalf("chunk = %d %s", status, body)
			}
		}
	}
}

// wantPackages checks the states of the product's packages, and returns the packages, newest first.
func (u *sentryUpload) wantPackages(want ...catalog.State) []catalog.Package {
	u.t.Helper()
	n := u.nodes[u.requests%len(u.nodes)]
	page, err := n.packageTable.ListPackages(u.t.Context(), api.PackagesQuery{Product: u.product})
	if err != nil || !slices.EqualFunc(page.Packages, want, func(p catalog.Package, s catalog.State) bool { return p.State == s }) {
		u.t.Fatalf("packages of %s = %+v, %v, want the states %q", u.product, page.Packages, err, want)
	}
	return page.Packages
}

// wantNoChunks checks that the nodes remove all temporary files.
func wantNoChunks(t *testing.T, nodes []*testNode) {
	t.Helper()
	var left []string
	for _, n := range nodes {
		eventually(t, time.Minute, func() bool {
			left, _ = filepath.Glob(filepath.Join(n.cfg.DataDir, "tmp", "*-*")) // chunks and drafts
			return len(left) == 0
		}, func() string { return fmt.Sprintf("%s has the temporary files %v", n.cfg.Name, left) })
	}
}

func TestSentry(t *testing.T) {
	memnet.Simulate(t, func(t *testing.T) {
		midnight := time.Now().Truncate(24 * time.Hour).Add(48 * time.Hour)
		time.Sleep(time.Until(midnight) - 30*time.Second)
		inSteps(t, startCluster(t, 3), []step{
			{"midnight", func(t *testing.T, nodes []*testNode) { testSentryMidnight(t, nodes, midnight) }},
			{"one package", testSentryPackage},
			{"products at once", testSentryProducts},
			{"failed", testSentryFailed},
			{"refused", testSentryRefused},
			{"tokens", testSentryTokens},
			{"abandoned", testSentryAbandoned},
			{"sources alone", testSentrySourcesAlone},
			{"split run", testSentrySplitRun},
			{"skipped", testSentrySkipped},
		})
	})
}

// testSentryMidnight checks that an upload without a version stays one package, and that the next day has its own.
func testSentryMidnight(t *testing.T, nodes []*testNode, midnight time.Time) {
	u := &sentryUpload{t: t, nodes: nodes, product: "nightly", files: []content{breakpad(7, 100)}}
	u.send("not_found")
	time.Sleep(time.Until(midnight))
	u.assemble("ok")
	wantNoChunks(t, nodes)
	u.send("not_found")
	u.assemble("ok")
	if p := u.wantPackages(catalog.StateGood, catalog.StateGood); p[0].Version != midnight.UTC().Format(time.DateOnly) || p[1].Version >= p[0].Version {
		t.Errorf("versions = %s and %s, want the dates before and after %v", p[1].Version, p[0].Version, midnight)
	}
}

func testSentryPackage(t *testing.T, nodes []*testNode) {
	a, b := breakpad(1, 300), breakpad(2, 300)
	bundle := content{a.path, bundletest.Sources(map[string]string{"/src/a.c": "int a;"})}
	u := &sentryUpload{t: t, nodes: nodes, product: "app", files: []content{a, b, bundle, {b.path, []byte(`{"a.cpp":{}}`)}}}
	other := &sentryUpload{t: t, nodes: nodes, product: "other", version: "2", files: []content{a}}
	other.send("not_found")
	u.send("assembling", "not_found", "not_found", "not_found")
	other.assemble("ok")
	time.Sleep(6 * time.Second) // the nodes keep the chunks that both uploads have
	if _, details := u.assemble("ok"); !strings.Contains(details, "warning GEN-SOURCE") {
		t.Errorf("details = %q, want the warning about the source file", details)
	}
	for _, n := range nodes {
		n.serves(b)
	}
	wantNoChunks(t, nodes)
	u.assemble("ok")
	p := u.wantPackages(catalog.StateGood)[0]
	if p.Files != 3 || other.wantPackages(catalog.StateGood)[0].Version != "2" {
		t.Errorf("package = %+v, want two symbol files and a source file, and version 2 for the other upload", p)
	}

	if _, err := nodes[0].leader.Propose(t.Context(), raftfsm.DeletePackage{Package: p.ID, By: "test"}); err != nil {
		t.Fatal(err)
	}
	u.send("not_found")
	u.assemble("ok")
	u.wantPackages(catalog.StateGood, catalog.StateTrashed)
}

// testSentryProducts begins uploads of the same files for several products at the same time.
func testSentryProducts(t *testing.T, nodes []*testNode) {
	var uploads sync.WaitGroup
	for i := range 3 * len(nodes) {
		u := &sentryUpload{t: t, nodes: nodes, product: fmt.Sprint("edition", i), files: []content{breakpad(8, 100)}, requests: i}
		uploads.Go(func() {
			if status, body := u.postList(); status != http.StatusOK {
				t.Errorf("assemble for %s = %d %s, want 200", u.product, status, body)
			}
		})
	}
	uploads.Wait()
}

func testSentryFailed(t *testing.T, nodes []*testNode) {
	good, cut := breakpad(3, 100), breakpad(4, 100)
	cut.bytes = append(cut.bytes, "FUNC zz\n"...)
	u := &sentryUpload{t: t, nodes: nodes, product: "broken", files: []content{good, cut}}
	u.send("not_found")
	for range 2 {
		if _, details := u.assemble("error"); !strings.Contains(details, "error SYM-") {
			t.Errorf("details = %q, want the code of the finding", details)
		}
	}
	u.wantPackages(catalog.StateFailed)
	if status, _ := nodes[0].get(good.lookup()); status != http.StatusNotFound {
		t.Errorf("file of a failed package = %d, want 404", status)
	}
}

func testSentryRefused(t *testing.T, nodes []*testNode) {
	bundle := bundletest.Sources(map[string]string{"/a.c": "int a;"})
	damaged := bytes.Clone(bundle)
	damaged[47]++ // in the text of the first member
	for want, file := range map[string][]byte{
		"not a valid zip":    bundle[:len(bundle)-30],
		`member \"files/0\"`: damaged,
	} {
		u := &sentryUpload{t: t, nodes: nodes, product: "refused", files: []content{{"app", file}}}
		u.send("not_found")
		nodes[0].wantVersions("refused", 1) // the client has announced a file
		if status, body := u.postList(); status != http.StatusBadRequest || !bytes.HasPrefix(body, []byte(`{"detail":`)) || !bytes.Contains(body, []byte(want)) {
			t.Errorf("assemble = %d %s, want 400 with %q", status, body, want)
		}
		nodes[0].wantVersions("refused", 0)
	}
}

func testSentryTokens(t *testing.T, nodes []*testNode) {
	limited, _ := nodes[0].addToken(access.API, catalog.Grant{Role: catalog.RolePusher, Products: []string{"mine"}})
	time.Sleep(time.Second) // for the token to reach all nodes
	files := []content{breakpad(5, 100)}
	theirs := &sentryUpload{t: t, nodes: nodes, product: "theirs", files: files}
	theirs.send("not_found")
	theirs.token = limited
	if status, body := theirs.postList(); status != http.StatusForbidden {
		t.Errorf("assemble for another product = %d %s, want 403", status, body)
	}
	mine := &sentryUpload{t: t, nodes: nodes, product: "mine", token: limited, files: files}
	mine.send("not_found") // the chunks of the other caller do not count
	mine.assemble("ok")
}

// testSentryAbandoned lets the uploads of the earlier steps expire, and one of its own.
func testSentryAbandoned(t *testing.T, nodes []*testNode) {
	u := &sentryUpload{t: t, nodes: nodes, product: "abandoned", files: []content{breakpad(6, 300)}}
	u.send("not_found")
	for left := catalog.PackageLease.Milliseconds() + 1; left > 0; left -= raftfsm.MaxTick {
		if _, err := nodes[0].leader.Propose(t.Context(), raftfsm.Tick{Millis: min(left, raftfsm.MaxTick)}); err != nil {
			t.Fatal(err)
		}
	}
	wantNoChunks(t, nodes)
	u.send("not_found")
	u.assemble("ok")
	u.wantPackages(catalog.StateGood, catalog.StateExpired)
}

// testSentrySourcesAlone sends a source bundle after its PDB.
func testSentrySourcesAlone(t *testing.T, nodes []*testNode) {
	pdb := symfiletest.PortablePDB{GUID: symid.GUID{0xab}, Stamp: 7, Methods: 1, Sum: "sum"}
	u := &sentryUpload{t: t, nodes: nodes, product: "later", files: []content{{"app.pdb", pdb.Bytes()}}}
	u.send("not_found")
	u.assemble("ok")
	const guid = "ab000000-0000-0000-0000-000000000000"
	u.files = []content{{"app.src.zip", bundletest.Sources(map[string]string{"/src/a.cs": "class A {}"})}}
	u.send("not_found")
	for product, id := range map[string]string{"another": guid + "-7", "later": guid + "-8"} {
		u.product, u.debugID = product, id
		if status, body := u.postList(); status != http.StatusBadRequest || !bytes.Contains(body, []byte("has no debug file")) {
			t.Errorf("assemble of %s for %s = %d %s, want 400", id, product, status, body)
		}
	}
	u.product, u.debugID = "later", guid+"-7"
	u.assemble("ok")
	p := u.wantPackages(catalog.StateGood, catalog.StateGood)[0]
	if _, found, err := nodes[0].fsm.SourceIn(p.ID, "/src/a.cs"); !found {
		t.Errorf("SourceIn = false, %v, want the source file", err)
	}
	wantNoChunks(t, nodes)
}

// testSentrySplitRun sends a debug file and its sources in two lists, as version 4 of the client does with more than 1,000 files.
func testSentrySplitRun(t *testing.T, nodes []*testNode) {
	const debugID = "cd000000-0000-0000-0000-000000000000-7"
	pdb := symfiletest.PortablePDB{GUID: symid.GUID{0xcd}, Stamp: 7, Methods: 1, Sum: "sum"}
	first := &sentryUpload{t: t, nodes: nodes, product: "split", debugID: debugID, files: []content{{"split.pdb", pdb.Bytes()}}}
	for i := range 250 {
		first.files = append(first.files, content{fmt.Sprint(i, ".txt"), fmt.Append(nil, "mapping ", i)})
	}
	bundle := content{"split.src.zip", bundletest.Sources(map[string]string{"/src/a.cs": "class A {}"})}
	last := &sentryUpload{t: t, nodes: nodes, product: "split", debugID: debugID, files: []content{bundle}}
	first.send("not_found")
	last.assemble("not_found")
	if _, body := first.postList(); !bytes.Contains(body, []byte("not_found")) {
		t.Errorf("assemble = %.200s, want another round while the sources are missing", body)
	}
	last.send("not_found")
	last.assemble("ok")
	time.Sleep(6 * time.Second) // the nodes keep the chunks that the other list needs
	first.assemble("ok")
	for _, p := range first.wantPackages(catalog.StateGood, catalog.StateGood) {
		if p.Files != 2 {
			t.Errorf("package %s has %d files, want the PDB and its source file", p.ID, p.Files)
		}
	}
	wantNoChunks(t, nodes)
}

func testSentrySkipped(t *testing.T, nodes []*testNode) {
	u := &sentryUpload{t: t, nodes: nodes, product: "android", files: []content{
		{"/proguard/1.txt", []byte("org.example.Main -> a:\n")},
		{"dart.json", []byte(`["Main","a"]`)},
		{"java.zip", bundletest.Members(map[string]string{"manifest.json": `{"files":{"a.jvm":{"url":"~/a.jvm"}}}`, "a.jvm": "class A {}"})},
	}}
	u.send("not_found")
	u.assemble("ok")
	for member, want := range map[string]int{"proguard/1.txt": http.StatusOK, "app.pdb": http.StatusBadRequest} {
		header, form := formOf(content{"file", archiveOf(t, content{member, []byte("a")})})
		if status, body := u.post("android/files/dsyms/", header.Get("Content-Type"), form); status != want {
			t.Errorf("zip with %s = %d %s, want %d", member, status, body, want)
		}
	}
	u.wantPackages()
	u.files = append(u.files, breakpad(9, 100))
	u.send("assembling", "assembling", "assembling", "not_found")
	u.assemble("ok")
	if p := u.wantPackages(catalog.StateGood)[0]; p.Files != 1 {
		t.Errorf("package = %+v, want only the symbol file", p)
	}
}

// wantVersions checks how many versions the list of a product's releases has.
func (n *testNode) wantVersions(product string, want int) {
	n.t.Helper()
	page, err := n.c.Releases(n.t.Context(), api.ReleasesQuery{Product: product})
	if page.Total != want || err != nil && !errors.Is(err, catalog.ErrNotFound) {
		n.t.Errorf("versions of %s = %+v, %v, want %d", product, page, err, want)
	}
}
