//go:build linux && slow

package e2e

import (
	"bytes"
	"crypto/tls"
	"debug/pe"
	"errors"
	"fmt"
	"io"
	"maps"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"symkeep/e2e/internal/shareaudit"
	"symkeep/internal/store/bucket/buckettest"
)

const serviceHome = `C:\ProgramData\symkeep`

// A wineService is a node that the service manager of Wine runs.
type wineService struct {
	*wine
	n    *node             // has only the addresses
	home string            // serviceHome for Linux
	keys map[string]string // of all acknowledged pushes
}

// service takes a service from its installation to a restore on Linux. upstream is an open node.
func (w *wine) service(t *testing.T, upstream *node) {
	c, bucket := &cluster{t: t, dir: diskDir(t)}, buckettest.Double(t)
	s := &wineService{w, c.add("windows"), filepath.Join(w.dir, "../ProgramData/symkeep"), map[string]string{}}
	s.install(t, bucket.CredentialsFile)

	w.crash(t)
	maps.Copy(s.keys, s.push(t, "crash", "crash.exe crash.pdb"))
	checkServed(t, s.keys, s.n)
	w.run(t, `symkeep symbolicate small.dmp`, 0, "crash.c:")
	s.awaitFiles(t, "share/crash.pdb/*/crash.pd_", true)
	s.awaitFiles(t, "unpacked/crash.pdb/*/crash.pdb", true)
	s.changeCase(t)

	w.run(t, `symkeep upstream add --never acme other `+upstream.url(), 0)
	checkServed(t, keysOf(t, mustPush(t, upstream.url(), "other", newFixture(t, "other").path("good/windows/app.pdb"))), s.n)
	w.run(t, `symkeep upstream remove other`, 0)
	s.sourcesNeedToken(t) // only now, because it makes the name app.pdb private

	t.Run("guide", s.guide)
	s.pushDuringBackup(t)
	s.purgeDuringDownload(t)
	s.killDuringPush(t)
	w.run(t, `symkeep bucket backup && symkeep backup verify C:\backup`, 0, `C:\backup`, "a restore would serve every file")
	w.run(t, `symkeep bucket set "`+bucket.URL+`" && symkeep bucket backup`, 0)
	w.run(t, `symkeep cluster join `+upstream.gossip, 1, "not supported")
	w.run(t, `symkeep cluster check || echo warnings`, 0, "runs standalone")
	w.run(t, `symkeep backup save all.bak --blobs blobs`, 0)
	w.run(t, `net stop symkeep && symkeep service stop`, 0)
	w.run(t, `symkeep token list --data-dir `+serviceHome+`\data`, 4, "its node is not running")
	w.run(t, `symkeep fsck --data-dir `+serviceHome+`\data`, 0)

	if err := errors.Join(os.RemoveAll(filepath.Join(s.home, "data")), os.RemoveAll(filepath.Join(s.home, "share")),
		os.RemoveAll(filepath.Join(s.home, "unpacked"))); err != nil {
		t.Fatal(err)
	}
	w.run(t, `symkeep backup restore all.bak --blobs blobs --data-dir `+serviceHome+`\data`, 0)
	w.run(t, `setup service install && symkeep service start`, 0, "is running")
	checkServed(t, s.keys, s.n)
	path := w.run(t, `reg query "HKLM\System\CurrentControlSet\Control\Session Manager\Environment" /v Path`, 0, `system32;`, "REG_EXPAND_SZ")
	if strings.Count(path, `;C:\Program Files\symkeep`) != 1 {
		t.Errorf("after two installations, PATH does not have the program once: %s", path)
	}
	w.run(t, `symkeep service remove`, 0, "removed")

	linux := c.add("linux", "--secure")
	mustRun(t, 0, "", "backup", "restore", filepath.Join(w.dir, "all.bak"), "--blobs", filepath.Join(w.dir, "blobs"), "--data-dir", linux.dir)
	linux.start()
	checkServed(t, s.keys, linux)
}

