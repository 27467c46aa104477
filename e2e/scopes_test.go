//go:build linux && slow

package e2e

import (
	"archive/zip"
	"bytes"
	"encoding/json"
	"encoding/pem"
	"flag"
	"fmt"
	"io"
	"io/fs"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"symkeep/internal/symfile/symfiletest"
	"symkeep/internal/symid"
)

var scopeSeed = flag.Uint64("scope-seed", 1, "seed of TestScopes")

// scopeBuilds makes four programs. Each has a folder with the whole program, and one with the stripped program.
const scopeBuilds = `set -e; cd "$1"
for i in 1 2 3 4; do
  mkdir full$i bare$i
  echo "int work$i(void) { return $i; } // confidential" >m$i.c
  gcc -g -shared -nostdlib -Wl,-Ttext=0x1000,--build-id=0x$(printf "$i%.0s" $(seq 40)) m$i.c -o full$i/m$i.so
  strip -g full$i/m$i.so -o bare$i/m$i.so
done`

// buildForScopes runs scopeBuilds, and adds a private or public PDB to each folder.
func buildForScopes(t *testing.T) string {
	need(t, "gcc")
	dir := diskDir(t)
	if r := command(t, "bash", "-c", scopeBuilds, "bash", dir); r.code != 0 {
		t.Fatal(r.stderr)
	}
	for i := 1; i <= 4; i++ {
		private := symfiletest.PDB{GUID: symid.GUID{byte(i)}, Age: 1, Types: 1, Modules: []symfiletest.Module{{Name: "confidential.obj", Symbols: 40, Lines: true}}}
		os.WriteFile(fmt.Sprintf("%s/full%d/m%[2]d.pdb", dir, i), private.Bytes(), 0o600)
		os.WriteFile(fmt.Sprintf("%s/bare%d/m%[2]d.pdb", dir, i), symfiletest.PDB{GUID: private.GUID, Age: 1, Flags: 2}.Bytes(), 0o600)
	}
	return dir
}

// A scopeRequest is a POST if it has a body.
type scopeRequest struct{ path, body string }

// answer returns the status, a space and the body.
func (q scopeRequest) answer(t *testing.T, n *node, token string) string {
	method := "GET"
	if q.body != "" {
		method = "POST"
	}
	return q.send(t, method, n, token)
}

func (q scopeRequest) send(t *testing.T, method string, n *node, token string) string {
	req, _ := http.NewRequestWithContext(t.Context(), method, n.url()+q.path, strings.NewReader(q.body))
	req.Header.Set("X-Symkeep-Token", token)
	req.Close = q.body != ""
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	if cache := resp.Header.Get("Cache-Control"); token != "" && !strings.Contains(cache, "private") && cache != "no-store" {
		t.Errorf("%s: Cache-Control %q allows shared caches", q.path, cache)
	}
	body, _ := io.ReadAll(resp.Body)
	if strings.HasSuffix(req.URL.Path, "/zip") && resp.StatusCode == http.StatusOK {
		body = zipContents(t, body)
	}
	return fmt.Sprintf("%d %s", resp.StatusCode, body)
}

// zipContents returns the names and contents of all files in an archive.
func zipContents(t *testing.T, archive []byte) (all []byte) {
	r, err := zip.NewReader(bytes.NewReader(archive), int64(len(archive)))
	if err != nil {
		t.Fatal(err)
	}
	for _, f := range r.File {
		data, err := fs.ReadFile(r, f.Name)
		if err != nil {
			t.Fatal(err)
		}
		all = fmt.Appendf(all, "%s\n%s\n", f.Name, data)
	}
	return all
}

func scopePDB(i int) string {
	return "/" + symid.PDBKey(fmt.Sprintf("m%d.pdb", i), symid.DebugID{GUID: symid.GUID{byte(i)}, Age: 1}).Paths()[0]
}

