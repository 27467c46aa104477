//go:build linux && slow

package e2e

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httputil"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"
)

// These values must not appear in responses to unauthorized requests.
const (
	plantedSecret  = "planted-in-the-source"
	plantedProduct = "moonshot"
	plantedID      = "5ec2e7005ec2e7005ec2e7005ec2e7005ec2e700"
	embeddingID    = "e3bedded0e3bedded0e3bedded0e3bedded00000"
)

// anonymousRoutes matches the routes that may succeed without a token.
var anonymousRoutes = regexp.MustCompile(`^GET (/livez|/readyz|/api/v1/(connect|programs)|/api/nuget/index.json|/ui/(login|connect|connect/ca.crt|manual/.*))$` +
	`|^POST (/ui/login|/symbolicate/v5|/source/v1)$`)

// TestStranger starts a node in each way that the manual describes, and requests every route from another machine without a token.
func TestStranger(t *testing.T) {
	t.Parallel()
	needRoot(t)
	const (
		member = "--advertise 10.77.0.1 --http-addr :8480 --peer-addr :8481 --gossip-addr :8482"
		second = "--data-dir second --name second --http-addr 127.0.0.1:8483 --peer-addr 127.0.0.1:8484 --gossip-addr 127.0.0.1:8485"
		key    = " --cluster-key-file key"
	)
	for name, start := range map[string]func(*strangerSite){
		"quick start behind nginx":               func(s *strangerSite) { s.node(""); s.plant(); s.nginx() },
		"quick start behind nginx with HTTP/1.1": func(s *strangerSite) { s.node(""); s.plant(); s.plainNginx() },
		"quick start behind HAProxy":             func(s *strangerSite) { s.node(""); s.plant(); s.plainHAProxy() },
		"secure behind nginx":                    func(s *strangerSite) { s.node("--secure"); s.plant(); s.nginx() },
		"single server, container":               func(s *strangerSite) { s.node("", "SYMKEEP_HTTP_ADDR=:8480"); s.plant() },
		"Windows service":                        func(s *strangerSite) { s.node("--new-cluster --http-addr :8480 --advertise symbols"); s.plant() },
		"first member":                           func(s *strangerSite) { s.node(member + " --new-cluster"); s.plant() },
		"Kubernetes":                             func(s *strangerSite) { s.node(member + key + " --bootstrap-expect 1 --join 10.77.0.1:8482"); s.plant() },
		"joined member": func(s *strangerSite) {
			s.node(second + key)
			s.node("--advertise 127.0.0.1 --http-addr :8480 --join 127.0.0.1:8485" + key)
			s.plant()
		},
		"several nodes on one machine": func(s *strangerSite) {
			s.node(second)
			s.node("--advertise 127.0.0.1 --http-addr :8480 --join 127.0.0.1:8485")
			s.plant()
		},
		"exposed later": func(s *strangerSite) {
			stop := s.node("")
			s.plant()
			stop()
			s.node("--http-addr :8480")
		},
		"restored trial": func(s *strangerSite) {
			stop := s.node("")
			s.plant()
			s.sh("symkeep backup save --server http://127.0.0.1:8480 trial.bak --blobs blobs")
			stop()
			s.sh("rm -r data && symkeep backup restore trial.bak --blobs blobs --data-dir data")
			s.node(member)
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := &strangerSite{t: t, network: newNetwork(t, 2), dir: diskDir(t), port: "8480"}
			s.sh(fmt.Sprintf("ln -s %q symkeep && openssl rand -hex 32 >key", bin))
			start(s)
			s.requestAllRoutes()
			s.requestByID()
		})
	}
}

// A strangerSite has a server on host 1, and a stranger on host 2.
type strangerSite struct {
	*network
	t    *testing.T
	dir  string
	port string // that the stranger can reach
	log  string // of the node that was started last
	pkg  string // the ID of the planted package
}

// sh runs a script on the server, and returns its output.
func (s *strangerSite) sh(script string) string {
	s.t.Helper()
	r := s.from(1, "env", "-C", s.dir, "PATH="+s.dir+":"+os.Getenv("PATH"), "SYMKEEP_CONFIG_DIR=none", "sh", "-ec", script)
	if r.code != 0 {
		s.t.Fatalf("%s: exit status %d\n%s%s", script, r.code, r.stdout, r.stderr)
	}
	return strings.TrimSpace(r.stdout)
}

