package gossip

import (
	"context"
	"errors"
	"fmt"
	"net"
	"strings"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/internal/render/remedy"
)

// Join exchanges state with the nodes at the gossip addresses, one after the
// other, and returns how many answered. It fails if none did.
func (g *Gossip) Join(ctx context.Context, addrs []string) (int, error) {
	n := 0
	var errs []error
	for _, a := range addrs {
		if ctx.Err() != nil {
			return n, ctx.Err()
		}
		list := g.current.Load()
		_, err := list.Join([]string{a})
		switch explained := list.cfg.Transport.(*transport).joinFailure.Swap(nil); {
		case err == nil:
			n++
		case explained != nil:
			errs = append(errs, *explained)
		default:
			errs = append(errs, fmt.Errorf("cannot join %s: %s", a, joinReason(err)))
		}
	}
	if n > 0 {
		return n, nil
	}
	return 0, api.JoinErrors(errs)
}

// joinReason takes the reason out of the list of one item that memberlist v0.6.0 makes of it.
func joinReason(err error) string {
	_, item, listed := strings.Cut(err.Error(), "* failed to ")
	_, reason, named := strings.Cut(item, ": ")
	if !listed || !named {
		return err.Error()
	}
	return strings.TrimSpace(reason)
}

func errUnreachable(addr string, err error) error {
	for errors.Unwrap(err) != nil { // the outer errors repeat the address
		err = errors.Unwrap(err)
	}
	return errmsg.New(catalog.ErrUnavailable, remedy.Say("check that a member is running at this address"), "cannot connect to %s: %v", addr, err)
}

func errNoGossip(addr string) error {
	return errmsg.New(nil, remedy.Say("check that this is a member's gossip port (8482 by default)"), "%s does not respond to gossip", addr)
}

// explainHandshake recognizes an HTTPS port, which rejects the handshake before it sends a certificate.
func explainHandshake(addr string, err error) error {
	if alert, ok := errors.AsType[*net.OpError](err); ok && alert.Op == "remote error" {
		return errNoGossip(addr)
	}
	return err
}

// explainResponse returns why the response to a join is of no use, or nil.
func (t *transport) explainResponse(addr string, message []byte, err error) error {
	switch {
	case err != nil:
		return errNoGossip(addr)
	case message[0] == errMsg && !t.keys.Ring().Secure(): // see refusal
		return errmsg.New(nil, t.keys.CopyKey(), "node at %s requires a cluster key, but this node has none", addr)
	}
	return nil
}