// sourceRequests returns the requests whose answers have source code of a program.
func sourceRequests(dir string, i int) []scopeRequest {
	id, name, source := strings.Repeat(fmt.Sprint(i), 40), fmt.Sprintf("m%d.so", i), fmt.Sprintf("%s/m%d.c", dir, i)
	return []scopeRequest{
		{"/buildid/" + id + "/source" + source, ""},
		{"/source/v1", fmt.Sprintf(`{"debugName":%q,"debugId":"%.32s0","moduleOffset":"0x1004","file":%q}`, name, id, source)},
		{"/api/v1/symbolicate", fmt.Sprintf(`{"context":1,"modules":[{"name":%q,"keys":[{"role":"debug","q":"buildid/%s/debuginfo"}]}],"threads":[{"frames":[{"offset":"0x1004"}]}]}`, name, id)},
		{"/api/v1/symbolicate/file?name=log&context=1&product=app&version=1", name + "+0x1004\n"},
	}
}

// pagedList requests a list of several pages. Its total is missing for a limited token, because counting would take a search.
const pagedList = "/api/v1/packages?limit=1&platforms=true"

var listTotal = regexp.MustCompile(`,"total":\d+`)

// scopeRequests returns requests for all programs, products and packages.
func scopeRequests(dir string, packages []string) (all []scopeRequest) {
	get := func(paths ...string) {
		for _, path := range paths {
			all = append(all, scopeRequest{path: path})
		}
	}
	get("/api/v1/openapi.json", "/api/v1/findings", "/api/v1/whoami", "/api/v1/packages", "/api/v1/modules", pagedList, pagedList+"&count=true",
		"/api/v1/files?search=.so", "/api/v1/releases", "/api/v1/releases/failures", "/metadata?key=glob&value=*", "/ui/", "/ui/packages", "/ui/crashes")
	for _, product := range []string{"app", "tool", "hidden", "HIDDEN"} {
		get("/api/v1/packages?product="+product, "/api/v1/releases?product="+product, "/ui/releases?product="+product, "/api/v1/releases/accepted?product="+product)
		get("/api/v1/releases/dependencies?version=1&product="+product, "/api/v1/releases/alerts?product="+product)
		all = append(all, scopeRequest{"/api/v1/releases/waived", fmt.Sprintf(`{"product":%q,"version":"1","files":[{"path":"a.so"}]}`, product)})
		all = append(all, scopeRequest{"/api/v1/releases/check", fmt.Sprintf(`{"product":%q,"version":"1"}`, product)})
	}
	for _, id := range packages {
		all = append(all, scopeRequest{"/api/v1/releases/needs", fmt.Sprintf(`{"packages":[%q]}`, id)})
		get("/api/v1/packages/"+id, "/api/v1/packages/"+id+"?wait=1s", "/api/v1/packages/"+id+"/files", "/api/v1/packages/"+id+"/files/0", "/ui/packages/"+id)
		get("/api/v1/packages/"+id+"/zip", "/api/v1/packages/"+id+"?protection=true")
	}
	for i := 1; i <= 4; i++ {
		id, name := strings.Repeat(fmt.Sprint(i), 40), fmt.Sprintf("m%d.so", i)
		for _, key := range []string{scopePDB(i), strings.TrimSuffix(scopePDB(i), "b") + "_", strings.Replace(scopePDB(i), "1/m", "2/m", 1),
			"/buildid/" + id + "/debuginfo", "/buildid/" + id + "/executable", "/buildid/" + id + "/section/.debug_info"} {
			get(key, key, "/api/v1/find?q="+key)
		}
		get("/metadata?key=buildid&value="+id, "/api/v1/modules/"+name, "/api/v1/files?search="+id[:6], "/ui/modules/"+name, "/ui/find?q="+id)
		program, _ := os.ReadFile(fmt.Sprintf("%s/bare%d/%s", dir, i, name))
		all = append(append(all, sourceRequests(dir, i)...),
			scopeRequest{"/api/v1/symbolicate/file?name=log", name + "+0x1004\n"},
			scopeRequest{"/api/v1/find", fmt.Sprintf(`{"queries":[{"q":%q}]}`, id)},
			scopeRequest{"/api/v1/find/file?name=" + name, string(program)},
			scopeRequest{"/symbolicate/v5", fmt.Sprintf(`{"jobs":[{"memoryMap":[[%q,"%.32s0"]],"stacks":[[[0,4100]]]}]}`, name, id)})
	}
	return all
}