// start runs a program on the server until stop is called or the test ends.
func (s *strangerSite) start(env []string, args ...string) (logPath string, stop func()) {
	log, err := os.CreateTemp(s.dir, "log")
	if err != nil {
		s.t.Fatal(err)
	}
	defer log.Close()
	cmd := exec.Command(s.ip, append([]string{"netns", "exec", s.ns(1)}, args...)...)
	cmd.Dir, cmd.Env, cmd.Stdout, cmd.Stderr = s.dir, slices.Concat(os.Environ(), raceEnv(s.t), env), log, log
	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	if err := cmd.Start(); err != nil {
		s.t.Fatal(err)
	}
	stop = func() {
		cmd.Process.Kill()
		cmd.Wait()
	}
	s.t.Cleanup(func() {
		stop()
		if text, _ := os.ReadFile(log.Name()); s.t.Failed() {
			s.t.Logf("log of %q:\n%s", args, tail(text, 1500))
		}
	})
	return log.Name(), stop
}

// node starts a node, and waits until it accepts pushes.
func (s *strangerSite) node(flags string, env ...string) (stop func()) {
	args := append([]string{bin, "node"}, strings.Fields("--data-dir data --name first --log-level debug --log-format json "+flags)...)
	s.log, stop = s.start(env, args...)
	if strings.Contains(flags, "--http-addr 127.0.0.1:8483") {
		s.await("http://127.0.0.1:8483")
	} else {
		s.await("http://127.0.0.1:8480")
	}
	return stop
}

func (s *strangerSite) await(url string) {
	eventually(s.t, url+" is ready", func() error {
		if r := s.from(1, need(s.t, "curl"), "-sS", "--fail-with-body", "--noproxy", "*", url+"/readyz?for=ingest"); r.code != 0 {
			return errors.New(r.stdout + r.stderr)
		}
		return nil
	})
}

// nginx puts the supplied configuration in front of the node.
func (s *strangerSite) nginx() {
	site, err := os.ReadFile("../deploy/nginx/symkeep.conf")
	if err != nil {
		s.t.Fatal(err)
	}
	text := regexp.MustCompile(`10\.1\.2\.\d`).ReplaceAllString(string(site), "127.0.0.1")
	s.startNginx(strings.ReplaceAll(text, "/var/cache/nginx/symkeep", "cache"))
}

// plainNginx puts nginx in front of the node with the defaults of version 1.29.7, whose requests look like those of a local client.
func (s *strangerSite) plainNginx() {
	s.startNginx("server { listen 80; location / { proxy_pass http://127.0.0.1:8480; proxy_http_version 1.1; } }")
}

func (s *strangerSite) startNginx(text string) {
	write(s.t, filepath.Join(s.dir, "nginx.conf"), "daemon off; master_process off; pid nginx.pid; error_log stderr; events {} http { access_log off;\n"+text+"}")
	s.start(nil, need(s.t, "nginx"), "-p", s.dir, "-c", "nginx.conf")
	s.port = "80"
	s.await("http://127.0.0.1")
}

// plainHAProxy puts HAProxy in front of the node with its defaults, which pass on the client's headers and add none.
func (s *strangerSite) plainHAProxy() {
	write(s.t, filepath.Join(s.dir, "haproxy.cfg"), "listen symbols\n mode http\n bind :80\n server node 127.0.0.1:8480\n")
	s.start(nil, need(s.t, "haproxy"), "-n", "100", "-f", "haproxy.cfg")
	s.port = "80"
	s.await("http://127.0.0.1")
}

// plant pushes a program with its source file, and another one that embeds it.
func (s *strangerSite) plant() {
	write(s.t, filepath.Join(s.dir, "app.c"), "// "+plantedSecret+"\nint main(void) { return 0; }\n")
	s.sh(fmt.Sprintf(`%[1]s -g -Wl,--build-id=0x%[2]s -o app app.c
		%[1]s -g -gdwarf-5 -gembed-source -Wl,--build-id=0x%[3]s -o embeds app.c
		symkeep token create --data-dir data --debugger desk >debugger.token
		symkeep token create --data-dir data --role pusher ci >ci.token`, need(s.t, "clang-19"), plantedID, embeddingID))
	pushed := s.sh("symkeep push --json --server http://127.0.0.1:8480 --token-file ci.token --product " + plantedProduct + " --version 1 --sources app embeds")
	s.pkg = string(lastResult(s.t, run{stdout: pushed}).Package)
}

