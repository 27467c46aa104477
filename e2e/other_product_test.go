//go:build linux && slow

package e2e

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"symkeep/internal/api"
	"symkeep/internal/auth/oidc/oidctest"
)

// A twoTeams is a node with the product web, and with plantedProduct, of which the web team must learn nothing.
type twoTeams struct {
	t        *testing.T
	node     *node
	dir      string
	operator string // a token
	hidden   string // the ID of the planted package
}

const (
	plantedVersion = "77.7.7"
	plantedFile    = "libcodename.so"
	webID          = "3eb3eb3eb3eb3eb3eb3eb3eb3eb3eb3eb3eb3eb3"
	webSecret      = "in-the-source-of-web"
)

// twoTeamsBuilds makes a library for each team. The planted one also exists without its debug information.
const twoTeamsBuilds = `mkdir web planted stripped broken
echo 'int web(void) { return 1; } // ` + webSecret + `' >web.c
echo 'int work(void) { return 2; } // ` + plantedSecret + `' >work.c
gcc -g -shared -nostdlib -Wl,-Ttext=0x1000,--build-id=0x` + webID + ` "$PWD/web.c" -o web/libweb.so
gcc -g -shared -nostdlib -Wl,-Ttext=0x1000,--build-id=0x` + plantedID + ` "$PWD/work.c" -o planted/` + plantedFile + `
strip planted/` + plantedFile + ` -o stripped/libshipped.so
echo '<html>' >broken/` + plantedFile + `.pdb`

func newTwoTeams(t *testing.T, c *cluster) *twoTeams {
	need(t, "gcc")
	s := &twoTeams{t: t, node: c.nodes[0], dir: diskDir(t)}
	s.operator = closeAPI(t, s.node)
	if r := command(t, "env", "-C", s.dir, "sh", "-ec", twoTeamsBuilds); r.code != 0 {
		t.Fatal(r.stderr)
	}
	s.must(s.operator, "cluster access --debuggers token")
	s.hidden = s.push(s.operator, plantedProduct, plantedVersion, "planted")
	return s
}

func (s *twoTeams) run(token, args string) run {
	env := []string{"-C", s.dir, "SYMKEEP_TOKEN=" + token, "SYMKEEP_SERVER=" + s.node.url(), bin}
	return command(s.t, "env", append(env, strings.Fields(args)...)...)
}

func (s *twoTeams) must(token, args string) run {
	s.t.Helper()
	r := s.run(token, args)
	if r.code != 0 {
		s.t.Fatalf("symkeep %s: exit status %d\n%s%s", args, r.code, r.stdout, r.stderr)
	}
	return r
}

func (s *twoTeams) push(token, product, version, more string) (id string) {
	s.t.Helper()
	return string(lastResult(s.t, s.must(token, "push --json --sources --product "+product+" --version "+version+" "+more)).Package)
}

func (s *twoTeams) token(flags string) string {
	return strings.TrimSpace(s.must(s.operator, "token create team "+flags).stdout)
}

// login returns the token of a CI job that matches a trust rule for each set of flags.
func (s *twoTeams) login(rules ...string) string {
	issuer := oidctest.New(s.t)
	for _, flags := range rules {
		s.must(s.operator, "cluster trust add --github 42 --issuer "+issuer.URL+" "+flags)
	}
	_, body := s.request("", "POST", "/api/v1/token/exchange", fmt.Sprintf(`{"id_token":%q}`, issuer.Token(nil)))
	var exchanged api.ExchangeResponse
	if json.Unmarshal([]byte(body), &exchanged); exchanged.Secret == "" {
		s.t.Fatalf("no token for the rules %q: %s", rules, body)
	}
	return exchanged.Secret
}

