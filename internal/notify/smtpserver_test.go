package notify_test

import (
	"bufio"
	"cmp"
	"crypto/tls"
	"encoding/base64"
	"fmt"
	"io"
	"net"
	"net/textproto"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"symkeep/internal/auth/nodeauth/nodeauthtest"
)

// A server is a small SMTP server (RFC 5321) with STARTTLS and AUTH (RFC 4954) on a
// loopback port. The hooks decide what it refuses.
type server struct {
	addr string
	ca   string // PEM file with its certificate

	tls      *tls.Config
	starttls bool
	implicit bool
	password string // of user "bot"; AUTH is offered when set, under TLS only

	offers string // mechanisms; default PLAIN LOGIN

	auth func(mechanism, response string) string // replaces the check of the password; "" accepts, else the answer
	ehlo func(name string) string                // "" accepts, else the last answer of the connection
	mail string                                  // non-empty: the answer to MAIL
	rcpt func(to string) string                  // "" accepts, else the answer
	data func(n int, text string) string         // likewise for the n-th message, from 1
	hang chan struct{}                           // non-nil: says nothing until closed

	mu       sync.Mutex
	messages []received
	conns    int
	logins   []string // mechanisms that clients have tried
	got      chan received
}

// received is one accepted message.
type received struct {
	ehlo string
	from string
	to   []string
	data string
	tls  bool
	auth bool
}

func startServer(t *testing.T, s *server) *server {
	t.Helper()
	cert, caPEM := certificate(t)
	s.tls = &tls.Config{Certificates: []tls.Certificate{cert}}
	s.ca = filepath.Join(t.TempDir(), "ca.pem")
	if err := os.WriteFile(s.ca, caPEM, 0o600); err != nil {
		t.Fatal(err)
	}
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	s.addr = ln.Addr().String()
	s.got = make(chan received, 64)
	var wg sync.WaitGroup
	wg.Go(func() {
		for {
			c, err := ln.Accept()
			if err != nil {
				return
			}
			wg.Go(func() { s.serve(c) })
		}
	})
	t.Cleanup(func() { ln.Close(); wg.Wait() })
	return s
}

func (s *server) serve(c net.Conn) {
	defer c.Close()
	c.SetDeadline(time.Now().Add(2 * time.Minute))
	s.mu.Lock()
	s.conns++
	s.mu.Unlock()
	if s.hang != nil {
		<-s.hang
		return
	}
	if s.implicit {
		c = tls.Server(c, s.tls)
	}
	x := &session{s: s, c: c, r: textproto.NewReader(bufio.NewReader(c)), secure: s.implicit}
	x.say("220 test ESMTP")
	for x.step() {
	}
}

type session struct {
	s      *server
	c      net.Conn
	r      *textproto.Reader
	secure bool
	m      received
}

func (x *session) say(line string) { fmt.Fprintf(x.c, "%s\r\n", line) }

func (x *session) step() bool {
	line, err := x.r.ReadLine()
	if err != nil {
		return false
	}
	verb, arg, _ := strings.Cut(line, " ")
	switch strings.ToUpper(verb) {
	case "EHLO":
		if x.m.ehlo = arg; x.s.ehlo != nil && x.s.ehlo(arg) != "" {
			x.say(x.s.ehlo(arg))
			return false
		}
		x.say("250-test")
		if x.s.starttls && !x.secure {
			x.say("250-STARTTLS")
		}
		if (x.s.password != "" || x.s.auth != nil) && x.secure {
			x.say("250-AUTH " + cmp.Or(x.s.offers, "PLAIN LOGIN"))
		}
		x.say("250 8BITMIME")
	case "STARTTLS":
		x.say("220 go")
		x.c = tls.Server(x.c, x.s.tls)
		x.r, x.secure = textproto.NewReader(bufio.NewReader(x.c)), true
	case "AUTH":
		x.login(arg)
	case "MAIL":
		if x.s.password != "" && !x.m.auth {
			x.say("530 authenticate first")
			break
		}
		x.m = received{ehlo: x.m.ehlo, from: address(arg), tls: x.secure, auth: x.m.auth}
		x.say(cmp.Or(x.s.mail, "250 ok"))
	case "RCPT":
		if x.s.rcpt != nil {
			if refusal := x.s.rcpt(address(arg)); refusal != "" {
				x.say(refusal)
				break
			}
		}
		x.m.to = append(x.m.to, address(arg))
		x.say("250 ok")
	case "DATA":
		return x.data()
	case "QUIT":
		x.say("221 bye")
		return false
	default:
		x.say("250 ok")
	}
	return true
}

