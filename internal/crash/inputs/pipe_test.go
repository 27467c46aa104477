package inputs

import (
	"context"
	"errors"
	"io"
	"os"
	"strings"
	"testing"

	"symkeep/internal/errmsg"
)

func TestPipe(t *testing.T) {
	tmp := t.TempDir()
	t.Setenv("TMPDIR", tmp)
	ClosePipe(OpenPipe(t.Context(), os.DevNull))
	if n, err := readPiped(t.Context(), strings.NewReader("app.dll+0x10\r\n"), io.Discard); err != nil || n != 14 {
		t.Errorf("readPiped = %d, %v, want 14 bytes", n, err)
	}
	if _, err := readPiped(t.Context(), strings.NewReader(""), io.Discard); err == nil || !strings.Contains(errmsg.Line(err), "2>&1") {
		t.Errorf("readPiped of nothing: %v, want a hint at standard error", err)
	}
	silent, w := io.Pipe()
	defer w.Close()
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if _, err := readPiped(ctx, silent, io.Discard); !errors.Is(err, context.Canceled) {
		t.Errorf("readPiped after an interrupt: %v, want context.Canceled", err)
	}
	if left, _ := os.ReadDir(tmp); len(left) > 0 {
		t.Errorf("%v are left", left)
	}
}
