//go:build linux

package main

import (
	"bufio"
	"encoding/json"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"net/textproto"
	"regexp"
	"sync"

	"symkeep/internal/catalog"
)

// A messageSink is a mail relay, a webhook and a commit status API that accept everything at once.
type messageSink struct {
	smtpURL string
	smtp    net.Listener
	web     *httptest.Server

	mu       sync.Mutex
	seen     map[string]bool
	want     int
	complete chan struct{}
}

func startSink() (*messageSink, error) {
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return nil, err
	}
	s := &messageSink{smtpURL: "smtp://" + ln.Addr().String(), smtp: ln, seen: map[string]bool{}}
	s.web = httptest.NewServer(s)
	go func() {
		for {
			conn, err := ln.Accept()
			if err != nil {
				return
			}
			go s.serveMail(conn)
		}
	}()
	return s, nil
}

func (s *messageSink) close() {
	s.smtp.Close()
	s.web.Close()
}

// A backlogCase has one rule whose receiver works.
type backlogCase struct {
	name  string
	rules []catalog.NotifyRule
}

func (s *messageSink) cases() []backlogCase {
	on := []catalog.Outcome{catalog.OutcomeGood, catalog.OutcomeFailed}
	email := catalog.NotifyRule{Name: "email", On: on, To: []string{"dev@example.org"}}
	hook := catalog.NotifyRule{Name: "hook", On: on, To: []string{catalog.TargetWebhook + s.web.URL + "/hook"}}
	dead := catalog.NotifyRule{Name: "dead", On: on, To: []string{catalog.TargetWebhook + s.web.URL + "/dead"}}
	status := catalog.NotifyRule{Name: "github", On: on, To: []string{catalog.TargetGitHub}, API: s.web.URL, Secret: "github", Repos: []string{"*"}}
	return []backlogCase{
		{"email", []catalog.NotifyRule{email}},
		{"webhook", []catalog.NotifyRule{hook}},
		{"webhook beside a dead one", []catalog.NotifyRule{hook, dead}},
		{"commit status", []catalog.NotifyRule{status}},
	}
}

// expect returns a channel that is closed after so many different messages.
func (s *messageSink) expect(count int) <-chan struct{} {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.seen, s.want, s.complete = map[string]bool{}, count, make(chan struct{})
	return s.complete
}

func (s *messageSink) add(id string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.seen[id] {
		return
	}
	if s.seen[id] = true; len(s.seen) == s.want {
		close(s.complete)
	}
}

func (s *messageSink) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	var body struct{ ID string }
	if r.URL.Path == "/dead" || json.NewDecoder(r.Body).Decode(&body) != nil {
		w.WriteHeader(http.StatusServiceUnavailable)
		return
	}
	s.add(r.URL.Path + body.ID) // the path of a status has its commit
}

var messageIDHeader = regexp.MustCompile(`(?m)^Message-ID:.*`)

func (s *messageSink) serveMail(conn net.Conn) {
	defer conn.Close()
	in := textproto.NewReader(bufio.NewReader(conn))
	fmt.Fprint(conn, "220 sink\r\n")
	for {
		command, err := in.ReadLine()
		if err != nil {
			return
		}
		if command == "DATA" {
			fmt.Fprint(conn, "354 go on\r\n")
			data, err := in.ReadDotBytes()
			if err != nil {
				return
			}
			s.add(string(messageIDHeader.Find(data)))
		}
		fmt.Fprint(conn, "250 ok\r\n")
	}
}