// request returns the response of the node. header has names and values.
func (s *twoTeams) request(token, method, path, body string, header ...string) (status int, response string) {
	req, _ := http.NewRequestWithContext(s.t.Context(), method, s.node.url()+path, strings.NewReader(body))
	req.Header.Set("X-Symkeep-Token", token)
	req.Header.Set("Content-Type", "application/json")
	if strings.HasPrefix(path, "/ui/") {
		req.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	}
	for pair := range slices.Chunk(header, 2) {
		req.Header.Set(pair[0], pair[1])
	}
	req.Close = body != ""
	resp, err := http.DefaultTransport.RoundTrip(req)
	if err != nil {
		s.t.Fatalf("%s %s: %v", method, path, err)
	}
	defer resp.Body.Close()
	text, _ := io.ReadAll(resp.Body)
	if strings.HasSuffix(req.URL.Path, "/zip") && resp.StatusCode == http.StatusOK {
		text = zipContents(s.t, text)
	}
	return resp.StatusCode, string(text)
}

// plantedIn returns what a response reveals about the planted product, apart from what the request has named itself.
func (s *twoTeams) plantedIn(response, request string) []string {
	all := []string{plantedProduct, plantedVersion, plantedFile, plantedSecret, plantedID, s.hidden}
	return slices.DeleteFunc(all, func(text string) bool { return strings.Contains(request, text) || !strings.Contains(response, text) })
}

// requestsFor returns requests for a route that are about each team's package and product. Most of them don't fit the route.
func (s *twoTeams) requestsFor(method, pattern, own string) (all []scopeRequest) {
	if strings.HasSuffix(pattern, "/token/exchange") { // the node delays repeated failures
		return []scopeRequest{{pattern, "{}"}}
	}
	for _, about := range [][3]string{{own, "web", webID}, {s.hidden, plantedProduct, plantedID}, {"1", "moonshoot", "libcode"}} {
		pkg, product, id := about[0], about[1], about[2]
		next := pkg
		if !strings.Contains(pattern, "/packages/") && !strings.Contains(pattern, "/transactions/") {
			next = map[bool]string{true: plantedFile, false: product}[strings.Contains(pattern, "/modules/")]
		}
		path := routeVariable.ReplaceAllStringFunc(pattern, func(string) (value string) {
			value, next = next, "0"
			return value
		})
		version := "product=" + product + "&version=1"
		switch {
		case method == "GET" && strings.Contains(path, "?"):
			all = append(all, scopeRequest{path: path})
		case method == "GET":
			for _, query := range []string{"", "product=" + product, version, "q=" + id, "search=" + id, "contains=" + id, "prefix=lib", "state=good", "protection=true"} {
				all = append(all, scopeRequest{path: strings.TrimSuffix(path+"?"+query, "?")})
			}
		case strings.HasPrefix(path, "/ui/"):
			all = append(all, scopeRequest{path, version + "&packages=" + pkg + "&q=" + id})
		default:
			for _, body := range []string{
				`{}`, `{"unless_protected":true}`, `{"product":"PRODUCT","version":"1"}`, `{"packages":["PACKAGE"]}`,
				`{"change":"delete","packages":["PACKAGE"]}`, `{"change":"purge","query":{"state":"good"}}`, `{"change":"retry","query":{"state":"failed"}}`,
				`{"queries":[{"q":"ID"}]}`, `{"queries":[{"q":"buildid/ID/debuginfo","needed":true}]}`, `{"product":"PRODUCT","version":"2","idempotency_key":"k"}`,
				`{"context":1,"modules":[{"name":"m","keys":[{"role":"debug","q":"buildid/ID/debuginfo"}]}],"threads":[{"frames":[{"offset":"0x1004"}]}]}`,
			} {
				all = append(all, scopeRequest{path, strings.NewReplacer("PRODUCT", product, "PACKAGE", pkg, "ID", id).Replace(body)})
			}
		}
	}
	return all
}