// ofOneCluster matches times, positions in the log, and addresses.
var ofOneCluster = regexp.MustCompile(lastUse + `|<time.*?</time>|\d{4}-\d\d-\d\d([T ][\d:.]+)?|"\w*(index|terminal|lease)\w*":\d+|127\.0\.0\.1:\d+`)

// lastUse matches what a node records a few seconds after a download.
const lastUse = `,"used":\d+|,"used_at":"[^"]*"|<td data-title="Last used".*?</td>|<th[^>]*>Last used</th>|<dt>Last used</dt><dd>.*?</dd>`

func scopeToken(t *testing.T, n *node, args ...string) string {
	return strings.TrimSpace(mustRun(t, 0, "", append([]string{"token", "create", "--server", n.url(), "someone"}, args...)...).stdout)
}

// TestScopes expects that a limited token gets the same answers as from a cluster that has only its products.
func TestScopes(t *testing.T) {
	t.Parallel()
	dir, random := buildForScopes(t), rand.New(rand.NewPCG(*scopeSeed, 0))
	whole, part := newCluster(t, 1, nil).nodes[0], newCluster(t, 1, nil).nodes[0]
	grant := []string{"--role", "reader", "--product", "app", "--product", "tool"}
	limited, twin := scopeToken(t, whole, grant...), scopeToken(t, part, grant...)
	var packages, pairs []string
	hidden := map[string]bool{}
	for round := range 2 {
		for _, product := range []string{"hidden", "app", "hidden", "tool", "hidden", "app"} {
			form, i := []string{"/full", "/bare"}[random.IntN(2)], 1+random.IntN(4)
			folder := fmt.Sprint(dir, form, i)
			if product == "hidden" {
				hidden[folder] = true
			} else if form == "/bare" && hidden[fmt.Sprint(dir, "/full", i)] {
				// A known difference: validation would find the lines of the program in the hidden product, and store a note instead of a warning.
				folder += fmt.Sprintf("/m%d.pdb", i)
			}
			args := []string{"push", "--json", "--sources", "--allow", "GEN-NOLINES", "--product", product, "--version", fmt.Sprint(1 + round), folder}
			if random.IntN(5) == 0 {
				args = append(args, "--deny", "PDB-STRIPPED")
			}
			deleted := random.IntN(4) == 0
			pushTo := func(n *node) string {
				id := string(lastResult(t, symkeep(t, append(args, "--server", n.url())...)).Package)
				if id == "" {
					t.Fatalf("%q made no package", args)
				}
				if deleted {
					scopeRequest{"/api/v1/packages/" + id + "/delete", "{}"}.answer(t, n, "")
				}
				return id
			}
			id := pushTo(whole)
			if packages = append(packages, id); product != "hidden" {
				pairs = append(pairs, id, pushTo(part))
			}
		}
		rename := strings.NewReplacer(pairs...).Replace
		for _, q := range scopeRequests(dir, packages) {
			q.answer(t, whole, "") // fills the caches
			token := ""
			showsToken := strings.HasPrefix(q.path, "/ui/") || q.path == "/api/v1/whoami"
			mentionsScope := strings.HasPrefix(q.path, "/api/v1/find") || strings.HasPrefix(q.path, "/api/v1/symbolicate")
			if showsToken || mentionsScope {
				token = twin
			}
			got, want := rename(q.answer(t, whole, limited)), scopeRequest{rename(q.path), rename(q.body)}.answer(t, part, token)
			if q.path == pagedList {
				want = listTotal.ReplaceAllString(want, "")
			}
			if got, want = ofOneCluster.ReplaceAllString(got, ""), ofOneCluster.ReplaceAllString(want, ""); got != want || strings.HasPrefix(got, "403") {
				at := 0
				for at < min(len(got), len(want)) && got[at] == want[at] {
					at++
				}
				t.Errorf("%s:\n got %.200q\nwant %.200q", q.path, got[max(0, at-60):], want[max(0, at-60):])
			}
		}
	}
	checkOtherRoutes(t, whole, limited, scopeRequests(dir, packages))
}

