//go:build linux

package main

import (
	"bytes"
	"context"
	"crypto/sha1"
	"encoding/json"
	"fmt"
	"io"
	"mime/multipart"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"symkeep/internal/catalog"
)

// A chunkedUpload sends a package as sentry-cli does (getsentry/sentry-cli, src/utils/chunks/upload.rs), but with three chunks for
// each file. Every request goes to a random node, as behind a load balancer.
type chunkedUpload struct {
	*client
	pkg    *pkg
	files  map[string]chunkedFile // by SHA-1
	chunks map[string][]byte      // by SHA-1
}

type chunkedFile struct {
	Name   string   `json:"name"`
	Chunks []string `json:"chunks"`
}

// An assembled is the state of one file in the answer to assemble.
type assembled struct {
	State   string   `json:"state"`
	Missing []string `json:"missingChunks"`
	Detail  string   `json:"detail"`
	Stored  struct {
		Note string `json:"cpuName"`
	} `json:"dif"`
}

// pushChunks pushes one good package in chunks. No keeper deletes it, because a delayed request would then rightly open another package.
func (c *client) pushChunks(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, pushLimit)
	defer cancel()
	p := &pkg{expect: good, busy: true, files: []*file{newFile(c.random), newFile(c.random)}}
	c.ledger.add(p)
	c.ledger.committing(p)
	call := c.history.now()
	id := newChunkedUpload(c, p).run(ctx)
	if id == "" {
		c.tally.count("pushes", "chunks without a verdict")
		c.maybePushed(p, call)
		return
	}
	c.tally.count("pushes", "chunks good")
	c.tally.check(c.ledger.opened(p, id))
	c.history.add(c.no, p, stepOpen, call, answer{})
	c.history.add(c.no, p, stepCommit, call, answer{})
	c.judged(ctx, p, catalog.Good, call)
}

func newChunkedUpload(c *client, p *pkg) chunkedUpload {
	u := chunkedUpload{c, p, map[string]chunkedFile{}, map[string][]byte{}}
	sum := func(b []byte) string { return fmt.Sprintf("%x", sha1.Sum(b)) }
	for _, f := range p.files {
		b, listed := f.bytes(), chunkedFile{Name: f.base()}
		for chunk := range slices.Chunk(b, len(b)/3+1) {
			listed.Chunks, u.chunks[sum(chunk)] = append(listed.Chunks, sum(chunk)), chunk
		}
		u.files[sum(b)] = listed
	}
	return u
}

// run sends the missing chunks until there is a verdict. It returns the package if it is good. The audit checks all others.
func (u chunkedUpload) run(ctx context.Context) catalog.PackageID {
	list, err := json.Marshal(u.files)
	u.tally.check(err)
	for ; ctx.Err() == nil; u.rest(ctx, 200*time.Millisecond) {
		body, ok := u.post(ctx, u.anyURL(), u.product+"/files/difs/assemble/", "application/json", list)
		if !ok {
			continue
		}
		var states map[string]assembled
		u.tally.check(json.Unmarshal(body, &states))
		for _, st := range states {
			switch st.State {
			case "ok":
				return catalog.PackageID(strings.TrimPrefix(st.Stored.Note, "package "))
			case "error":
				u.tally.say("chunks of %s: %s", u.pkg.label(), st.Detail)
				return ""
			}
			for _, sum := range st.Missing {
				u.sendChunk(ctx, sum)
			}
		}
	}
	return ""
}

func (u chunkedUpload) sendChunk(ctx context.Context, sum string) {
	var b bytes.Buffer // never fails
	form := multipart.NewWriter(&b)
	part, _ := form.CreateFormFile("file", sum)
	_, _ = part.Write(u.chunks[sum])
	_ = form.Close()
	base := u.anyURL()
	if _, ok := u.post(ctx, base, "chunks/", form.FormDataContentType(), b.Bytes()); ok {
		u.midway(loadChunks, base) // the node has the only copy of the chunk
	}
}

// post sends one request. A status after which the client would not retry is a violation.
func (u chunkedUpload) post(ctx context.Context, base, path, contentType string, body []byte) (reply []byte, ok bool) {
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, base+"/api/0/projects/org/"+path, bytes.NewReader(body))
	if err != nil {
		u.tally.check(err)
		return nil, false
	}
	req.Header = http.Header{"Content-Type": {contentType}, "X-Symkeep-Version": {u.pkg.version()}}
	resp, err := u.fresh.Do(req)
	if err == nil {
		defer resp.Body.Close()
		reply, err = io.ReadAll(resp.Body)
	}
	if err != nil {
		u.tally.count("chunk requests", "no answer")
		return nil, false
	}
	u.tally.count("chunk requests", strconv.Itoa(resp.StatusCode))
	if !slices.Contains([]int{http.StatusOK, http.StatusServiceUnavailable, http.StatusInsufficientStorage}, resp.StatusCode) {
		u.tally.bug("POST %s for %s: status %d: %.300s", req.URL, u.pkg.label(), resp.StatusCode, reply)
	}
	return reply, resp.StatusCode == http.StatusOK
}