// install starts the service, and lets later commands use its first token over HTTPS.
func (s *wineService) install(t *testing.T, bucketCredentials string) {
	s.buildNode(t, "setup.exe")
	s.run(t, `symkeep node --join `+s.n.gossip, 2, "not supported")
	s.run(t, `symkeep service start`, 1, "not installed")
	t.Log(s.run(t, `setup service install`, 0, `C:\Program Files\symkeep\symkeep.exe`))
	t.Cleanup(func() {
		if t.Failed() {
			t.Logf("log of the service:\n%s", s.read(t, "logs/symkeep.log"))
		}
	})
	const config = "../ProgramData/symkeep/symkeep.yaml"
	defaults, _, _ := strings.Cut(s.read(t, "symkeep.yaml"), "http-addr")
	s.write(t, config, []byte("colour: red"))
	s.failToStart(t)

	// As with the default settings, only the public port listens at the advertised address.
	s.n.http = strings.Replace(s.n.http, "127.0.0.1", "127.0.0.2", 1)
	s.write(t, config, fmt.Appendf([]byte(defaults), "advertise: 127.0.0.2\nhttp-addr: %s\npeer-addr: %s\ngossip-addr: %s\n"+
		"share-dir: share\nshare-unpacked-dir: unpacked\nbackup-dir: C:\\backup\nbucket-credentials-file: Z:%s\n", s.n.http, s.n.peer, s.n.gossip, bucketCredentials))
	s.run(t, `mkdir C:\backup && net start symkeep && symkeep service start`, 0)
	s.run(t, `symkeep token create --role operator first --data-dir `+serviceHome+`\data >admin.token`, 0)
	if t.Failed() {
		t.FailNow()
	}
	if resp, err := http.Get("http://" + strings.Fields(s.read(t, "data/security/local.addr"))[0] + "/api/v1/tokens"); err == nil {
		resp.Body.Close()
		t.Errorf("the local port answers %s without its secret", resp.Status)
	}
	s.env = append(s.env, "SYMKEEP_SERVER=https://"+s.n.http, "SYMKEEP_CA="+serviceHome+`\data\security\ca.crt`)
	s.run(t, `symkeep package list`, 5)
	s.env = append(s.env, "SYMKEEP_TOKEN_FILE=admin.token")
}

// sourcesNeedToken expects that a debugger gets an indexed PDB without a token, and its source file only with one.
func (s *wineService) sourcesNeedToken(t *testing.T) {
	f, url := newFixture(t, "service sources"), "http://"+s.n.http
	mustRun(t, 0, "", "push", "--server", "https://"+s.n.http, "--ca", filepath.Join(s.home, "data/security/ca.crt"), "--token-file", filepath.Join(s.dir, "admin.token"),
		"--product", "indexed", "--version", "1", "--source-index="+url, f.path("good", "windows", "app.exe"), f.path("good", "windows", "app.pdb"))
	s.run(t, `symkeep token create --debugger desk >debugger.token`, 0)
	token, _ := os.ReadFile(filepath.Join(s.dir, "debugger.token"))
	_, key, _ := strings.Cut(exportIndex(t, curl(t, url+"/"+f.ids["PDB_KEY"]).body), "app.c*")
	source := "/" + strings.Fields(key)[0]
	curl(t, url+source).want(t, "a source file without a token", http.StatusUnauthorized, nil)
	curl(t, url+"/t/"+strings.TrimSpace(string(token))+source).want(t, "a source file with a token", http.StatusOK, f.read(t, "good", "windows", "src", "app.c"))
}

// reboot ends all programs. The next command starts the services, which inherit its output.
func (s *wineService) reboot(t *testing.T) {
	for _, flag := range []string{"--kill", "--wait", "--persistent=120"} {
		s.exec(t, "wineserver", flag)
	}
}

// failToStart expects the unknown key "colour" in the answer and in the event log, which Wine prints.
func (s *wineService) failToStart(t *testing.T) {
	s.reboot(t)
	verbose := wine{append(slices.Clip(s.env), "WINEDEBUG=-all,err+eventlog"), s.dir}
	verbose.run(t, `symkeep service start`, 1, `unknown key "colour"`, "The node failed with exit status 2", `unknown key \"colour\"`)
}

