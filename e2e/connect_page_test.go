//go:build linux && slow

package e2e

import (
	"errors"
	"io"
	"net"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"
	"golang.org/x/sys/unix"
)

// deskHost is the machine of a developer in the network of TestStartPage.
const deskHost = 4

// A desk has the browser and the shell of a developer who has followed docs/start.md.
type desk struct {
	tab
	network *network
	dir     string // has the stripped program hello, but not its source
	site    string // URL of the first node
}

// testPrintedSettings copies settings from the pages, and runs real debuggers with them.
func testPrintedSettings(t *testing.T, w *network, dir string) {
	need(t, "lldb-19")
	need(t, "update-ca-certificates")
	node := w.addr(1) + ":8480"
	rules := chromedp.Flag("host-resolver-rules", "MAP "+node+" "+w.forward(deskHost, node)+", MAP * ~NOTFOUND, EXCLUDE 127.0.0.1")
	d := desk{browse(t, rules, chromedp.Env("HOME="+diskDir(t)), chromedp.Flag("no-proxy-server", true)), w, dir, "https://" + node}
	d.logIn()
	d.sh("gdb -batch -ex 'break main' -ex run -ex 'generate-core-file core' build/hello; cp hello build/hello", "Saved corefile")

	d.do("start a test", chromedp.Navigate(d.site+"/ui/connect/test"))
	d.do("the browser's own connections do not count", chromedp.Reload(), chromedp.WaitVisible(`//p[contains(., "Waiting for a request")]`))
	d.sh("DEBUGINFOD_URLS="+d.site+" "+listMain+" || true", "Download failed")
	d.do("the test names the certificate", chromedp.WaitVisible(`//*[@id="test"]//strong[contains(., "rejected the certificate")]`))
	d.look("connect-refused", evaluate[string](d.tab, "location.href"), "rejected the certificate", axeCore(t))
	if got := d.setting("#gdb-0"); !strings.Contains(got, "http://"+w.addr(3)) {
		t.Errorf("the setting for gdb does not include the third node: %s", got)
	}
	d.sh(d.setting("#gdb-0")+"\n"+strings.Replace(listMain, "list main", "info line main", 1), "Line 1 of")
	d.sh(d.setting("#gdb-0")+"\n"+listMain+" || true", "File too large")
	d.do("the test says why there is no source code", chromedp.WaitVisible(`//td[contains(., "source code needs a token")]`))
	d.do("a refused debugger is not green", shows("#test .message.bad", "a request failed"))
	d.sh("mkdir job; cp -r ca.crt build job; cd job; export SYMKEEP_CONFIG_DIR=none SYMKEEP_TOKEN=$(cat ../admin.token) CI_PIPELINE_IID=1\n"+
		d.setting("#program-0")+"\n./"+strings.TrimPrefix(d.setting("#gitlab-0"), "- "), "verdict: good")
	token := d.sh("./symkeep token create --debugger desk", "skd_")
	d.do("show the settings with a token", chromedp.Navigate(d.site+"/ui/connect?sources=1"))
	d.debug(privateTrust+d.text("#trust-0"), token)
	d.followIndex(t, "open", "http://"+node, "/t/"+token)

	d.sh("./symkeep cluster access --debuggers token", "debuggers need a token")
	eventually(t, "the first node needs a token", func() error {
		if d.do("open Connect", chromedp.Navigate(d.site+"/ui/connect")); !strings.Contains(d.setting("#gdb-0"), "https://_:") {
			return errors.New(d.setting("#gdb-0"))
		}
		return nil
	})
	d.look("connect-token", d.site+"/ui/connect", "Trust the certificate", axeCore(t))
	write(t, filepath.Join(dir, "ca.crt"), evaluate[string](d.tab, `fetch(document.querySelector("[href$='ca.crt']").href).then(r => r.text())`, chromedp.EvalAwaitPromise))
	d.debug(privateTrust+d.text("#trust-0"), token)
	d.openCrash()
	d.debug(privateTrust+d.text("#trust-0"), token)
	evaluate[bool](d.tab, `document.querySelector("#debugger").scrollIntoView(); true`)
	d.take("crash-token.png")
	d.followIndex(t, "closed", d.site, "/t/"+token)
}

const listMain = "gdb -nx -batch -iex 'set debuginfod enabled on' -ex 'list main' hello"

// privateTrust gives a shell an empty store of authorities. The mounts end with the shell, because ip netns exec has its own.
const privateTrust = `for d in /etc/ssl/certs /etc/ca-certificates /usr/local/share/ca-certificates; do mount -t tmpfs none $d; done
mount --bind /dev/null /etc/ca-certificates.conf; sudo() { "$@"; }
`

// setting returns the text that a Copy button copies, even if it is on another tab.
func (d desk) setting(selector string) string {
	return evaluate[string](d.tab, `document.querySelector("`+selector+`").textContent`)
}

