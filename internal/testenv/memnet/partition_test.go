package memnet_test

import (
	"context"
	"errors"
	"io"
	"os"
	"testing"
	"time"

	"symkeep/internal/testenv/memnet"
)

func TestPartitionDelaysConnections(t *testing.T) {
	memnet.Simulate(t, func(t *testing.T) {
		const addr = "127.0.0.1:80"
		var n memnet.Network
		a, b := n.NewHost(), n.NewHost()
		ln, _ := b.Listen("tcp", addr)
		client, _ := a.DialContext(t.Context(), "tcp", addr)
		server, _ := ln.Accept()
		begun := time.Now()
		time.AfterFunc(time.Minute, n.Partition([]*memnet.Host{a}, []*memnet.Host{b}))
		time.AfterFunc(time.Hour, n.Partition([]*memnet.Host{b}, []*memnet.Host{a}))

		io.WriteString(client, "late")
		client.Close()
		server.SetReadDeadline(begun.Add(time.Second))
		if got, err := io.ReadAll(server); len(got) > 0 || !errors.Is(err, os.ErrDeadlineExceeded) {
			t.Errorf("read during the partition = %q, %v, want a timeout", got, err)
		}
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		if _, err := n.NewHost().DialContext(ctx, "tcp", addr); err != nil {
			t.Errorf("dial of a third host: %v", err)
		}
		if _, err := a.DialContext(ctx, "tcp", addr); !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("dial during the partition = %v, want a timeout", err)
		}
		go func() {
			if _, err := a.DialContext(context.Background(), "tcp", addr); err != nil || time.Since(begun) != time.Hour {
				t.Errorf("dial = %v after %s, want a connection after an hour", err, time.Since(begun))
			}
		}()
		server.SetReadDeadline(time.Time{})
		if got, err := io.ReadAll(server); string(got) != "late" || err != nil || time.Since(begun) != time.Hour {
			t.Errorf("read = %q, %v after %s, want all bytes after an hour", got, err, time.Since(begun))
		}
	})
}

func TestPartitionDropsPackets(t *testing.T) {
	var n memnet.Network
	a, b := n.NewHost(), n.NewHost()
	from, _ := a.ListenPacket("127.0.0.1:1")
	to, _ := b.ListenPacket("127.0.0.1:2")
	heal := n.Partition([]*memnet.Host{a}, []*memnet.Host{b})
	from.Send([]byte("during"), "127.0.0.1:2")
	heal()
	from.Send([]byte("after"), "127.0.0.1:2")
	if got := <-to.Packets(); string(got.Bytes) != "after" {
		t.Errorf("first packet = %q, want the packet that was sent after the partition", got.Bytes)
	}
}
