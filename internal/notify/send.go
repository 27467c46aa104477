package notify

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/textproto"
	"os"
	"slices"
	"time"

	"github.com/wneessen/go-mail"
	"github.com/wneessen/go-mail/smtp"

	"symkeep/internal/errmsg"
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

// ErrDown is wrapped by errors of Send that other messages would probably meet as well: the
// relay cannot be reached, does not let us in, or takes nothing for now.
var ErrDown = errors.New("not sent")

// errUnreachable is an ErrDown from before the server saw anything of the message, which therefore can't be the cause.
var errUnreachable = fmt.Errorf("%w", ErrDown)

// shortenDialError returns a failed connection attempt with only its cause as the text, because the caller names the server. It returns other
// errors unchanged.
func shortenDialError(err error) error {
	op, ok := errors.AsType[*net.OpError](err)
	if !ok || op.Op != "dial" {
		return err
	}
	cause := op.Err
	if call, ok := errors.AsType[*os.SyscallError](cause); ok {
		cause = call.Err
	}
	return errmsg.Errorf(err, "%v", cause)
}

// A Refusal is one recipient that the relay did not take.
type Refusal struct {
	To  string // as in Message.To
	Err error  // wraps the answer of the relay, a *textproto.Error
}

// Error returns the recipient and the answer.
func (r Refusal) Error() string { return r.To + ": " + r.Err.Error() }

// Unwrap returns Err.
func (r Refusal) Unwrap() error { return r.Err }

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
			err = context.Cause(ctx)
		}
		return nil, fmt.Errorf("mail relay %s: %w", r.address(), r.advise(err))
	}
	for i := range refused {
		refused[i].Err = r.advise(refused[i].Err)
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
	conn, err := r.connect(ctx, line)
	if err != nil {
		return nil, errmsg.Errorf(errUnreachable, "%w", shortenDialError(err))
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
		return 0, nil, fmt.Errorf("%w: %w %s: %w", errUnreachable, errSender, from, err)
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