// checkOtherRoutes expects that each route is compared, refuses a limited token, or needs no token at all.
func checkOtherRoutes(t *testing.T, n *node, token string, compared []scopeRequest) {
	var doc struct {
		Paths map[string]map[string]json.RawMessage
	}
	if err := json.Unmarshal([]byte(scopeRequest{path: "/api/v1/openapi.json"}.answer(t, n, "")[4:]), &doc); err != nil || len(doc.Paths) == 0 {
		t.Fatalf("no routes: %v", err)
	}
	for _, path := range []string{"/metrics", "/ui/cluster", "/ui/usage", "/ui/missing", "/ui/retention", "/ui/tokens", "/ui/audit"} {
		doc.Paths[path] = map[string]json.RawMessage{"get": nil}
	}
	for _, path := range []string{"connect", "programs", "programs/{system}", "token/exchange"} {
		delete(doc.Paths, "/api/v1/"+path)
	}
	variable := regexp.MustCompile(`\{\w+\}`)
	for path, methods := range doc.Paths {
		route := regexp.MustCompile("^" + variable.ReplaceAllString(path, "[^/]+") + `($|\?)`)
		for method := range methods {
			if slices.ContainsFunc(compared, func(q scopeRequest) bool {
				return route.MatchString(q.path) && (method == "get" && q.body == "" || method == "post" && q.body != "")
			}) {
				continue
			}
			if got := (scopeRequest{path: variable.ReplaceAllString(path, "0")}).send(t, strings.ToUpper(method), n, token); !strings.HasPrefix(got, "403") {
				t.Errorf("%s %s is not compared, and answers %.100s", method, path, got)
			}
		}
	}
}

// TestPublicSymbols closes the sources, and then follows the recipe in docs/products.md.
func TestPublicSymbols(t *testing.T) {
	t.Parallel()
	client, dir, n := need(t, "debuginfod-find"), buildForScopes(t), newCluster(t, 1, nil).nodes[0]
	admin := scopeToken(t, n, "--role", "operator")
	do := func(args ...string) run {
		return mustRun(t, 0, "", append(args, "--server", "http://_:"+admin+"@"+n.http)...)
	}
	id := lastResult(t, do("push", "--json", "--product", "app", "--version", "1", "--sources", dir+"/full1")).Package
	if r := do("token", "create", "--debugger", "--product", "app", "early"); !strings.Contains(r.stderr, "--api token") {
		t.Errorf("no warning that reads are open: %s", r.stderr)
	}
	noSources := scopeToken(t, n, "--role", "reader", "--no-sources")
	if r := do("cluster", "access", "--sources", "token"); !strings.Contains(r.stderr, "warning: ") {
		t.Errorf("no warning that reads stay open: %s", r.stderr)
	}
	zipPath := "/api/v1/packages/" + string(id) + "/zip"
	withoutSources := scopeRequest{path: zipPath + "?sources=false"}.answer(t, n, noSources)
	if !strings.Contains(withoutSources, "m1.pdb") || strings.Contains(withoutSources, "// confidential") {
		t.Errorf("zip without sources: %.500q", withoutSources)
	}
	for _, q := range append(sourceRequests(dir, 1), scopeRequest{path: zipPath}, scopeRequest{path: "/api/v1/packages/" + string(id) + "/files/2"}) {
		for _, token := range []string{admin, "", noSources, admin} {
			if got := q.answer(t, n, token); strings.Contains(got, "// confidential") != (token == admin) {
				t.Errorf("%s with token %q: %.500q", q.path, token, got)
			}
		}
	}

	do("cluster", "access", "--api", "token", "--debuggers", "token")
	do("push", "--product", "app-public", "--version", "1", "--require", "stripped", dir+"/bare1")
	customer := strings.TrimSpace(do("token", "create", "--debugger", "--product", "app-public", "--no-sources", "customers").stdout)
	for range 2 {
		for token, folder := range map[string]string{admin: "full1", noSources: "full1", customer: "bare1"} {
			if want, _ := os.ReadFile(filepath.Join(dir, folder, "m1.pdb")); (scopeRequest{path: scopePDB(1)}).answer(t, n, token) != "200 "+string(want) {
				t.Errorf("token %s does not get the PDB in %s", token, folder)
			}
			find := []string{"DEBUGINFOD_URLS=http://_:" + token + "@" + n.http, "DEBUGINFOD_CACHE_PATH=" + t.TempDir(), client}
			r := command(t, "env", append(find, "executable", strings.Repeat("1", 40))...)
			if program, err := os.ReadFile(strings.TrimSpace(r.stdout)); err != nil || token == customer && strings.Contains(string(program), ".debug_info") {
				t.Errorf("token %s gets no program, or the private one: %v %s", token, err, r.stderr)
			}
			if r := command(t, "env", append(find, "source", strings.Repeat("1", 40), dir+"/m1.c")...); (r.code == 0) != (token == admin) {
				t.Errorf("source with token %s: exit %d", token, r.code)
			}
		}
	}
	if r := do("cluster", "access", "--debuggers", "open"); r.stderr != "" {
		t.Errorf("a warning, although the limits still protect sources and lists: %s", r.stderr)
	}
	if r := do("cluster", "access", "--sources", "open"); !strings.Contains(r.stderr, "warning: token ") {
		t.Errorf("no warning that the limits are useless now: %s", r.stderr)
	}
}