// login answers AUTH. The hook gets the response to LOGIN in the form of PLAIN.
func (x *session) login(arg string) {
	mechanism, initial, _ := strings.Cut(arg, " ")
	x.s.mu.Lock()
	x.s.logins = append(x.s.logins, mechanism)
	x.s.mu.Unlock()
	b, _ := base64.StdEncoding.DecodeString(initial)
	response := string(b)
	switch {
	case len("AUTH \r\n"+arg) > 512: // RFC 4954 section 4
		x.say("500 5.5.2 Line too long")
		return
	case mechanism == "XOAUTH2" && initial == "":
		response = x.challenge("")
	case mechanism == "LOGIN":
		response = "\x00" + x.challenge("Username:") + "\x00" + x.challenge("Password:")
	}
	refusal := ""
	switch {
	case x.s.auth != nil:
		refusal = x.s.auth(mechanism, response)
	case response != "\x00bot\x00"+x.s.password:
		refusal = "535 5.7.8 no"
	}
	if strings.HasSuffix(refusal, "gsmtp") && mechanism == "XOAUTH2" {
		// Gmail sends a challenge first, and wants an empty line: developers.google.com/gmail/imap/xoauth2-protocol.
		if x.challenge(`{"status":"401","schemes":"bearer","scope":"https://mail.google.com/"}`) != "" {
			refusal = "501 5.5.2 Cannot decode response"
		}
	}
	x.m.auth = refusal == ""
	x.say(cmp.Or(refusal, "235 2.7.0 ok"))
}

func (x *session) challenge(text string) string {
	x.say(strings.TrimSpace("334 " + base64.StdEncoding.EncodeToString([]byte(text)))) // Microsoft's example has no space
	line, _ := x.r.ReadLine()
	b, _ := base64.StdEncoding.DecodeString(line)
	return string(b)
}

// tried returns the mechanisms that clients have tried since the last call.
func (s *server) tried() string {
	s.mu.Lock()
	defer s.mu.Unlock()
	logins := s.logins
	s.logins = nil
	return strings.Join(logins, " ")
}

func (x *session) data() bool {
	x.say("354 go")
	b, err := io.ReadAll(x.r.DotReader())
	if err != nil {
		return false
	}
	x.m.data = string(b)
	x.s.mu.Lock()
	x.s.messages = append(x.s.messages, x.m)
	n := len(x.s.messages)
	x.s.mu.Unlock()
	answer := ""
	if x.s.data != nil {
		answer = x.s.data(n, x.m.data)
	}
	if answer == "close" { // the worst moment: taken, and no answer
		return false
	}
	if answer != "" {
		x.say(answer)
		return true
	}
	x.say("250 queued")
	x.s.got <- x.m
	return true
}

func address(arg string) string {
	_, s, _ := strings.Cut(arg, "<")
	s, _, _ = strings.Cut(s, ">")
	return s
}

// certificate makes a self-signed one for 127.0.0.1.
func certificate(t *testing.T) (tls.Certificate, []byte) {
	t.Helper()
	cert, key, err := nodeauthtest.Certificate("test", time.Now().Add(time.Hour))
	if err != nil {
		t.Fatal(err)
	}
	pair, err := tls.X509KeyPair(cert, key)
	if err != nil {
		t.Fatal(err)
	}
	return pair, cert
}
