package agent_test

import (
	"context"
	"crypto/sha256"
	"fmt"
	"testing"
	"time"

	"symkeep/agent"
	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/internal/testenv/memnet"
	"symkeep/node/nodetest/realnode"
)

// TestSkipIgnored expects a digest for an ignored file only by default. The property list of an empty bundle is pushed, so it
// always has one.
func TestSkipIgnored(t *testing.T) {
	files := map[string]string{"a.sym": string(uniqueSym("a", 0)), "level.pak": "assets", "b.dSYM/Contents/Info.plist": "<?xml version=\"1.0\"?><plist/>"}
	for _, skip := range []bool{false, true} {
		cfg := config(tree(t, files))
		cfg.SkipIgnored = skip
		r, err := agent.Push(t.Context(), cfg, newCluster(t, realnode.Shared(t), 1).servers(), &events{})
		if err != nil || len(r.Files) != len(files) {
			t.Fatalf("Push = %+v, %v, want all files", r, err)
		}
		for _, f := range r.Files {
			want := catalog.Digest(sha256.Sum256([]byte(files[f.Path])))
			if skip && f.Path == "level.pak" {
				want = catalog.Digest{}
			}
			if f.SHA256 != want {
				t.Errorf("SkipIgnored %t: %s has the digest %s, want %s", skip, f.Path, f.SHA256, want)
			}
		}
	}
}

// slowCommit is a server on which a push takes a while.
type slowCommit struct {
	agent.Server
	delay time.Duration
}

func (s slowCommit) Commit(ctx context.Context, id catalog.PackageID, r api.CommitRequest) (api.CommitResponse, error) {
	time.Sleep(s.delay)
	return s.Server.Commit(ctx, id, r)
}

// TestEarlyErrors pushes a good and a faulty file. The check on this machine finds the error only if that file is new, and if the
// push is slow.
func TestEarlyErrors(t *testing.T) {
	memnet.Simulate(t, func(t *testing.T) {
		n := realnode.Simulate(t)
		for i, tt := range []struct {
			known string
			delay time.Duration
			want  int
		}{{"good.sym", 3 * time.Second, 1}, {"page.pdb", 3 * time.Second, 0}, {"good.sym", time.Second, 0}} {
			files := map[string]string{"good.sym": string(uniqueSym("a", 0)), "page.pdb": fmt.Sprintf("<html>login %d</html>", i)}
			earlier := config(tree(t, map[string]string{tt.known: files[tt.known]}))
			if _, err := agent.Push(t.Context(), earlier, []agent.Server{n.Client}, &events{}); err != nil {
				t.Fatal(err)
			}
			var told events
			r, err := agent.Push(t.Context(), config(tree(t, files)), []agent.Server{slowCommit{n.Client, tt.delay}}, &told)
			if got := len(told.of(agent.EventFound)); err != nil || r.Verdict != catalog.Failed || got != tt.want {
				t.Errorf("%+v: Push = %s, %v with %d early reports, want failed", tt, r.Verdict, err, got)
			}
		}
	})
}
