package peerapi_test

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"testing"

	"symkeep/internal/catalog"
	"symkeep/internal/peerapi"
)

// TestBlobRange expects an error if a node sends another range than the client requested.
func TestBlobRange(t *testing.T) {
	const cluster = "6f2b1c1e-54a8-4b7c-9d0e-3a5f7c9b1d2e"
	for _, tt := range []struct {
		name      string
		offset, n int64
		answer    string // status line and headers
		want      error
		total     int64
	}{
		{"whole", 0, -1, "200 OK", nil, 4},
		{"range", 2, 4, "206 Partial Content\r\nContent-Range: bytes 2-5/9", nil, 9},
		{"range ignored", 2, 4, "200 OK", catalog.ErrUnavailable, 0},
		{"start ignored", 2, -1, "200 OK", catalog.ErrUnavailable, 0},
		{"another range", 2, 4, "206 Partial Content\r\nContent-Range: bytes 3-6/9", catalog.ErrUnavailable, 0},
		{"no range named", 2, 4, "206 Partial Content", catalog.ErrUnavailable, 0},
	} {
		t.Run(tt.name, func(t *testing.T) {
			ln, err := net.Listen("tcp", "127.0.0.1:0")
			if err != nil {
				t.Fatal(err)
			}
			defer ln.Close()
			served := make(chan error, 1)
			go func() { served <- answerOnce(ln, cluster, tt.answer) }()
			c := peerapi.NewClient(peerapi.Dialer{Cluster: func() catalog.ClusterID { return cluster }})
			defer c.Close()
			body, total, err := c.Blob(context.Background(), ln.Addr().String(), catalog.Digest{1}, tt.offset, tt.n)
			if err == nil {
				body.Close()
			}
			if !errors.Is(err, tt.want) || total != tt.total {
				t.Errorf("Blob(%d, %d) = total %d, %v, want %d, %v", tt.offset, tt.n, total, err, tt.total, tt.want)
			}
			if err := <-served; err != nil {
				t.Error(err)
			}
		})
	}
}

// answerOnce is a peer that answers one request with four bytes.
func answerOnce(ln net.Listener, cluster catalog.ClusterID, answer string) error {
	conn, err := ln.Accept()
	if err != nil {
		return err
	}
	defer conn.Close()
	if _, _, err := peerapi.ReadPreamble(conn, cluster); err != nil {
		return err
	}
	if _, err := http.ReadRequest(bufio.NewReader(conn)); err != nil {
		return err
	}
	_, err = fmt.Fprintf(conn, "HTTP/1.1 %s\r\nContent-Length: 4\r\n\r\nblob", answer)
	return err
}
