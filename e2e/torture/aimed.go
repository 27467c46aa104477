//go:build linux

package main

import (
	"context"
	"errors"
	"strings"
	"sync"
	"time"

	"symkeep/e2e/rig"
	"symkeep/internal/sys/sleep"
)

// The schedule may miss a short transfer, and may have no full disk in a short run. So every run also aims both faults at each load.

// A load is a kind of transfer that reports when it is half done.
type load string

const (
	loadUpstream load = "a download from the upstream"
	loadChunks   load = "a chunked upload"
	loadCrash    load = "the upload of a crash"
)

var loads = []load{loadUpstream, loadChunks, loadCrash}

const (
	aimEvery   = 10 // phases
	aimedLasts = 1500 * time.Millisecond
	retryLimit = time.Minute
)

// A halfDone is a transfer that waits until resume is closed.
type halfDone struct {
	host   *host
	resume chan struct{}
}

// midway gives a waiting fault the chance to hit the node of a transfer. addr is a URL of the node, or the address of its connection.
func (c *crew) midway(l load, addr string) {
	ip, _, _ := strings.Cut(strings.TrimPrefix(addr, "http://"), ":")
	for _, h := range c.members() {
		if h.Addr() != ip && h.OutsideAddr() != ip {
			continue
		}
		t := halfDone{h, make(chan struct{})}
		select {
		case c.halfDone[l] <- t:
			<-t.resume
		default:
		}
	}
}

// runAimed fills a disk and kills a node during each load, and expects stacks from nodes whose disks are nearly full.
func (c *crew) runAimed(ctx context.Context, user *client) error {
	c.tally.say("aimed faults")
	if err := c.answerNearlyFull(ctx, user); err != nil {
		return err
	}
	for _, l := range loads {
		if h := c.during(ctx, l, fullBlobs); h != nil {
			sleep.For(ctx, aimedLasts)
			if err := h.Free(rig.Data); err != nil {
				return err
			}
		}
	}
	var wg sync.WaitGroup
	for _, l := range loads {
		wg.Go(func() { c.during(ctx, l, killOne) })
	}
	wg.Wait()
	return nil
}

// during injects killOne or fullBlobs into the next transfer of a load, and returns its host. It returns nil if there is none in time.
func (c *crew) during(ctx context.Context, l load, k kind) *host {
	ctx, cancel := context.WithTimeout(ctx, retryLimit)
	defer cancel()
	err := errors.New("there was no transfer")
	for {
		select {
		case <-ctx.Done():
			c.tally.late("no fault %q during %s within %v: %v", k, l, retryLimit, err)
			return nil
		case t := <-c.halfDone[l]:
			err = t.host.injectAimed(k)
			close(t.resume)
			if err == nil {
				c.tally.count("aimed faults", string(k)+" during "+string(l))
				return t.host
			}
		}
	}
}

func (h *host) injectAimed(k kind) error {
	switch {
	case !h.Running():
		return errors.New("the node was down")
	case k == killOne:
		return h.kill(aimedLasts)
	case h.disk != rig.DiskLoop:
		return errors.New("the disk of the node cannot be filled")
	}
	return h.with(func() error {
		h.sick, h.panics = true, true
		return h.Fill(rig.Data, 0)
	})
}

// answerNearlyFull fills each disk to 94 % in turn, until its node has answered a crash in a new file of the upstream.
func (c *crew) answerNearlyFull(ctx context.Context, user *client) error {
	for _, h := range c.members() {
		if h.disk != rig.DiskLoop {
			continue
		}
		size, _, err := h.Space(rig.Data)
		if err == nil {
			err = h.Fill(rig.Data, size*6/100)
		}
		if err != nil {
			return err
		}
		if retry(ctx, func() bool { return user.symbolicate(ctx, h.URL(), user.crashInForeign(user.vendor.add(user.random))) }) {
			c.tally.count("aimed faults", "stack from a nearly full disk")
		} else {
			c.tally.late("%s gives no stack on a nearly full disk within %v", h.Name, retryLimit)
		}
		if err := h.Free(rig.Data); err != nil {
			return err
		}
	}
	return nil
}

// retry reports whether try succeeds within retryLimit.
func retry(ctx context.Context, try func() bool) bool {
	for deadline := time.Now().Add(retryLimit); !try(); {
		if time.Now().After(deadline) || !sleep.For(ctx, 500*time.Millisecond) {
			return false
		}
	}
	return true
}
