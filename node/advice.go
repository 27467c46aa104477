package node

import (
	"context"
	"errors"
	"log/slog"

	"symkeep/internal/errmsg"
	"symkeep/internal/render/remedy"
	"symkeep/node/internal/cluster/raftstore"
	"symkeep/node/internal/datadir"
	"symkeep/raftfsm/schema"
)

// adviseRepair chooses the remedy of an error about a corrupt catalog or Raft log. Only fsck knows which files are still intact.
func adviseRepair(dataDir string, err error) error {
	if !errors.Is(err, schema.ErrDamaged) && !errors.Is(err, raftstore.ErrDamaged) {
		return err
	}
	advice := remedy.Say("check that the disk is mounted and healthy, and run `%s`, which repairs the data directory or says what to do", datadir.Command(dataDir, "fsck --repair"))
	return errmsg.Advise(err, advice)
}

// A remedyHandler adds the remedy of a logged error to its record, because the text of an error leaves that out.
type remedyHandler struct{ slog.Handler }

// Handle implements slog.Handler.
func (h remedyHandler) Handle(ctx context.Context, r slog.Record) error {
	var advice remedy.Remedy
	r.Attrs(func(a slog.Attr) bool {
		if err, ok := a.Value.Any().(error); ok {
			advice = errmsg.RemedyOf(err)
		}
		return advice.IsZero()
	})
	if !advice.IsZero() {
		r = r.Clone()
		r.AddAttrs(slog.String("remedy", advice.Text))
	}
	return h.Handler.Handle(ctx, r)
}

// WithAttrs implements slog.Handler.
func (h remedyHandler) WithAttrs(attrs []slog.Attr) slog.Handler {
	return remedyHandler{h.Handler.WithAttrs(attrs)}
}

// WithGroup implements slog.Handler.
func (h remedyHandler) WithGroup(name string) slog.Handler {
	return remedyHandler{h.Handler.WithGroup(name)}
}
