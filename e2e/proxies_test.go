//go:build linux

package e2e

import (
	"encoding/csv"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
)

// openToProxies is the flag for nodes that get requests without a token through a proxy.
const openToProxies = "--insecure-cluster"

// A balancer is haproxy with a configuration that deploy ships, in front of the nodes of a
// test.
type balancer struct {
	t       testing.TB
	addr    string
	secure  string // address for HTTPS
	socket  string
	logPath string
}

// startBalancer puts the nodes' addresses into deploy/haproxy/haproxy.cfg, starts
// haproxy and waits until it finds every node well. With a certificate it ends TLS as well.
func startBalancer(t testing.TB, nodes []*node, cert *certificate) *balancer {
	t.Helper()
	b := newBalancer(t)
	inner := freeAddr(t)
	bind := []string{"bind :80\n", "bind " + b.addr + "\n", "bind 127.0.0.1:8479", "bind " + inner, "lingering 127.0.0.1:8479", "lingering " + inner}
	if cert != nil {
		bind = append(bind, "#bind :443 ssl crt /etc/haproxy/symbols.pem\n", "bind "+b.secure+" ssl crt "+cert.both+"\n")
	}
	b.start("haproxy.cfg", nodes, 4, bind...)
	b.waitUp(len(nodes), "debuggers", "elfutils", "builds", "operators")
	return b
}

// startPassthrough is startBalancer for deploy/haproxy/passthrough.cfg, which passes TLS on.
func startPassthrough(t testing.TB, nodes []*node) *balancer {
	t.Helper()
	b := newBalancer(t)
	b.start("passthrough.cfg", nodes, 1, "bind :443\n", "bind "+b.secure+"\n")
	b.waitUp(len(nodes), "nodes")
	return b
}

func newBalancer(t testing.TB) *balancer {
	t.Helper()
	dir := diskDir(t)
	return &balancer{t: t, addr: freeAddr(t), secure: freeAddr(t), socket: filepath.Join(dir, "haproxy.sock"), logPath: filepath.Join(dir, "haproxy.log")}
}

// start runs haproxy with a file in which each old text is replaced by the new one after it,
// and the nodes are in so many backends.
func (b *balancer) start(file string, nodes []*node, backends int, oldNew ...string) {
	t := b.t
	t.Helper()
	program := need(t, "haproxy")
	cfg, err := os.ReadFile("../deploy/haproxy/" + file)
	if err != nil {
		t.Fatal(err)
	}
	text := string(cfg)
	change := func(count int, old, new string) {
		if n := strings.Count(text, old); n != count {
			t.Fatalf("%s: %d times %q, want %d", file, n, old, count)
		}
		text = strings.ReplaceAll(text, old, new)
	}
	for pair := range slices.Chunk(oldNew, 2) {
		change(1, pair[0], pair[1])
	}
	change(1, "/run/haproxy/admin.sock", b.socket)
	change(1, "\tuser haproxy\n\tgroup haproxy\n", "") // only root can change the account, and doing so would cancel Pdeathsig
	for i, name := range []string{"sym-a 10.1.2.3:8480", "sym-b 10.1.2.4:8480", "sym-c 10.1.2.5:8480"} {
		change(backends, "server "+name, fmt.Sprintf("server %s %s", nodes[i].name, nodes[i].http))
	}
	path := filepath.Join(filepath.Dir(b.socket), file)
	if err := os.WriteFile(path, []byte(text), 0o644); err != nil {
		t.Fatal(err)
	}
	log, err := os.Create(b.logPath)
	if err != nil {
		t.Fatal(err)
	}
	defer log.Close()
	t.Cleanup(func() { wantNoKeys(t, b.logPath) })
	cmd := exec.Command(program, "-db", "-f", path)
	cmd.Stdout, cmd.Stderr = log, log
	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		cmd.Process.Kill()
		cmd.Wait()
		if t.Failed() {
			out, _ := os.ReadFile(b.logPath)
			t.Logf("haproxy:\n%s", tail(notable(out), 6000))
		}
	})
}

// wantNoKeys checks that the logs of a proxy have neither the query in which sym_upload sends its token, nor a debugger's token.
func wantNoKeys(t testing.TB, paths ...string) {
	for _, path := range paths {
		if log, err := os.ReadFile(path); err != nil || strings.Contains(string(log), "?key=") || strings.Contains(string(log), "/t/skd_") {
			t.Errorf("%s = %s, %v, want a log without keys", path, tail(log, 2000), err)
		}
	}
}

