package notify

import (
	"context"
	"net"
	"net/http"
	"strings"

	"symkeep/internal/catalog"
)

// Addresses returns the addresses of recipients.
func Addresses(s catalog.Settings, p catalog.Package, o catalog.Outcome) (addrs []string) {
	for _, r := range recipients(s, p, o) {
		addrs = append(addrs, r.addr)
	}
	return addrs
}

// Over makes the relay the other end of conn.
func (r *Relay) Over(conn net.Conn) {
	r.Dial = func(context.Context, string, string) (net.Conn, error) { return conn, nil }
}

// EHLOName is ehloName.
var EHLOName = ehloName

// ParseCredentials parses the text of a password file.
func (r *Relay) ParseCredentials(text string) error {
	_, err := r.parseCredentials(strings.Split(text, "\n"))
	return err
}

// Over makes the worker send its HTTP requests through t.
func (w *Worker) Over(t http.RoundTripper) { w.client.transport = t }

// Wire returns the bytes of the mail for m.
func Wire(m Message) (string, error) {
	msg, err := m.build()
	if err != nil {
		return "", err
	}
	b, err := wire(msg)
	return string(b), err
}

// Parsers that have fuzz targets.
var (
	WaitOf  = waitOf
	URLText = urlText
)

// Summary returns the text for the status of a commit.
func (s *Notification) Summary() string { return s.summary() }

// RenderAlarm returns the email about an active alarm on the node with a name.
func RenderAlarm(name string, c Cluster, n catalog.Notice) Message {
	return newAlarmMessage(c, n, []catalog.Alarm{*n.Alarm}, func(catalog.NodeID) string { return name }).mail()
}