func (d desk) logIn() {
	chromedp.Do(d.step(), chromedp.Navigate(d.site+"/ui/")) // fails with the warning about the certificate
	eventually(d, "the login page follows the warning", func() error {
		page, err := chromedp.Run(d.step(), chromedp.Evaluate[string](proceed))
		if err == nil && !strings.Contains(page, "/ui/login") {
			err = errors.New("the browser shows " + page)
		}
		return err
	})
	d.do("log in", chromedp.Navigate(d.site+"/ui/packages"), chromedp.SendKeys("[name=token]", d.sh("cat admin.token", "skt_")),
		chromedp.Submit("[name=token]"), chromedp.WaitVisible(`//h1[contains(., "Packages")]`))
}

func (d desk) openCrash() {
	d.do("read a core dump", chromedp.EmulateViewport(1360, 900), chromedp.Navigate(d.site+"/ui/find"), chromedp.SetUploadFiles("#file", []string{filepath.Join(d.dir, "core")}),
		chromedp.Click(`//button[.="Analyze"]`), chromedp.WaitVisible("#debugger"), chromedp.Click("#debugger > summary"))
}

// debug runs gdb and lldb with the settings of the open page, after the commands in prepare.
func (d desk) debug(prepare, token string) {
	d.Helper()
	copied := func(id string) string { return strings.ReplaceAll(d.setting(id), "skd_TOKEN", token) + "\n" }
	d.sh(prepare+"\n"+copied("#gdb-0")+listMain, "return 4711;")
	write(d, filepath.Join(d.dir, "commands"), copied("#lldb-0")+copied("#lldb-source-0")+"target create hello --core core\nframe select 0\nfetch-source\n")
	d.sh(prepare+"\nlldb-19 --no-lldbinit -b -s commands", "return 4711;")
}

// followIndex pushes a new PDB with --source-index, and fetches a source file at the address in its index. srcsrv.ini adds suffix.
func (d desk) followIndex(t *testing.T, name, address, suffix string) {
	t.Helper()
	f := newFixture(t, "connect "+name)
	d.sh("./symkeep push --product win --version 1 --source-index '"+f.path("good", "windows")+"'/app.*", "source URLs ")
	get := "curl -f --cacert ca.crt " + address + suffix + "/"
	index := exportIndex(t, []byte(d.network.from(deskHost, "sh", "-c", "cd '"+d.dir+"'; "+get+f.ids["PDB_KEY"]+" --noproxy '*'").stdout))
	if !strings.Contains(index, "\nSYMKEEP_SOURCES="+address+"\r") || strings.Contains(index, "skd_") {
		t.Fatalf("want %s without a token in the index:\n%s", address, index)
	}
	_, key, _ := strings.Cut(index, "app.c*")
	d.sh(get+strings.Fields(key)[0], string(f.read(t, "good", "windows", "src", "app.c")))
}

// sh runs a script with empty caches, expects a text on one of its streams, and returns its standard output.
func (d desk) sh(script, want string) string {
	d.Helper()
	home := d.TempDir()
	r := d.network.from(deskHost, "env", "-i", "-C", d.dir, "PATH="+os.Getenv("PATH"), "HOME="+home, "TMPDIR="+home, "SYMKEEP_CONFIG_DIR=../login", "sh", "-ec", script)
	if r.code != 0 || !strings.Contains(r.stdout+r.stderr, want) {
		d.Fatalf("%s\nexit status %d, want 0 and %q\n%s\n%s", script, r.code, want, r.stdout, r.stderr)
	}
	return strings.TrimSpace(r.stdout)
}

// forward returns an address on loopback whose connections continue from a host to target.
func (w *network) forward(host int, target string) string {
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		w.t.Fatal(err)
	}
	w.t.Cleanup(func() { ln.Close() })
	go func() {
		for {
			client, err := ln.Accept()
			if err != nil {
				return
			}
			go w.relay(client, host, target)
		}
	}()
	return ln.Addr().String()
}

func (w *network) relay(client net.Conn, host int, target string) {
	defer client.Close()
	server, err := w.dial(host, target)
	if err != nil {
		return // the client reports the closed connection
	}
	go func() {
		io.Copy(server, client)
		server.Close()
	}()
	io.Copy(client, server)
}

// dial connects from a host. Its thread returns to its own namespace instead of ending, which would kill the processes that it has started.
func (w *network) dial(host int, target string) (net.Conn, error) {
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	here, err := os.Open("/proc/thread-self/ns/net")
	if err != nil {
		return nil, err
	}
	defer here.Close()
	there, err := os.Open("/run/netns/" + w.ns(host))
	if err != nil {
		return nil, err
	}
	defer there.Close()
	if err := unix.Setns(int(there.Fd()), unix.CLONE_NEWNET); err != nil {
		return nil, err
	}
	defer unix.Setns(int(here.Fd()), unix.CLONE_NEWNET)
	return net.Dial("tcp", target)
}
