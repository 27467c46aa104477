package integrity

import (
	"bytes"
	"context"
	"io"
)

// Salvage calls visit for every row of a table that can still be reached in a corrupt or truncated file, and reports whether the
// whole table was readable. It skips bad pages, and does not use bbolt, which could crash or loop on them.
func Salvage(ctx context.Context, file *io.SectionReader, table []byte, visit func(key, value []byte)) (complete bool) {
	var meta [MetaSize]byte
	if _, err := file.ReadAt(meta[:], 0); err != nil {
		return false
	}
	pageSize, root := uint64(order.Uint32(meta[24:])), order.Uint64(meta[32:])
	if pageSize < 512 || pageSize > maxPageBytes {
		return false
	}
	w := &pageWalker{file: file, pageSize: pageSize, used: make([]bool, uint64(file.Size())/pageSize)}
	var entry []byte
	w.salvageTree(ctx, root, subtree{listsTables: true}, func(name, value []byte) {
		if bytes.Equal(name, table) {
			entry = value
		}
	})
	if len(entry) < headerSize {
		return false
	}
	if tableRoot := order.Uint64(entry); tableRoot != 0 {
		return w.salvageTree(ctx, tableRoot, subtree{}, visit)
	}
	return w.salvagePage(ctx, entry[headerSize:], subtree{}, visit) // a small table is stored inline
}

// salvageTree reads the page with the given ID and calls salvagePage for it. It returns false if the page cannot be read.
func (w *pageWalker) salvageTree(ctx context.Context, id uint64, want subtree, visit func(key, value []byte)) bool {
	if ctx.Err() != nil || want.depth >= maxDepth {
		return false
	}
	page, err := w.read(id)
	if err != nil {
		return false
	}
	return w.salvagePage(ctx, page, want, visit)
}

// salvagePage visits the rows in a page and in all readable pages below it, and reports whether all those pages were intact.
func (w *pageWalker) salvagePage(ctx context.Context, page []byte, want subtree, visit func(key, value []byte)) bool {
	elements, ok := parsePage(page)
	intact := ok && want.matches(elements)
	for _, e := range elements {
		if !e.isBranch {
			visit(e.key, e.value)
			continue
		}
		child := subtree{first: e.key, depth: want.depth + 1, listsTables: want.listsTables}
		childIntact := w.salvageTree(ctx, e.child, child, visit)
		intact = intact && childIntact
	}
	return intact
}
