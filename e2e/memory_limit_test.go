//go:build linux && slow

package e2e

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// TestMemoryLimit follows an operator from an index that exceeds the limit to a stack with symbols.
func TestMemoryLimit(t *testing.T) {
	if ownVariant().Race {
		t.Skip("with the race detector, the check would exceed the limit, too")
	}
	t.Parallel()
	n := newCluster(t, 1, nil, "--validator-memory", "128MiB").nodes[0]
	text := bytes.NewBufferString("MODULE Linux x86_64 " + strings.Repeat("1", 32) + "0 game.so\nFILE 0 game.c\nFUNC 10 4 0 play\n10 4 7 0\n")
	for i := range 1_500_000 {
		fmt.Fprintf(text, "PUBLIC %x 0 f\n", 0x100+i)
	}
	symbols, crash := filepath.Join(t.TempDir(), "game.so.sym"), filepath.Join(t.TempDir(), "crash.txt")
	os.WriteFile(symbols, text.Bytes(), 0o644)
	os.WriteFile(crash, []byte("game.so+0x11\n"), 0o644)
	release := []string{"--server", n.url(), "--product", "game", "--version", "1"}
	mustRun(t, 0, "", append([]string{"push", symbols}, release...)...)
	await := func(want string, args ...string) {
		eventually(t, want, func() error {
			if r := symkeep(t, args...); !strings.Contains(r.stdout, want) {
				return fmt.Errorf("%s%s", r.stdout, r.stderr)
			}
			return nil
		})
	}
	stack, status := append([]string{"symbolicate", crash}, release...), []string{"cluster", "status", "--json", "--server", n.url()}
	await("--validator-memory", stack...)
	await(`"memory-limit","text":"indexing game.so.sym`, status...)

	n.stop()
	n.flags = append(n.flags, "--validator-memory", "1GiB")
	n.start()
	await("game.c:7", stack...)
	await(`"alarms":[]`, status...)
}
