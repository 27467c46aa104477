package notify

import (
	"bytes"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/wneessen/go-mail"
)

// A Message is one mail, ready to be sent.
type Message struct {
	From    string   // an address, with or without a display name
	To      []string // likewise
	Subject string   // one line of any text
	Text    string   // plain, UTF-8, lines end in \n
	HTML    string   // the same for people who see HTML; empty: none
	ID      string   // Message-ID without the angle brackets
	Date    time.Time

	InReplyTo string // ID of the message that this one follows in a thread; may be empty

	// Told are those of To who don't get this copy. The header names them all the same.
	Told []string
}

// build puts m into wire form. Whatever the fields hold, each stays inside its
// own header: line ends and other control characters become spaces, anything
// beyond ASCII an encoded word.
func (m Message) build() (*mail.Msg, error) {
	boundary := sha256.Sum256([]byte(m.ID)) // not random: a message that is sent again has the same bytes
	msg := mail.NewMsg(mail.WithNoDefaultUserAgent(), mail.WithBoundary(hex.EncodeToString(boundary[:16])))
	if err := msg.From(m.From); err != nil {
		return nil, fmt.Errorf("mail-from %q: not an email address: %w", m.From, err)
	}
	if len(m.To) == 0 {
		return nil, fmt.Errorf("message %s: no recipient", m.ID)
	}
	for _, to := range m.To {
		if err := msg.AddTo(to); err != nil {
			return nil, fmt.Errorf("mail-to %q: not an email address: %w", to, err)
		}
	}
	msg.Subject(oneLine(m.Subject))
	msg.SetMessageIDWithValue(idText(m.ID))
	if m.InReplyTo != "" { // RFC 5322, 3.6.4
		msg.SetGenHeader(mail.HeaderInReplyTo, "<"+idText(m.InReplyTo)+">")
		msg.SetGenHeader(mail.HeaderReferences, "<"+idText(m.InReplyTo)+">")
	}
	msg.SetDateWithValue(m.Date.UTC())
	msg.SetGenHeader("Auto-Submitted", "auto-generated") // RFC 3834: no vacation answers
	msg.SetBodyString(mail.TypeTextPlain, m.Text)
	if m.HTML != "" {
		msg.AddAlternativeString(mail.TypeTextHTML, m.HTML)
	}
	return msg, nil
}

// wire returns the bytes of msg. Each message ID stands on one line, where go-mail
// folds a long one: people search mailboxes line by line.
func wire(msg *mail.Msg) ([]byte, error) {
	var b bytes.Buffer
	if _, err := msg.WriteTo(&b); err != nil {
		return nil, err
	}
	header, body, _ := bytes.Cut(b.Bytes(), []byte("\r\n\r\n"))
	for _, name := range []mail.Header{mail.HeaderMessageID, mail.HeaderInReplyTo, mail.HeaderReferences} {
		start := "\r\n" + string(name) + ":"
		header = bytes.Replace(header, []byte(start+"\r\n <"), []byte(start+" <"), 1)
	}
	return slices.Concat(header, []byte("\r\n\r\n"), body), nil
}

// oneLine makes s safe to stand in a line of text or in a header.
func oneLine(s string) string {
	return strings.Map(func(r rune) rune {
		if r < 0x20 || r == 0x7f || (r >= 0x80 && r < 0xa0) || r == '\u2028' || r == '\u2029' {
			return ' '
		}
		if r >= '\u202a' && r <= '\u202e' || r >= '\u2066' && r <= '\u2069' { // would change the order of the text behind it
			return -1
		}
		return r
	}, strings.ToValidUTF8(s, "\uFFFD"))
}

// idText leaves what RFC 5322 allows in a Message-ID without quoting.
func idText(s string) string {
	return strings.Map(func(r rune) rune {
		switch {
		case '0' <= r && r <= '9', 'a' <= r && r <= 'z', 'A' <= r && r <= 'Z', strings.ContainsRune(".-_@", r):
			return r
		}
		return '_'
	}, s)
}
