package notify

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"net/textproto"
	"slices"
	"time"

	"github.com/wneessen/go-mail"
	"github.com/wneessen/go-mail/smtp"
)

// Time limits of the steps of an SMTP conversation, as RFC 5321 section 4.5.3.2 wants them. Relays use them: some
// look up every recipient, or scan the message, before they answer. A client that gives up earlier sends the mail again.
const (
	commandTimeout = 5 * time.Minute  // greeting, login, MAIL, and RCPT for each recipient
	dataTimeout    = 2 * time.Minute  // DATA
	blockTimeout   = 3 * time.Minute  // each block of the message
	answerTimeout  = 10 * time.Minute // answer to the whole message
)

// Limits that the RFC does not set.
const (
	connectTimeout = 30 * time.Second // TCP connection, with smtps also the TLS handshake
	lastAnswer     = time.Second      // answer to the whole message, once ctx has ended
	blockSize      = 4 << 10          // bytes
)

// ErrDown is wrapped by errors of Send that other messages would meet as well: the
// relay cannot be reached, does not let us in, or takes nothing for now.
var ErrDown = errors.New("not sent")

// A Refusal is one recipient that the relay did not take.
type Refusal struct {
	To  string // as in Message.To
	Err error  // wraps the answer of the relay, a *textproto.Error
}

// Send hands m to the relay for all recipients but m.Told, and returns once the relay has answered 250 to the whole
// message. Recipients that the relay refuses are returned; the others have the message. After an error nobody got it,
// unless the relay had all of it and did not answer. The end of ctx breaks the conversation.
func (r *Relay) Send(ctx context.Context, m Message) ([]Refusal, error) {
	msg, err := m.build()
	if err != nil {
		return nil, err
	}
	refused, err := r.deliver(ctx, m, msg)
	if err != nil {
		if ctx.Err() != nil {
			err = ctx.Err()
		}
		return nil, fmt.Errorf("mail relay %s: %w", r, err)
	}
	return refused, nil
}

func (r *Relay) deliver(ctx context.Context, m Message, msg *mail.Msg) ([]Refusal, error) {
	b, err := wire(msg)
	if err != nil {
		return nil, err
	}
	line := &line{}
	defer line.close()
	c, err := r.client(ctx, line)
	if err != nil {
		return nil, fmt.Errorf("%w: %w", ErrDown, err)
	}
	conn, err := c.DialToSMTPClientWithContext(ctx)
	if err != nil {
		return nil, fmt.Errorf("%w: %w", ErrDown, err)
	}
	taken, refused, err := r.envelope(conn, m, msg)
	if err == nil && taken > 0 {
		err = r.body(ctx, line, conn, b)
	}
	// The message is settled by now: how the farewell goes changes nothing.
	_ = conn.UpdateDeadline(time.Second)
	_ = conn.Quit()
	return refused, err
}

// unlessAnswered adds ErrDown to an error, unless it is the relay's word on this message:
// also 451, as some content gets each time. By 421 and 452 it takes none (RFC 5321 section 4.2.2).
func unlessAnswered(err error) error {
	var answer *textproto.Error
	if errors.As(err, &answer) && answer.Code != 421 && answer.Code != 452 {
		return err
	}
	return fmt.Errorf("%w: %w", ErrDown, err)
}

// isRefusal reports whether the relay said no for good.
func isRefusal(err error) bool {
	var answer *textproto.Error
	return errors.As(err, &answer) && answer.Code >= 500
}

// A line is the one connection of a conversation. It breaks when ctx ends, also
// in the middle of a greeting, and is closed after every error: go-mail does
// neither.
type line struct {
	conn net.Conn
	stop func() bool
}

func (l *line) dial(ctx context.Context, dial mail.DialContextFunc) mail.DialContextFunc {
	return func(dialCtx context.Context, network, addr string) (net.Conn, error) {
		conn, err := dial(dialCtx, network, addr)
		if err != nil {
			return nil, err
		}
		l.conn = conn
		l.stop = context.AfterFunc(ctx, func() { _ = conn.Close() })
		return conn, nil
	}
}

// linger leaves the relay a moment to answer after the end of ctx: it has the whole
// message, which would be sent again.
func (l *line) linger(ctx context.Context) {
	if l.stop() {
		l.stop = context.AfterFunc(ctx, func() { _ = l.conn.SetDeadline(time.Now().Add(lastAnswer)) })
	}
}

