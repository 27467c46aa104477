//go:build linux

package e2e

import (
	"bufio"
	"fmt"
	"io"
	"mime"
	"mime/multipart"
	"mime/quotedprintable"
	"net"
	"net/mail"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"symkeep/e2e/rig"
	"symkeep/internal/api"
	"symkeep/internal/catalog"
)

// A mailbox is a real mail server on loopback, which asks for STARTTLS and a login
// and delivers everything to one directory.
type mailbox struct{ dir, port string }

// newMailbox prepares one, so that nodes can be told of it, without starting it.
func newMailbox(t *testing.T) *mailbox {
	need(t, "exim4", "exim")
	need(t, "openssl")
	_, port, err := net.SplitHostPort(freeAddr(t))
	if err != nil {
		t.Fatal(err)
	}
	b := &mailbox{t.TempDir(), port}
	t.Cleanup(func() { b.stop(t) })
	b.start(t) // makes the certificate and the password
	b.stop(t)
	return b
}

func (b *mailbox) start(t *testing.T) { b.script(t, b.port) }
func (b *mailbox) stop(t *testing.T)  { b.script(t, "stop") }

func (b *mailbox) script(t *testing.T, args ...string) {
	t.Helper()
	// It leaves a daemon behind, so its output goes to a file and not to a pipe.
	log := filepath.Join(b.dir, "script.log")
	if r := command(t, "sh", "-c", `log=$1; shift; exec ../scripts/mailserver.sh "$@" >"$log" 2>&1`, "sh", log, b.dir, args[0]); r.code != 0 {
		out, _ := os.ReadFile(log)
		t.Fatalf("mailserver.sh %v: exit %d: %s", args, r.code, out)
	}
}

// flags are those that every node needs to send mail.
func (b *mailbox) flags() []string {
	return []string{"--smtp-url", "smtp://symkeep@127.0.0.1:" + b.port + "?ca=" + filepath.Join(b.dir, "cert.pem"),
		"--smtp-password-file", filepath.Join(b.dir, "password")}
}

// founder are the flags that say who is told.
func (b *mailbox) founder() []string {
	return []string{"--mail-from", "symkeep@corp.example", "--mail-to", "dev@corp.example,qa@corp.example"}
}

// verdicts has the cluster mail every verdict.
func (b *mailbox) verdicts(t *testing.T, n *node) {
	t.Helper()
	if err := rig.MailVerdicts(t.Context(), n.url(), "dev@corp.example", "qa@corp.example"); err != nil {
		t.Fatal(err)
	}
}

// A message is one mail in the mailbox.
type message struct {
	mail.Message
	text, html string
}

// messages reads the mailbox.
func (b *mailbox) messages(t *testing.T) (ms []message) {
	t.Helper()
	files, err := filepath.Glob(filepath.Join(b.dir, "Maildir/new/*"))
	if err != nil {
		t.Fatal(err)
	}
	for _, name := range files {
		file, err := os.Open(name)
		if err != nil {
			t.Fatal(err)
		}
		m, err := mail.ReadMessage(bufio.NewReader(file))
		if err != nil {
			t.Fatalf("mail %s: %v", name, err)
		}
		text, html, err := mailParts(m)
		file.Close()
		if err != nil {
			t.Fatalf("mail %s: %v", name, err)
		}
		ms = append(ms, message{*m, text, html})
	}
	return ms
}

// mailParts returns the text of a mail, and its HTML part if it has one.
func mailParts(m *mail.Message) (text, html string, err error) {
	kind, params, err := mime.ParseMediaType(m.Header.Get("Content-Type"))
	if err != nil {
		return "", "", err
	}
	if !strings.HasPrefix(kind, "multipart/") {
		b, err := io.ReadAll(quotedprintable.NewReader(m.Body))
		return strings.ReplaceAll(string(b), "\r\n", "\n"), "", err
	}
	parts := multipart.NewReader(m.Body, params["boundary"]) // which decodes quoted-printable
	for _, into := range []*string{&text, &html} {
		part, err := parts.NextPart()
		if err != nil {
			return "", "", err
		}
		b, err := io.ReadAll(part)
		if err != nil {
			return "", "", err
		}
		*into = strings.ReplaceAll(string(b), "\r\n", "\n")
	}
	return text, html, nil
}

// await waits for the mail about a package, checks all of it, duplicates too, and
// returns it.
func (b *mailbox) await(t *testing.T, r api.Result, cluster catalog.ClusterID) message {
	t.Helper()
	var found []message
	eventually(t, "mail about "+string(r.Package), func() error {
		found = nil
		for _, m := range b.messages(t) {
			isItsFix := strings.Contains(m.Header.Get("In-Reply-To"), string(r.Package))
			if strings.Contains(m.text, string(r.Package)) && !isItsFix {
				found = append(found, m)
			}
		}
		if len(found) == 0 {
			return fmt.Errorf("%d other messages", len(b.messages(t)))
		}
		return nil
	})
	first := found[0].Header.Get("Message-ID")
	if want := regexp.MustCompile(fmt.Sprintf(`^<\d+\.%s@%s>$`, r.Package, cluster)); !want.MatchString(first) {
		t.Errorf("Message-ID %s, want one of the form %s", first, want)
	}
	for _, m := range found {
		if id := m.Header.Get("Message-ID"); id != first {
			t.Errorf("package %s was mailed as %s and as %s", r.Package, first, id)
		}
		m.check(t, r)
	}
	return found[0]
}

// check looks for the verdict, every error and warning, and for how the mail came.
func (m message) check(t *testing.T, r api.Result) {
	t.Helper()
	subject, err := new(mime.WordDecoder).DecodeHeader(m.Header.Get("Subject"))
	fixed := r.Verdict == catalog.Good && strings.HasPrefix(subject, "[symkeep] fixed: ") // if the package before it failed
	if err != nil || !fixed && !strings.HasPrefix(subject, "[symkeep] "+string(r.Verdict)+": ") {
		t.Errorf("subject %q, %v, want [symkeep] %s: ...", subject, err, r.Verdict)
	}
	for _, to := range []string{"dev@corp.example", "qa@corp.example"} {
		if !strings.Contains(m.Header.Get("To"), to) {
			t.Errorf("To %q, want %s in it", m.Header.Get("To"), to)
		}
	}
	if got := m.Header.Get("Received"); !strings.Contains(got, "esmtpsa") || !strings.Contains(got, "TLS1.3") {
		t.Errorf("Received %q, want mail that came over TLS after a login (esmtpsa)", got)
	}
	findings := append([]catalog.Finding(nil), r.Findings...)
	for _, f := range r.Files {
		if f.Status != api.FileIgnored { // those stay with the agent
			findings = append(findings, f.Findings...)
		}
	}
	words := strings.Join(strings.Fields(m.text), " ") // lines are broken anywhere
	for _, f := range findings {
		if f.Severity == catalog.Info {
			if !strings.Contains(words, " not shown") {
				t.Errorf("mail about %s does not count the info %s:\n%s", r.Package, f.Code, m.text)
			}
			continue
		}
		if advice := f.Message[strings.LastIndex(f.Message, ". ")+1:]; !strings.Contains(words, f.Label()) || !strings.Contains(words, advice) {
			t.Errorf("mail about %s lacks %s: %s\n%s", r.Package, f.Code, f.Message, m.text)
		}
	}
	if r.Verdict == catalog.Failed && len(findings) == 0 {
		t.Errorf("package %s failed without a finding", r.Package)
	}
}