// pushDuringBackup more than doubles the catalog while a client does not read its backup. If the push had to wait for the backup,
// lookups would wait too, until the node gave up on that client.
func (s *wineService) pushDuringBackup(t *testing.T) {
	token := filepath.Join(s.dir, "admin.token")
	push := func(files int) {
		dir := fmt.Sprint("files", files)
		for i := range files {
			s.write(t, fmt.Sprintf("%s/%0200d/a.sym", dir, i), []byte("MODULE Linux x86_64 "+strings.Repeat("1", 32)+"0 a\nFILE 0 a.c\nFUNC 10 4 0 f\n10 4 1 0\n"))
		}
		mustRun(t, 0, "", "push", "--server", "https://"+s.n.http, "--ca", filepath.Join(s.home, "data/security/ca.crt"), "--token-file", token,
			"--product", "many", "--version", dir, filepath.Join(s.dir, dir))
	}
	push(1000)
	narrow := net.Dialer{Control: func(_, _ string, c syscall.RawConn) error { // so that the backup exceeds the buffers
		return c.Control(func(fd uintptr) {
			syscall.SetsockoptInt(int(fd), syscall.SOL_SOCKET, syscall.SO_RCVBUF, 16<<10)
			syscall.SetsockoptInt(int(fd), syscall.IPPROTO_TCP, syscall.TCP_MAXSEG, 536)
		})
	}}
	transport := http.Transport{DialContext: narrow.DialContext, DisableCompression: true, TLSClientConfig: &tls.Config{InsecureSkipVerify: true}}
	defer transport.CloseIdleConnections()
	secret, _ := os.ReadFile(token)
	req, _ := http.NewRequest(http.MethodGet, "https://"+s.n.http+"/api/v1/backup", nil)
	req.Header.Set("Authorization", "Bearer "+strings.TrimSpace(string(secret)))
	resp, err := transport.RoundTrip(req)
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	push(2500)
	checkServed(t, s.keys, s.n)
	if n, err := io.Copy(io.Discard, resp.Body); err != nil || n < 1<<19 {
		t.Errorf("backup = %s, %d bytes, %v, want a whole one of more than 512 KiB", resp.Status, n, err)
	}
}

const secretBytes = 16 << 20 // more than the buffers of a connection

// fillCache downloads the secret file until the cache has it.
func (s *wineService) fillCache(t *testing.T, key, digest string) {
	eventually(t, "the file is cached", func() error {
		checkServed(t, map[string]string{key: digest}, s.n)
		files, _ := filepath.Glob(filepath.Join(s.home, "data/cache", digest+"*"))
		for _, file := range files {
			if info, err := os.Stat(file); err == nil && info.Size() >= secretBytes {
				return nil
			}
		}
		return fmt.Errorf("no complete file among %q", files)
	})
}

func (s *wineService) purgeDuringDownload(t *testing.T) {
	makeELF(t, s.dir, "secret", secretBytes)
	for key, digest := range s.push(t, "secret", "secret") {
		s.fillCache(t, key, digest)
		resp, err := ask(s.n, key)
		if err != nil {
			t.Fatal(err)
		}
		s.awaitFiles(t, "data/blobs/*/*/"+digest+"*", true)
		s.run(t, `symkeep package purge --product secret --yes`, 0)
		if status, _ := get(t, s.n, key); status != http.StatusNotFound {
			t.Errorf("GET %s = %d after the purge, want 404", key, status)
		}
		// Wine lists a deleted file until it is closed. So read on, but slowly enough for the node to delete the file first.
		eventually(t, "the download ends", func() error {
			if _, err := io.CopyN(io.Discard, resp.Body, 32<<10); err == nil {
				return errors.New("it is still running")
			}
			return nil
		})
		resp.Body.Close()
		s.awaitFiles(t, "data/cache/"+digest+"*", false)
		s.awaitFiles(t, "data/blobs/*/*/"+digest+"*", false)
		break
	}
}

