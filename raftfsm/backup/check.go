package backup

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"syscall"

	"symkeep/internal/errmsg"
	"symkeep/raftfsm"
	"symkeep/raftfsm/internal/integrity"
	"symkeep/raftfsm/schema"
)

// Unpack reads a backup file, writes its catalog to path, and checks the file's hash, the catalog's pages, and the consistency of
// its rows. Everything that verifies or restores a backup calls it, so they all accept the same backups.
//
// Errors about the content wrap ErrUnusable. They also wrap schema.ErrDamaged if the file is intact, but the catalog was already
// corrupt when it was saved. The caller removes path, also after an error.
func Unpack(ctx context.Context, r io.Reader, path string) (Info, error) {
	file, err := os.OpenFile(path, os.O_CREATE|os.O_TRUNC|os.O_WRONLY, 0o600)
	if err != nil {
		return Info{}, err
	}
	info, err := read(r, file, nil)
	err = errors.Join(err, file.Close())
	if err != nil {
		return info, err
	}
	err = checkFile(ctx, path, info)
	if errors.Is(err, schema.ErrDamaged) {
		return info, errmsg.Errorf(ErrUnusable, "backup: the catalog was corrupt when it was saved: %w", err)
	}
	return info, err
}

// checkFile verifies the pages and rows of the catalog database at path, and that its state matches the backup's header.
func checkFile(ctx context.Context, path string, header Info) error {
	fsm, err := raftfsm.OpenChecked(ctx, path)
	if fsm == nil {
		isAboutMachine := errors.As(err, new(syscall.Errno)) || ctx.Err() != nil
		if isAboutMachine || errors.Is(err, schema.ErrDamaged) {
			return err
		}
		return fmt.Errorf("%w: %v", schema.ErrDamaged, err)
	}
	defer fsm.Close()
	if state := fsm.Info(); state.AppliedIndex != header.AppliedIndex || state.Hash != header.Hash {
		return fmt.Errorf("%w: its state at log index %d does not match the header", schema.ErrDamaged, state.AppliedIndex)
	}
	return err
}

// Check runs the checks of Unpack on the catalog that WriteTo will write. It needs no disk space. If the catalog is corrupt, the
// error wraps schema.ErrDamaged.
func (b *Writer) Check(ctx context.Context) error {
	file, err := os.Open(b.path)
	if err != nil {
		return err
	}
	defer file.Close()
	// Later commits have overwritten the meta pages in the file, so take the one that the transaction writes first.
	var meta metaCapture
	if _, err := b.tx.WriteTo(&meta); !meta.captured {
		return err
	}
	if err := integrity.Pages(ctx, io.NewSectionReader(file, 0, b.tx.Size()), meta.page); err != nil {
		return err
	}
	return integrity.Rows(ctx, b.tx)
}

// A metaCapture keeps the start of the first write, and then fails to stop the writer.
type metaCapture struct {
	page     [integrity.MetaSize]byte
	captured bool
}

// Write implements io.Writer.
func (m *metaCapture) Write(p []byte) (int, error) {
	n := copy(m.page[:], p)
	m.captured = n == len(m.page)
	return n, io.ErrShortWrite
}