// notable keeps the lines of a log that tell of more than an ordinary answer.
func notable(log []byte) []byte {
	var out []byte
	for line := range strings.Lines(string(log)) {
		if !strings.Contains(line, " 200 ") && !strings.Contains(line, " 404 ") {
			out = append(out, line...)
		}
	}
	return out
}

func (b *balancer) url() string { return "http://" + b.addr }

// A balancerRow is what haproxy counts of a frontend, a backend or one server.
type balancerRow map[string]string

func (r balancerRow) number(name string) int {
	n, _ := strconv.Atoi(r[name])
	return n
}

// stats asks haproxy for its counters, by "proxy/server".
func (b *balancer) stats() (map[string]balancerRow, error) {
	conn, err := net.Dial("unix", b.socket)
	if err != nil {
		return nil, err
	}
	defer conn.Close()
	if _, err := io.WriteString(conn, "show stat\n"); err != nil {
		return nil, err
	}
	lines, err := csv.NewReader(conn).ReadAll()
	if err != nil || len(lines) == 0 {
		return nil, fmt.Errorf("haproxy statistics: %d lines: %v", len(lines), err)
	}
	rows := map[string]balancerRow{}
	for _, line := range lines[1:] {
		row := balancerRow{}
		for i, name := range lines[0] {
			row[name] = line[i]
		}
		rows[row["# pxname"]+"/"+row["svname"]] = row
	}
	return rows, nil
}

// waitUp waits until the backends send requests to so many nodes.
func (b *balancer) waitUp(nodes int, backends ...string) {
	b.t.Helper()
	eventually(b.t, fmt.Sprintf("haproxy finds %d nodes well", nodes), func() error {
		rows, err := b.stats()
		if err != nil {
			return err
		}
		for _, backend := range backends {
			if got := rows[backend+"/BACKEND"].number("act"); got != nodes {
				return fmt.Errorf("backend %s has %d", backend, got)
			}
		}
		return nil
	})
}

// startNginx starts nginx with deploy/nginx/symkeep.conf in front of three nodes and
// returns its addresses for HTTP and, with a certificate, HTTPS. It adds the directives to the block http.
func startNginx(t testing.TB, nodes []*node, cert *certificate, directives ...string) (plain, secure string) {
	t.Helper()
	program := need(t, "nginx")
	conf, err := os.ReadFile("../deploy/nginx/symkeep.conf")
	if err != nil {
		t.Fatal(err)
	}
	dir, addr, tls := diskDir(t), freeAddr(t), freeAddr(t)
	text := strings.NewReplacer("listen 80;", "listen "+addr+"; access_log "+filepath.Join(dir, "access.log")+";",
		"/var/cache/nginx/symkeep", filepath.Join(dir, "cache"),
		"10.1.2.3:8480", nodes[0].http, "10.1.2.4:8480", nodes[1].http, "10.1.2.5:8480", nodes[2].http).Replace(string(conf))
	if cert != nil {
		text = strings.NewReplacer("#listen 443 ", "listen "+tls+" ", "#ssl_", "ssl_", "/etc/nginx/symbols.crt", cert.cert, "/etc/nginx/symbols.key", cert.key).Replace(text)
	}
	for _, directive := range directives {
		if strings.HasPrefix(directive, "proxy_ignore_headers ") { // a location that has this directive doesn't inherit it
			text = strings.Replace(text, "proxy_ignore_headers ", directive+" proxy_ignore_headers ", 1)
		}
	}
	path := filepath.Join(dir, "nginx.conf")
	text = "daemon off; master_process off; pid " + path + ".pid; error_log " + path + ".log;\nevents {}\nhttp { access_log off;\n" + strings.Join(directives, "\n") + text + "}\n"
	if err := os.WriteFile(path, []byte(text), 0o644); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { wantNoKeys(t, filepath.Join(dir, "access.log"), path+".log") })
	cmd := exec.Command(program, "-p", dir, "-c", path)
	cmd.Stderr = os.Stderr
	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		cmd.Process.Kill()
		cmd.Wait()
	})
	eventually(t, "nginx answers", func() error {
		resp, err := http.Get("http://" + addr + "/livez")
		if err == nil {
			resp.Body.Close()
		}
		return err
	})
	return "http://" + addr, "https://" + tls
}

// A certificate is a self-signed one for loopback and its key, in PEM files. The last file has both.
type certificate struct{ cert, key, both string }
