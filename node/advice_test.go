package node

import (
	"fmt"
	"log/slog"
	"strings"
	"testing"

	"symkeep/internal/errmsg"
	"symkeep/internal/render/remedy"
)

func TestLogShowsRemedy(t *testing.T) {
	var out strings.Builder
	log := slog.New(remedyHandler{slog.NewTextHandler(&out, nil)}).With("node", "n1")
	log.Warn("cannot write", "err", fmt.Errorf("blob: %w", errmsg.New(nil, remedy.Say("free some space"), "the disk is full")))
	if want := `err="blob: the disk is full" remedy="free some space"`; !strings.Contains(out.String(), want) {
		t.Errorf("log = %s, want %s", &out, want)
	}
}
