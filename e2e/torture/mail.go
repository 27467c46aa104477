//go:build linux

package main

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"net/http"
	"net/mail"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"symkeep/e2e/rig"
	"symkeep/internal/sys/sleep"
	"symkeep/internal/testenv/freeport"
)

// A mailbox is a real mail server on the harness's loopback and a door to it from
// the hosts' network, and a webhook. Both are interrupted at random.
type mailbox struct {
	dir, script string
	target      string
	door        net.Listener
	carriers    sync.WaitGroup
	hook        *webhook

	doorShut         atomic.Bool
	endInterruptions func()         // waits until both receivers work again
	interruptions    map[string]int // read it only after endInterruptions
}

// openMailbox starts the server with its state in dir and the door at the address
// that hosts see of the harness.
func openMailbox(dir, script, outside string, seed uint64) (*mailbox, error) {
	free, err := freeport.Reserve()
	if err != nil {
		return nil, err
	}
	port := strconv.Itoa(free)
	b := &mailbox{dir: dir, script: script, target: "127.0.0.1:" + port}
	if err := b.run(port); err != nil {
		return nil, err
	}
	if b.door, err = net.Listen("tcp", net.JoinHostPort(outside, "0")); err != nil {
		return nil, errors.Join(err, b.run("stop"))
	}
	if b.hook, err = startWebhook(outside); err != nil {
		return nil, errors.Join(err, b.door.Close(), b.run("stop"))
	}
	b.carriers.Go(b.serve)
	ctx, cancel := context.WithCancel(context.Background())
	var interrupting sync.WaitGroup
	interrupting.Go(func() { b.interrupt(ctx, rand.New(rand.NewPCG(seed, 7))) })
	b.endInterruptions = func() {
		cancel()
		interrupting.Wait()
	}
	return b, nil
}

// subscribe has the cluster at url send every verdict to both receivers.
func (b *mailbox) subscribe(ctx context.Context, url string) error {
	return errors.Join(rig.MailVerdicts(ctx, url, "dev@corp.example"), b.hook.subscribe(ctx, url))
}

// interrupt breaks the relay, the webhook or both for a few seconds at a time, until ctx ends.
func (b *mailbox) interrupt(ctx context.Context, rnd *rand.Rand) {
	b.interruptions = map[string]int{}
	responses := []int32{http.StatusServiceUnavailable, http.StatusInternalServerError, http.StatusTooManyRequests, acceptsSilently}
	for sleep.For(ctx, time.Duration(10+rnd.IntN(30))*time.Second) {
		which := rnd.IntN(3)
		if which != 0 {
			b.doorShut.Store(true)
			b.interruptions["mails"]++
		}
		if which != 1 {
			b.hook.status.Store(responses[rnd.IntN(len(responses))])
			b.interruptions["webhook"]++
		}
		sleep.For(ctx, time.Duration(1+rnd.IntN(7))*time.Second)
		b.doorShut.Store(false)
		b.hook.status.Store(0)
	}
}

// A doorway passes the relay's responses to a node, and breaks the conversation once the door is shut.
type doorway struct {
	node io.Writer
	shut *atomic.Bool
}

func (d doorway) Write(p []byte) (int, error) {
	if d.shut.Load() {
		return 0, net.ErrClosed
	}
	return d.node.Write(p)
}

// run runs the script. The daemon that it leaves behind keeps its output, which
// therefore is a file.
func (b *mailbox) run(arg string) error {
	if err := os.MkdirAll(b.dir, 0o755); err != nil {
		return err
	}
	log, err := os.Create(filepath.Join(b.dir, "script.log"))
	if err != nil {
		return err
	}
	defer log.Close()
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	cmd := exec.CommandContext(ctx, b.script, b.dir, arg)
	cmd.Stdout, cmd.Stderr = log, log
	if err := cmd.Run(); err != nil {
		text, _ := os.ReadFile(log.Name())
		return fmt.Errorf("%s %s: %v: %s", b.script, arg, err, tail(string(text), 800))
	}
	return nil
}

func (b *mailbox) serve() {
	for {
		conn, err := b.door.Accept()
		if err != nil {
			return
		}
		b.carriers.Go(func() { b.carry(conn) })
	}
}

// carry copies both ways until either side is done.
func (b *mailbox) carry(client net.Conn) {
	defer client.Close()
	server, err := net.Dial("tcp", b.target)
	if err != nil {
		return
	}
	defer server.Close()
	until := time.Now().Add(time.Minute)
	client.SetDeadline(until)
	server.SetDeadline(until)
	back := make(chan struct{})
	go func() {
		defer close(back)
		_, _ = io.Copy(doorway{client, &b.doorShut}, server) // an error is an interruption
		client.Close()
	}()
	io.Copy(server, client)
	server.Close()
	<-back
}

func (b *mailbox) close() error {
	b.endInterruptions()
	err := errors.Join(b.door.Close(), b.hook.server.Close())
	b.carriers.Wait()
	return errors.Join(err, b.run("stop"))
}

// flags are those that every node needs to send mail.
func (b *mailbox) flags() []string {
	return []string{"--smtp-url", "smtp://" + b.door.Addr().String() + "?insecure-tls=1"}
}

// founderFlags say who is told.
func (b *mailbox) founderFlags() []string {
	return []string{"--mail-from", "symkeep@corp.example", "--mail-to", "dev@corp.example"}
}

// acceptedMail matches the line that Exim logs before it confirms an email.
var acceptedMail = regexp.MustCompile(` <= .* id=(\S+)`)

// read returns the delivered emails about packages, in the order in which the relay accepted them.
func (b *mailbox) read() (got []message, err error) {
	names, err := filepath.Glob(filepath.Join(b.dir, "Maildir/new/*"))
	if err != nil {
		return nil, err
	}
	subjects := map[string][]string{} // of each copy, by Message-ID
	for _, name := range names {
		header, err := readMailHeader(name)
		if err != nil {
			return nil, fmt.Errorf("mail %s: %w", name, err)
		}
		id := strings.Trim(header.Get("Message-ID"), "<>")
		subjects[id] = append(subjects[id], header.Get("Subject"))
	}
	log, err := os.ReadFile(filepath.Join(b.dir, "log/mainlog"))
	for _, line := range acceptedMail.FindAllStringSubmatch(string(log), -1) {
		id := line[1]
		if len(subjects[id]) == 0 { // not delivered yet
			continue
		}
		if m, ok := parseMessage(id, subjects[id][0]); ok {
			got = append(got, m)
		}
		subjects[id] = subjects[id][1:]
	}
	return got, err
}

func readMailHeader(name string) (mail.Header, error) {
	f, err := os.Open(name)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	m, err := mail.ReadMessage(bufio.NewReader(f))
	if err != nil {
		return nil, err
	}
	return m.Header, nil
}
