//go:build linux

package main

import (
	"context"
	"encoding/json"
	"net"
	"net/http"
	"slices"
	"sync"
	"sync/atomic"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
)

// A webhook receives the verdicts.
type webhook struct {
	url    string
	server *http.Server
	status atomic.Int32 // of its responses during an interruption; otherwise 0

	mu  sync.Mutex
	got []message
}

// acceptsSilently is the value of webhook.status with which it takes a message, but closes the connection instead of responding.
const acceptsSilently = -1

func startWebhook(outside string) (*webhook, error) {
	ln, err := net.Listen("tcp", net.JoinHostPort(outside, "0"))
	if err != nil {
		return nil, err
	}
	h := &webhook{url: "http://" + ln.Addr().String()}
	h.server = &http.Server{Handler: h}
	go func() { _ = h.server.Serve(ln) }() // until the server is closed
	return h, nil
}

// subscribe adds the webhook's rule to the cluster at url.
func (h *webhook) subscribe(ctx context.Context, url string) error {
	client, err := api.NewClient(url)
	if err != nil {
		return err
	}
	defer client.Close()
	on := []catalog.Outcome{catalog.OutcomeGood, catalog.OutcomeFailed, catalog.OutcomeStuck}
	_, err = client.SetNotifyRule(ctx, catalog.NotifyRule{Name: "hook", On: on, To: []string{catalog.TargetWebhook + h.url}})
	return err
}

func (h *webhook) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	var body struct{ ID, Text string }
	if err := json.NewDecoder(r.Body).Decode(&body); err != nil { // its node was killed
		w.WriteHeader(http.StatusServiceUnavailable)
		return
	}
	status := int(h.status.Load())
	if status > 0 {
		w.WriteHeader(status)
		return
	}
	if m, ok := parseMessage(body.ID, body.Text); ok {
		h.mu.Lock()
		h.got = append(h.got, m)
		h.mu.Unlock()
	}
	if status == acceptsSilently {
		panic(http.ErrAbortHandler)
	}
}

func (h *webhook) read() ([]message, error) {
	h.mu.Lock()
	defer h.mu.Unlock()
	return slices.Clone(h.got), nil
}