// killDuringPush kills the node after it has received a part of an upload.
func (s *wineService) killDuringPush(t *testing.T) {
	makeELF(t, s.dir, "cut", 32<<20)
	pid := s.pid(t)
	cut := s.command(t.Context(), "wine", "setup.exe", "push", "cut", "--product", "cut", "--version", "1")
	if err := cut.Start(); err != nil {
		t.Fatal(err)
	}
	eventually(t, "an upload has begun", func() error {
		files, _ := os.ReadDir(filepath.Join(s.home, "data/tmp"))
		for _, f := range files {
			if fi, err := f.Info(); err == nil && fi.Size() > 64<<10 {
				return syscall.Kill(pid, syscall.SIGKILL)
			}
		}
		return errors.New("no large file in tmp")
	})
	// Wine has no recovery actions, and does not always notice the end of a service. So boot it again.
	s.reboot(t)
	cut.Wait()
	s.run(t, `symkeep service start`, 0)
	checkServed(t, s.keys, s.n)
	maps.Copy(s.keys, s.push(t, "cut", "cut"))
	checkServed(t, s.keys, s.n)
}

// pid returns the id that Linux has for the service of this prefix.
func (s *wineService) pid(t *testing.T) int {
	processes, _ := filepath.Glob("/proc/[0-9]*")
	for _, p := range processes {
		if args, _ := os.ReadFile(p + "/cmdline"); bytes.Contains(args, []byte("service\x00run")) {
			if mapped, _ := os.ReadFile(p + "/maps"); bytes.Contains(mapped, []byte(s.home)) {
				pid, _ := strconv.Atoi(filepath.Base(p))
				return pid
			}
		}
	}
	t.Fatal("the service has no process")
	return 0
}

func (s *wineService) push(t *testing.T, product, files string) map[string]string {
	t.Helper()
	return keysOf(t, lastResult(t, run{stdout: s.run(t, `symkeep push --json --version 1 --product `+product+" "+files+" 2>nul", 0)}))
}

func (s *wineService) read(t *testing.T, name string) string {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(s.home, name))
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

func (s *wineService) awaitFiles(t *testing.T, pattern string, exist bool) {
	t.Helper()
	eventually(t, pattern, func() error {
		if files, _ := filepath.Glob(filepath.Join(s.home, pattern)); (len(files) > 0) != exist {
			return fmt.Errorf("found %q", files)
		}
		return nil
	})
}

// buildNode builds symkeep with two changes of Go's library, without which no node runs under Wine 8. An overlay of the
// library would compile every package again.
func (w *wine) buildNode(t *testing.T, name string) {
	w.write(t, "overlay.json", []byte(`{"Replace": {"../cmd/symkeep/wine_delete.go": "testdata/wine_delete.go"}}`))
	w.build(t, name, "-overlay", filepath.Join(w.dir, "overlay.json"), "symkeep/cmd/symkeep")
	w.patchUDP(t, name)
}

// patchUDP lets a Go binary open UDP sockets under Wine.
func (w *wine) patchUDP(t *testing.T, name string) {
	program, err := os.ReadFile(filepath.Join(w.dir, name))
	if err != nil {
		t.Fatal(err)
	}
	file, err := pe.NewFile(bytes.NewReader(program))
	if err != nil {
		t.Fatal(err)
	}
	text := file.Section(".text") // tables may contain the same bytes by chance
	code := program[text.Offset:][:text.Size]
	// Wine refuses SIO_UDP_NETRESET, which Go sends to every UDP socket. Send SIO_UDP_CONNRESET twice instead.
	netReset, connReset := []byte("\xbb\x0f\x00\x00\x98"), []byte("\xbb\x0c\x00\x00\x98") // MOVL $code, BX
	if n := bytes.Count(code, netReset); n != 1 {
		t.Fatalf("SIO_UDP_NETRESET occurs %d times, want 1", n)
	}
	copy(code[bytes.Index(code, netReset):], connReset)
	w.write(t, name, program)
}

// changeCase pushes a name in two spellings, which are one directory on Windows.
func (s *wineService) changeCase(t *testing.T) {
	for no, name := range []string{"Tool", "tool"} {
		m, dir := shareaudit.Module{Name: name, No: no}, t.TempDir()
		if err := m.Write(shareaudit.FullPDB, dir, name); err != nil {
			t.Fatal(err)
		}
		s.push(t, "tool", "Z:"+dir)
		s.awaitFiles(t, "unpacked/Tool.pdb/"+m.Request(shareaudit.FullPDB).ID+"/Tool.pdb", true)
	}
}