// request sends a request as the stranger, and returns the status and the whole response. header has names and values.
func (s *strangerSite) request(method, path string, header ...string) (status int, response string) {
	var body io.Reader
	if method != "GET" {
		body = strings.NewReader("{}")
	}
	req, err := http.NewRequestWithContext(s.t.Context(), method, "http://"+s.addr(1)+":"+s.port+path, body)
	if err != nil {
		s.t.Fatal(err)
	}
	for pair := range slices.Chunk(header, 2) {
		req.Header.Set(pair[0], pair[1])
	}
	req.Host = req.Header.Get("Host")
	stranger := http.Transport{DisableKeepAlives: true, DialContext: func(_ context.Context, _, addr string) (net.Conn, error) { return s.dial(2, addr) }}
	resp, err := stranger.RoundTrip(req)
	if err != nil {
		s.t.Fatalf("%s %s: %v", method, path, err)
	}
	defer resp.Body.Close()
	whole, err := httputil.DumpResponse(resp, true)
	if err != nil {
		s.t.Fatalf("%s %s: %v", method, path, err)
	}
	return resp.StatusCode, string(whole)
}

// loggedRoutes returns the routes that a node has logged, and the paths of debuggers that contain no ID.
func loggedRoutes(t *testing.T, logPath string) []string {
	log, _ := os.ReadFile(logPath)
	var logged struct{ Routes []string }
	for line := range strings.Lines(string(log)) {
		if strings.Contains(line, `"public routes"`) && json.Unmarshal([]byte(line), &logged) == nil {
			break
		}
	}
	if !slices.Contains(logged.Routes, "GET /api/v1/packages") || !slices.Contains(logged.Routes, "GET /ui/packages") {
		t.Fatalf("the node has logged the routes %q", logged.Routes)
	}
	return append(logged.Routes, "GET /metadata?key=glob&value=%2A", "GET /symbols/metadata?key=file&value=app", "GET /buildid/", "GET /buildid/5ec2e700/debuginfo",
		"GET /app/", "GET /app/%2A/app", "GET /000Admin/server.txt", "GET /index2.txt", "POST /symbolicate/v5", "POST /source/v1")
}

var routeVariable = regexp.MustCompile(`\*|\{\w+(\.\.\.)?\}`)

func (s *strangerSite) requestAllRoutes() {
	for _, route := range loggedRoutes(s.t, s.log) {
		method, pattern, _ := strings.Cut(strings.TrimSuffix(route, "{$}"), " ")
		next := s.pkg // the first variable is often a package, and the second a file
		path := routeVariable.ReplaceAllStringFunc(pattern, func(string) (value string) {
			value, next = next, "0"
			return value
		})
		for _, claim := range [][]string{nil, {"Host", "localhost:8480"}, {"Host", "localhost:8480", "X-Forwarded-For", "127.0.0.1"}} {
			status, response := s.request(method, path, claim...)
			if status < 300 && !anonymousRoutes.MatchString(route) {
				s.t.Errorf("%s %s with %q = %d, want a refusal", method, path, claim, status)
			}
			for _, planted := range []string{plantedSecret, plantedProduct, plantedID, embeddingID} {
				if strings.Contains(response, planted) {
					s.t.Errorf("%s %s with %q reveals %s", method, path, claim, planted)
				}
			}
		}
	}
}

// requestByID expects that someone who knows the IDs gets symbols, and source code only with a token.
func (s *strangerSite) requestByID() {
	token := s.sh("cat debugger.token")
	sourceKey := "/app.c/sha1-" + s.sh("sha1sum app.c | cut -c 1-40") + "/app.c"
	for path, isSource := range map[string]bool{
		"/buildid/" + plantedID + "/debuginfo":                 false,
		"/buildid/" + plantedID + "/section/.debug_line_str":   false,
		"/buildid/" + plantedID + "/source" + s.dir + "/app.c": true,
		sourceKey:                                              true,
		"/buildid/" + embeddingID + "/debuginfo":               true,
		"/buildid/" + embeddingID + "/executable":              true,
		"/buildid/" + embeddingID + "/section/.debug_line_str": true,
		"/_.debug/elf-buildid-sym-" + embeddingID + "/_.debug": true,
	} {
		if status, response := s.request("GET", path, "Authorization", "Bearer "+token); status != 200 || strings.Contains(response, plantedSecret) != isSource {
			s.t.Errorf("GET %s with a token = %d, want 200 and source code: %t", path, status, isSource)
		}
		want := map[bool]int{false: 200, true: 401}[isSource]
		if status, response := s.request("GET", path); status != want || strings.Contains(response, plantedSecret) {
			s.t.Errorf("GET %s without a token = %d, want %d and no source code", path, status, want)
		}
	}
}