// TestOtherProduct requests every route with each kind of token for one product.
func TestOtherProduct(t *testing.T) {
	t.Parallel()
	s := newTwoTeams(t, newCluster(t, 1, nil, "--log-level", "debug", "--log-format", "json", "--share-dir", diskDir(t)))
	s.run(s.operator, "push --product "+plantedProduct+" --version "+plantedVersion+".1 broken")
	s.must(s.operator, "retention set --yes product="+plantedProduct+",last=5 last=1")
	s.must(s.operator, "package pin "+plantedProduct+" "+plantedVersion)
	routes := loggedRoutes(t, s.node.logPath)
	routes = append(routes, "GET /buildid/"+plantedID+"/debuginfo", "GET /buildid/"+plantedID+"/source"+s.dir+"/work.c", "GET /metadata?key=buildid&value="+plantedID)
	slices.SortStableFunc(routes, func(a, b string) int { return changesState(a) - changesState(b) })
	for _, tt := range []struct{ name, token string }{
		{"debugger", s.token("--debugger --product web")},
		{"reader", s.token("--role reader --product web")},
		{"push-only", s.token("--role push-only --product web")},
		{"CI job", s.login("--role push-only --product web", "--role reader --product tool")},
		{"pusher", s.token("--role pusher --product web")}, // last, because it deletes
	} {
		own := s.push(s.operator, "web", "1", "web")
		s.must(s.operator, "release check "+plantedProduct+" "+plantedVersion+" planted web") // the planted release needs the web team's library
		s.run(s.operator, "package unpin web 1")
		succeeded := map[string]bool{}
		for _, route := range routes {
			method, pattern, _ := strings.Cut(strings.TrimSuffix(route, "{$}"), " ")
			for _, q := range s.requestsFor(method, pattern, own) {
				status, response := s.request(tt.token, method, q.path, q.body)
				succeeded[route] = succeeded[route] || status < 300
				if found := s.plantedIn(response, q.path+q.body); len(found) > 0 {
					t.Errorf("%s: %s %s %s = %d, and reveals %q", tt.name, method, q.path, q.body, status, found)
				}
				if status == http.StatusForbidden && strings.Contains(response, "this request requires") { // whatever the request is about
					break
				}
			}
		}
		isPusher := tt.name != "debugger" && tt.name != "reader"
		for _, route := range []string{"GET /api/v1/cluster", "GET /api/v1/cluster/policy", "GET /api/v1/cluster/retention", "POST /api/v1/cluster/retention/preview",
			"POST /api/v1/packages/plan", "GET /api/v1/shares/transactions/*", "POST /api/v1/packages", "POST /api/v1/packages/*/pin"} {
			if succeeded[route] != isPusher {
				t.Errorf("%s: %s has succeeded: %t, want %t", tt.name, route, succeeded[route], isPusher)
			}
		}
	}
}

// changesState orders the routes, so that those which only read come first, and those which delete a package last.
func changesState(route string) int {
	endsIn := func(end string) bool { return strings.HasSuffix(route, end) }
	switch {
	case strings.HasPrefix(route, "GET "), slices.ContainsFunc([]string{"/plan", "/preview", "/check", "/needs", "/find", "/symbolicate"}, endsIn):
		return 0
	case endsIn("/delete"), endsIn("/purge"):
		return 2
	}
	return 1
}

