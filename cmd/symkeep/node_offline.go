package main

import (
	"context"
	"io"
	"net"
	"net/http"
	"sync"
	"time"

	"symkeep/node"
)

// holdNode implements --hold. It keeps the container running without opening the data directory, until ctx ends.
func holdNode(ctx context.Context, cfg node.Config) error {
	const reason = "this node is stopped for maintenance: remove its name from --hold and restart it"
	return whileOffline(cfg.HTTPAddr, reason, func() error {
		cfg.Logger.Warn(reason, "node", cfg.Name)
		<-ctx.Done()
		return nil
	})
}

// whileOffline answers health checks at addr while work runs, so that an orchestrator neither restarts the container nor sends it clients.
func whileOffline(addr, reason string, work func() error) error {
	ln, err := net.Listen("tcp", addr)
	if err != nil {
		return node.ListenError("--http-addr", addr, err)
	}
	handle := func(w http.ResponseWriter, r *http.Request) {
		switch r.URL.Path {
		case "/livez":
			io.WriteString(w, "ok\n")
		case "/readyz":
			http.Error(w, "[-] offline: "+reason+"\nnot ok", http.StatusServiceUnavailable)
		default:
			panic(http.ErrAbortHandler) // closes the connection, because a debugger would cache an error status
		}
	}
	server := &http.Server{Handler: http.HandlerFunc(handle), ReadTimeout: 10 * time.Second}
	var serving sync.WaitGroup
	serving.Go(func() { _ = server.Serve(ln) }) // the work continues without the health checks
	err = work()
	server.Close()
	serving.Wait()
	return err
}