// TestScopesOfUpstreams expects that a limited token gets only the files of upstreams without a secret, even from the cache.
func TestScopesOfUpstreams(t *testing.T) {
	t.Parallel()
	dir := buildForScopes(t)
	var askedClosed atomic.Bool
	origin := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch path := strings.ToLower(r.URL.Path); {
		case strings.Contains(path, "m3.pd"):
			t.Errorf("the private name of another product was sent: %s", path)
		case path == strings.ToLower("/closed"+scopePDB(1)):
			http.ServeFile(w, r, dir+"/full1/m1.pdb")
		case path == strings.ToLower("/closed"+scopePDB(2)):
			askedClosed.Store(true)
			fallthrough
		case path == strings.ToLower("/open"+scopePDB(2)):
			http.ServeFile(w, r, dir+"/full2/m2.pdb")
		default:
			http.NotFound(w, r)
		}
	}))
	defer origin.Close()
	os.WriteFile(dir+"/secrets", []byte("sdk password\n"), 0o600)
	n := newCluster(t, 1, nil, "--upstream-secrets", dir+"/secrets").nodes[0]
	os.WriteFile(dir+"/ca", pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: origin.Certificate().Raw}), 0o600)
	add := []string{"upstream", "add", "--server", n.url(), "--protocol", "symsrv", "--never", "acme*", "--authority", dir + "/ca"}
	mustRun(t, 0, "", append(add, "closed", origin.URL+"/closed", "--secret", "sdk")...)
	mustRun(t, 0, "", append(add, "open", origin.URL+"/open")...)
	push(t, n.url(), "hidden", dir+"/full3")
	limited := scopeToken(t, n, "--debugger", "--product", "app")
	for _, token := range []string{limited, "", limited} {
		for i := 1; i <= 3; i++ {
			want := "404"
			if token == "" || i == 2 {
				want = "200"
			}
			if got := (scopeRequest{path: scopePDB(i)}).answer(t, n, token)[:3]; got != want {
				t.Errorf("m%d.pdb with token %q: status %s, want %s", i, token, got, want)
			}
		}
	}
	if !askedClosed.Load() {
		t.Error("the node did not ask the first upstream, because it had cached the file for a limited token")
	}
}