// TestScopedJob ships a library from a product that the job's token cannot read, and expects that retention keeps its symbols.
func TestScopedJob(t *testing.T) {
	t.Parallel()
	s := newTwoTeams(t, newCluster(t, 1, nil))
	job := s.token("--role push-only --product web")
	os.Mkdir(filepath.Join(s.dir, "later"), 0o777)
	write(t, filepath.Join(s.dir, "later", "a.sym"), breakpadText(1, "a"))
	s.push(s.operator, plantedProduct, "78", "later")
	s.must(s.operator, "retention set --yes last=1")
	isDeleted := func() bool {
		_, body := s.request(s.operator, "POST", "/api/v1/cluster/retention/preview", "{}")
		var preview api.RetentionPreview
		json.Unmarshal([]byte(body), &preview)
		return slices.ContainsFunc(preview.Listed, func(d api.RetentionDecision) bool { return string(d.Package) == s.hidden && d.Delete })
	}
	s.must(job, "cluster wait")
	s.must(job, "push --product web --version 1 --tag v1 web")
	if !isDeleted() {
		t.Fatal("retention keeps the library although no release is known to ship it")
	}
	if r := s.must(job, "release check web 1 web stripped"); !strings.Contains(r.stdout, plantedProduct+" "+plantedVersion) {
		t.Errorf("the check does not name the dependency:\n%s", r.stdout)
	}
	if isDeleted() {
		t.Error("retention deletes the symbols of a shipped library")
	}
	s.must(job, "release check web 1")
	s.run(s.operator, "package purge --yes --product "+plantedProduct)
	if status, _ := s.request(s.operator, "GET", "/buildid/"+plantedID+"/debuginfo", ""); status != http.StatusOK {
		t.Errorf("after a purge by filter, the symbols of the shipped library have the status %d", status)
	}
	if r := s.must(job, "push --fail-fast --require lines --product web --version 2 stripped"); strings.Contains(r.stdout+r.stderr, "GEN-READERS") {
		t.Errorf("a warning about the job's own token:\n%s%s", r.stdout, r.stderr)
	}
	if r := s.run(job, "fetch --product web --version 1 -o export"); r.code != 1 || len(s.plantedIn(r.stdout+r.stderr, "")) > 0 {
		t.Errorf("an export with a dependency on another product: exit status %d\n%s%s", r.code, r.stdout, r.stderr)
	}
}

// TestSourcesOfLogin expects that a login gets the source code of exactly those products for which one of its rules allows that.
func TestSourcesOfLogin(t *testing.T) {
	t.Parallel()
	s := newTwoTeams(t, newCluster(t, 1, nil))
	own := s.push(s.operator, "web", "1", "web")
	for _, tt := range []struct {
		rules        []string
		web, planted bool
	}{
		{[]string{"--role pusher --product web", "--role reader --no-sources"}, true, false},
		{[]string{"--role push-only --product web", "--role reader --product " + plantedProduct}, false, true},
		{[]string{"--role pusher --product web", "--role push-only --product " + plantedProduct}, true, false},
		{[]string{"--role push-only --product web", "--role reader"}, true, true},
	} {
		token := s.login(tt.rules...)
		for _, p := range []struct {
			pkg, id, file, text string
			want                bool
		}{{own, webID, "web.c", webSecret, tt.web}, {s.hidden, plantedID, "work.c", plantedSecret, tt.planted}} {
			if status, _ := s.request(token, "GET", "/buildid/"+p.id+"/debuginfo", ""); status != http.StatusOK {
				t.Errorf("%q: the symbols for %s have the status %d", tt.rules, p.file, status)
			}
			crash := `{"context":1,"modules":[{"name":"m","keys":[{"role":"debug","q":"buildid/` + p.id + `/debuginfo"}]}],"threads":[{"frames":[{"offset":"0x1004"}]}]}`
			for _, q := range []scopeRequest{
				{path: "/buildid/" + p.id + "/source" + (&url.URL{Path: s.dir + "/" + p.file}).EscapedPath()},
				{path: "/api/v1/packages/" + p.pkg + "/files/1"}, {path: "/api/v1/packages/" + p.pkg + "/zip"}, {"/api/v1/symbolicate", crash},
			} {
				if got := q.answer(t, s.node, token); strings.Contains(got, p.text) != p.want {
					t.Errorf("%q: %s = %.200q, want source code: %t", tt.rules, q.path, got, p.want)
				}
			}
		}
		if r := s.run(token, "package delete "+s.hidden); r.code != 5 {
			t.Errorf("%q: deleting another product's package has the exit status %d, want 5", tt.rules, r.code)
		}
	}
}
