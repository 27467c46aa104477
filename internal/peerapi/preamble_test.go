package peerapi_test

import (
	"context"
	"errors"
	"io"
	"net"
	"testing"
	"time"

	"symkeep/internal/catalog"
	"symkeep/internal/peerapi"
)

const (
	ours   = catalog.ClusterID("6f2b1c1e-54a8-4b7c-9d0e-3a5f7c9b1d2e")
	theirs = catalog.ClusterID("00000000-54a8-4b7c-9d0e-3a5f7c9b1d2e")
)

func TestPreamble(t *testing.T) {
	for _, tt := range []struct {
		name   string
		kind   peerapi.Kind
		sender catalog.ClusterID
		joiner bool
		err    error
	}{
		{"raft", peerapi.KindRaft, ours, false, nil},
		{"http", peerapi.KindHTTP, ours, false, nil},
		{"joiner", peerapi.KindHTTP, "", true, nil},
		{"foreign", peerapi.KindHTTP, theirs, false, peerapi.ErrForeign},
		{"unknown kind", 9, ours, false, peerapi.ErrForeign},
	} {
		ln, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			t.Fatal(err)
		}
		sent := make(chan error, 1)
		go func() {
			conn, err := peerapi.Dialer{Cluster: func() catalog.ClusterID { return tt.sender }}.Dial(context.Background(), ln.Addr().String(), tt.kind)
			if err == nil {
				defer conn.Close()
				_, err = conn.Write([]byte("hello"))
			}
			sent <- err
		}()
		conn, err := ln.Accept()
		if err != nil {
			t.Fatal(err)
		}
		kind, joiner, err := peerapi.ReadPreamble(conn, ours)
		if !errors.Is(err, tt.err) || (err == nil && (kind != tt.kind || joiner != tt.joiner)) {
			t.Errorf("%s: ReadPreamble = %v, %v, %v, want %v, %v, %v", tt.name, kind, joiner, err, tt.kind, tt.joiner, tt.err)
		}
		if err == nil {
			b, _ := io.ReadAll(conn)
			if string(b) != "hello" {
				t.Errorf("%s: after the preamble %q, want hello", tt.name, b)
			}
		}
		conn.Close()
		<-sent
		ln.Close()
	}
}

func TestDialPeerRefusesBadClusterID(t *testing.T) {
	d := peerapi.Dialer{Cluster: func() catalog.ClusterID { return "not a uuid" }}
	if _, err := d.Dial(context.Background(), "127.0.0.1:1", peerapi.KindRaft); !errors.Is(err, catalog.ErrInvalid) {
		t.Errorf("Dial with a bad cluster id: %v, want ErrInvalid", err)
	}
}

// FuzzReadPreamble: whatever arrives, the answer is a known kind or an error.
func FuzzReadPreamble(f *testing.F) {
	f.Add([]byte("SYMK\x01\x02" + "0123456789" + "0123456789abcdef"))
	f.Add(make([]byte, 31))
	f.Fuzz(func(t *testing.T, b []byte) {
		server, client := net.Pipe()
		defer server.Close()
		go func() {
			client.SetDeadline(time.Now().Add(time.Second))
			client.Write(b)
			client.Close()
		}()
		kind, _, err := peerapi.ReadPreamble(server, ours)
		if err == nil && kind != peerapi.KindRaft && kind != peerapi.KindHTTP {
			t.Errorf("ReadPreamble accepted kind %d", kind)
		}
	})
}