func (l *line) close() {
	if l.conn != nil {
		l.stop()
		_ = l.conn.Close()
	}
}

// client returns the settings of one connection; nothing is dialed.
func (r *Relay) client(ctx context.Context, l *line) (*mail.Client, error) {
	opts := []mail.Option{mail.WithPort(r.port), mail.WithTimeout(commandTimeout), mail.WithTLSConfig(r.tlsConfig()),
		mail.WithDialContextFunc(l.dial(ctx, r.dialer()))}
	switch {
	case r.implicit:
		opts = append(opts, mail.WithSSL())
	case r.user != "":
		opts = append(opts, mail.WithTLSPolicy(mail.TLSMandatory))
	default:
		opts = append(opts, mail.WithTLSPolicy(mail.TLSOpportunistic))
	}
	if r.user != "" {
		if r.password == nil {
			return nil, errors.New("no password loaded")
		}
		// The line is encrypted here in any case, so plain mechanisms are fine.
		opts = append(opts, mail.WithOpportunisticSMTPAuth(mail.SMTPAuthSCRAMSHA256, mail.SMTPAuthPlain, mail.SMTPAuthLogin),
			mail.WithUsername(r.user), mail.WithPassword(r.password()))
	}
	return mail.NewClient(r.host, opts...)
}

// dialer returns how to connect to the relay: by TCP, and for smtps with TLS on top.
func (r *Relay) dialer() mail.DialContextFunc {
	tcp := &net.Dialer{Timeout: connectTimeout}
	switch {
	case r.Dial != nil:
		return r.Dial
	case r.implicit:
		return (&tls.Dialer{NetDialer: tcp, Config: r.tlsConfig()}).DialContext
	}
	return tcp.DialContext
}

// envelope names sender and recipients, and returns how many of them the relay took and which it refused. It is spoken
// here and not by the client of go-mail, which gives up on everybody when one recipient is refused.
func (r *Relay) envelope(conn *smtp.Client, m Message, msg *mail.Msg) (taken int, refused []Refusal, err error) {
	from, err := msg.GetSender(false)
	if err != nil {
		return 0, nil, err
	}
	to, err := msg.GetRecipients() // in the order of m.To
	if err != nil {
		return 0, nil, err
	}
	if err := errors.Join(conn.UpdateDeadline(commandTimeout), conn.Mail(from)); err != nil {
		return 0, nil, fmt.Errorf("%w: sender %s: %w", ErrDown, from, err)
	}
	for i, addr := range to {
		if slices.Contains(m.Told, m.To[i]) {
			continue
		}
		err := errors.Join(conn.UpdateDeadline(commandTimeout), conn.Rcpt(addr))
		var answer *textproto.Error
		switch {
		case err == nil:
			taken++
		case !errors.As(err, &answer) || answer.Code == 421: // it closes the connection
			return 0, nil, fmt.Errorf("%w: recipient %s: %w", ErrDown, addr, err)
		default:
			refused = append(refused, Refusal{m.To[i], err})
		}
	}
	return taken, refused, nil
}

// body sends the message and waits for the relay to take it.
func (r *Relay) body(ctx context.Context, l *line, conn *smtp.Client, b []byte) error {
	if err := conn.UpdateDeadline(dataTimeout); err != nil {
		return err
	}
	w, err := conn.Data()
	if err != nil {
		return unlessAnswered(fmt.Errorf("message: %w", err))
	}
	for block := range slices.Chunk(b, blockSize) {
		if err := conn.UpdateDeadline(blockTimeout); err != nil {
			return err
		}
		if _, err := w.Write(block); err != nil {
			return unlessAnswered(fmt.Errorf("message: %w", err))
		}
	}
	if err := conn.UpdateDeadline(answerTimeout); err != nil {
		return err
	}
	l.linger(ctx)
	err = w.Close()
	var answer *textproto.Error
	switch {
	case err == nil:
		return nil
	case errors.As(err, &answer):
		return unlessAnswered(fmt.Errorf("message: %w", err))
	}
	return fmt.Errorf("message: the relay did not confirm it, but may have accepted it: %w", err)
}
