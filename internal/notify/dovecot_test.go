//go:build slow && linux

package notify_test

import (
	"crypto/sha256"
	"encoding/base64"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"symkeep/internal/notify"
	"symkeep/internal/testenv/freeport"
	"symkeep/internal/testenv/tooltest"
)

// dovecotConf lets Dovecot check logins, and pass the mail to exim. SCRAM cannot work for the user bot, because Dovecot
// has only a hash of the password. The user scram has no other mechanism.
const dovecotConf = `
base_dir = DIR/run
state_dir = DIR/run
log_path = DIR/log
protocols = submission
listen = 127.0.0.1
hostname = relay.corp.example
ssl_cert = <EXIM/cert.pem
ssl_key = <EXIM/key.pem
auth_mechanisms = scram-sha-256 plain xoauth2
auth_failure_delay = 0
auth_verbose = yes
mail_location = maildir:DIR/run/mail
submission_relay_host = 127.0.0.1
submission_relay_port = RELAY_PORT
passdb {
  driver = oauth2
  mechanisms = xoauth2
  args = DIR/oauth2.conf
}
passdb {
  driver = passwd-file
  mechanisms = scram-sha-256 plain
  args = DIR/passwd
}
passdb {
  driver = passwd-file
  mechanisms = scram-sha-256
  args = DIR/scram
}
userdb {
  driver = static
  args = uid=nobody gid=nogroup
}
service anvil {
  unix_listener anvil-auth-penalty {
    mode = 0
  }
}
service submission-login {
  inet_listener submission {
    port = OWN_PORT
  }
}
`

// startDovecot runs Dovecot's submission server in front of x. It returns its address.
func startDovecot(t *testing.T, x exim, p *provider) string {
	program := tooltest.Need(t, "dovecot")
	if os.Getuid() != 0 {
		t.Skip("Dovecot needs root")
	}
	dir, port, hash := t.TempDir(), freeport.Port(t), sha256.Sum256([]byte("pw"))
	if err := os.Chmod(dir, 0o755); err != nil { // exim has opened its parent
		t.Fatal(err)
	}
	for name, text := range map[string]string{
		"dovecot.conf": strings.NewReplacer("DIR", dir, "EXIM", x.dir, "RELAY_PORT", x.port, "OWN_PORT", port).Replace(dovecotConf),
		"oauth2.conf":  "tokeninfo_url = " + p.url + "/info?token=\nusername_attribute = email\n",
		"scram":        "scram:{PLAIN}pw\n",
		"passwd":       "bot:{SHA256}" + base64.StdEncoding.EncodeToString(hash[:]) + "\n",
	} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	cmd := exec.Command(program, "-F", "-c", filepath.Join(dir, "dovecot.conf"))
	cmd.Stderr, cmd.SysProcAttr = os.Stderr, &syscall.SysProcAttr{Setpgid: true}
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	addr, log := "127.0.0.1:"+port, filepath.Join(dir, "log")
	t.Cleanup(func() {
		syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL)
		cmd.Wait()
		if text, _ := os.ReadFile(log); t.Failed() {
			t.Logf("log of Dovecot:\n%s", text)
		}
	})
	for deadline := time.Now().Add(time.Minute); time.Now().Before(deadline); time.Sleep(20 * time.Millisecond) {
		if conn, err := net.Dial("tcp", addr); err == nil {
			conn.Close()
			return addr
		}
	}
	t.Fatal("Dovecot does not listen")
	return ""
}

// TestDovecot logs in at a real server with both kinds of OAuth, with SCRAM, and with PLAIN after SCRAM has failed.
func TestDovecot(t *testing.T) {
	x, p := newExim(t), startProvider(t)
	s := &server{addr: startDovecot(t, x, p), ca: x.dir + "/cert.pem"}
	send := func(id string, r *notify.Relay) {
		m := message()
		m.ID = id + "@c"
		if refused, err := r.Send(t.Context(), m); err != nil || len(refused) > 0 {
			t.Fatalf("%s: Send = %v, %v, want success", id, refused, err)
		}
		if log, _ := os.ReadFile(filepath.Join(x.dir, "log/mainlog")); !strings.Contains(string(log), "id="+m.ID) {
			t.Errorf("%s: exim has not received the mail:\n%s", id, log)
		}
	}
	for name, r := range p.relays(t, s) {
		send(name, r)
		p.issued.Add(2)
		send(name+"-revoked", r)
	}
	send("password", relay(t, s, "smtp://bot@%s?ca=CA", "pw"))
	send("scram", relay(t, s, "smtp://scram@%s?ca=CA", "pw"))
	other := relay(t, s, "smtp://other@%s?ca=CA&client-id=app&token-url="+p.url+"/entra", clientSecret)
	if _, err := other.Send(t.Context(), message()); !strings.Contains(fmt.Sprint(err), "535") {
		t.Errorf("Send with the token of another user = %v, want 535", err)
	}
}
