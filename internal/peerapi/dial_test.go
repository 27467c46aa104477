package peerapi_test

import (
	"context"
	"errors"
	"io"
	"net"
	"sync"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"symkeep/internal/catalog"
	"symkeep/internal/peerapi"
	"symkeep/internal/testenv/memnet"
)

func ourCluster() catalog.ClusterID { return ours }

// TestDialContext expects that a fresh client connects with the dial function of its origin, and resets the connection of a
// cancelled request although it is not a TCP connection.
func TestDialContext(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var network memnet.Network
		ln, err := network.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			t.Fatal(err)
		}
		defer ln.Close()
		c := peerapi.NewClient(peerapi.Dialer{Cluster: ourCluster, DialContext: network.DialContext}).Fresh()
		defer c.Close()
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		var client sync.WaitGroup
		defer client.Wait()
		client.Go(func() {
			if _, err := c.Propose(ctx, ln.Addr().String(), []byte("command")); !errors.Is(err, context.DeadlineExceeded) {
				t.Errorf("Propose = %v, want the end of the context", err)
			}
		})
		conn, err := ln.Accept()
		if err != nil {
			t.Fatal(err)
		}
		defer conn.Close()
		if kind, _, err := peerapi.ReadPreamble(conn, ours); err != nil || kind != peerapi.KindHTTP {
			t.Errorf("ReadPreamble = %v, %v, want KindHTTP", kind, err)
		}
		if _, err := io.Copy(io.Discard, conn); !errors.Is(err, syscall.ECONNRESET) {
			t.Errorf("the connection ended with %v, want a reset", err)
		}
	})
}

// TestDialTimeout expects that Dial gives up after five seconds if the host does not answer.
func TestDialTimeout(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d := peerapi.Dialer{Cluster: ourCluster, DialContext: func(ctx context.Context, _, _ string) (net.Conn, error) {
			<-ctx.Done()
			return nil, ctx.Err()
		}}
		begun := time.Now()
		_, err := d.Dial(t.Context(), "peer:1", peerapi.KindRaft)
		if took := time.Since(begun); !errors.Is(err, context.DeadlineExceeded) || took != 5*time.Second {
			t.Errorf("Dial = %v after %s, want a timeout after 5s", err, took)
		}
	})
}
