//go:build linux

package main

import (
	"bytes"
	"context"
	"debug/elf"
	"encoding/hex"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"symkeep/internal/testenv/freeport"
)

// TestMakeFile: what is pushed is an ELF file with the build id it is asked for by, of
// the size that was wanted.
func TestMakeFile(t *testing.T) {
	f, err := makeFile(filepath.Join(t.TempDir(), "a.debug"), 16<<10, code(3))
	if err != nil {
		t.Fatal(err)
	}
	e, err := elf.Open(f.path)
	if err != nil {
		t.Fatal(err)
	}
	defer e.Close()
	note, err := e.Section(".note.gnu.build-id").Data()
	if err != nil || hex.EncodeToString(note[16:]) != f.buildID {
		t.Errorf("build id note = %x, %v, want one of %s", note, err, f.buildID)
	}
	b, err := os.ReadFile(f.path)
	if err != nil || len(b) != 16<<10 || f.size != 16<<10 {
		t.Errorf("file of %d bytes, makeFile says %d, want %d: %v", len(b), f.size, 16<<10, err)
	}
	pad, err := e.Section(".debug_pad").Data()
	if err != nil || !bytes.HasSuffix(b, pad) || len(pad) < 15<<10 {
		t.Errorf("filled section of %d bytes, %v, want the end of the file", len(pad), err)
	}
}

// TestAwait: a server that does not come up is not left running.
func TestAwait(t *testing.T) {
	p, err := start(t.TempDir(), exec.Command("sleep", "60"))
	if err != nil {
		t.Fatal(err)
	}
	defer p.stop()
	ctx, cancel := context.WithTimeout(t.Context(), 50*time.Millisecond)
	defer cancel()
	if err := p.await(ctx, "http://127.0.0.1:"+freeport.Port(t), isOK); err == nil {
		t.Error("await = nil, want an error")
	}
	select {
	case <-p.done:
	default:
		t.Error("the process runs on")
	}
}

func TestTable(t *testing.T) {
	for _, tt := range []struct {
		line  line
		text  string
		fails bool
	}{
		{line{checks: atMost("MiB", 300, 300)}, "300 MiB (wanted <= 300) met", false},
		{line{checks: atMost("MiB", 300.2, 300)}, "300.2 MiB (wanted <= 300) MISSED", true},
		{line{checks: atLeast("% exact", 97, 98)}, "97.0 % exact (wanted >= 98.0) MISSED", true},
		{line{ratios: []ratio{{"nginx", []float64{9, 1, 20}, []float64{10, 10, 100}}}}, "0.20 x nginx (0.10 to 0.90 in 3 pairs)\n", false},
	} {
		tab := newTable()
		tab.add(tt.line)
		if text, err := tab.String(), tab.err(); !strings.Contains(text, tt.text) || (err != nil) != tt.fails {
			t.Errorf("table = %q with error %v, want %q and failure %v", text, err, tt.text, tt.fails)
		}
	}
}

func TestWantedParts(t *testing.T) {
	for _, tt := range []struct {
		cfg  config
		want int // 0 for an error
	}{
		{config{}, len(parts)},
		{config{parts: "serve,bucket"}, 2},
		{config{parts: "serve,buckets"}, 0},
		{config{base: "old", pairs: minPairs}, 1},
		{config{base: "old", pairs: minPairs - 1}, 0},
		{config{base: "old", pairs: minPairs, parts: "serve"}, 0},
	} {
		if got, err := tt.cfg.wantedParts(); len(got) != tt.want || (err != nil) != (tt.want == 0) {
			t.Errorf("wantedParts(%+v) = %d parts, %v, want %d", tt.cfg, len(got), err, tt.want)
		}
	}
}

func TestListenWithReno(t *testing.T) {
	socket, err := listenWithReno(0)
	if err != nil {
		t.Fatal(err)
	}
	defer socket.Close()
	if flags, err := unix.FcntlInt(socket.Fd(), unix.F_GETFL, 0); err != nil || flags&unix.O_NONBLOCK == 0 {
		t.Errorf("flags = %#x, %v, want O_NONBLOCK", flags, err)
	}
	listener, err := net.FileListener(socket)
	if err != nil {
		t.Fatal(err)
	}
	defer listener.Close()
	c, err := dial(listener.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	defer c.conn.Close()
	accepted, err := listener.Accept()
	if err != nil {
		t.Fatal(err)
	}
	defer accepted.Close()
	var got string
	raw, _ := accepted.(*net.TCPConn).SyscallConn()
	raw.Control(func(fd uintptr) { got, err = unix.GetsockoptString(int(fd), unix.IPPROTO_TCP, unix.TCP_CONGESTION) })
	if got != "reno" {
		t.Errorf("congestion control = %q, %v, want reno", got, err)
	}
}
