package node_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"time"

	"golang.org/x/sync/errgroup"

	"symkeep/agent"
	"symkeep/node"
	"symkeep/ops"
)

// The node starts this program again with the argument "validate". In your program, these lines can be the start of main.
func init() {
	if len(os.Args) == 2 && os.Args[1] == "validate" {
		if err := node.ValidateChild(context.Background(), os.Stdin, os.Stdout); err != nil {
			log.Fatal(err)
		}
		os.Exit(0)
	}
}

// This program runs a node, and pushes one file to it.
func Example() {
	if err := serveAndPush(); err != nil {
		fmt.Println(err)
	}
	// Output: verdict: good
}

func serveAndPush() error {
	self, err := os.Executable()
	if err != nil {
		return err
	}
	dir, err := os.MkdirTemp("", "example")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)

	cfg := node.DefaultConfig()
	cfg.ValidatorCommand = []string{self, "validate"}
	cfg.DataDir = filepath.Join(dir, "data")
	cfg.Logger = slog.New(slog.DiscardHandler)
	cfg.PeerAddr, cfg.GossipAddr = "127.0.0.1:0", "127.0.0.1:0" // a node that keeps its data needs fixed ports
	if cfg.HTTPAddr, err = unusedAddr(); err != nil {
		return err
	}
	n, err := node.New(cfg)
	if err != nil {
		return err
	}

	ctx, stop := context.WithCancel(context.Background())
	group, ctx := errgroup.WithContext(ctx)
	group.Go(func() error { return n.Run(ctx) })
	err = pushSymbols(ctx, "http://"+cfg.HTTPAddr, filepath.Join(dir, "app.sym"))
	stop()
	return errors.Join(err, group.Wait())
}

// pushSymbols writes a Breakpad file and pushes it. Push retries until the node is ready.
func pushSymbols(ctx context.Context, url, file string) error {
	const symbols = "MODULE Linux x86_64 33221100554477668899AABBCCDDEEFF0 app\nFILE 0 app.c\nFUNC 1000 10 0 main\n1000 10 1 0\n"
	if err := os.WriteFile(file, []byte(symbols), 0o644); err != nil {
		return err
	}
	clients, err := ops.Dial([]string{url})
	if err != nil {
		return err
	}
	cfg := agent.DefaultConfig()
	cfg.Product, cfg.Version, cfg.Paths = "app", "1.0", []string{file}
	result, err := agent.Push(ctx, cfg, []agent.Server{clients[0]}, agent.NewLines(io.Discard, time.Now))
	if err != nil {
		return err
	}
	fmt.Println("verdict:", result.Verdict)
	return nil
}

func unusedAddr() (string, error) {
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return "", err
	}
	return ln.Addr().String(), ln.Close()
}
