package container

import (
	"bytes"
	"encoding/binary"
	"encoding/json"
	"io"
	"maps"
	"slices"

	"symkeep/internal/symfile"
)

// An Electron asar archive consists of four 32-bit lengths, a directory tree in JSON, and the uncompressed files. Source: the README of
// electron/asar, "Format".
const asarHead = 16

// maxTreePath bounds the paths in containers that store a tree, and so the depth of the tree.
const maxTreePath = 4096

type asarEntry struct {
	Files    map[string]asarEntry `json:"files"`
	Offset   uint64               `json:"offset,string"` // from the end of the tree
	Size     uint32               `json:"size"`
	Link     string               `json:"link"`
	Unpacked bool                 `json:"unpacked"` // the file is in the directory NAME.asar.unpacked
}

func isAsar(head []byte) bool {
	return len(head) > asarHead && binary.LittleEndian.Uint32(head) == 4 && bytes.HasPrefix(head[asarHead:], []byte(`{"files"`))
}

// asar visits the files in an asar archive.
func (w *walk) asar() error {
	head, err := symfile.Read(w.in, w.size, 0, asarHead, "asar header", ErrDamaged)
	if err != nil {
		return err
	}
	data := 8 + uint64(binary.LittleEndian.Uint32(head[4:]))
	size := int64(binary.LittleEndian.Uint32(head[12:]))
	switch {
	case size > zipDirectory:
		return &LimitError{"bytes in the asar index", zipDirectory, size}
	case data > uint64(w.size):
		return w.truncatedError(data)
	}
	var root asarEntry
	if err := json.NewDecoder(io.NewSectionReader(w.in, asarHead, size)).Decode(&root); err != nil {
		return w.fault("%s: asar: %v", w.name, err)
	}
	return w.asarEntry("", root, data)
}

// asarEntry visits a file, or all files below a directory. data is the archive offset at which the file contents start.
func (w *walk) asarEntry(path string, e asarEntry, data uint64) error {
	if len(path) > maxTreePath {
		return &LimitError{"bytes in a path", maxTreePath, int64(len(path))}
	}
	for _, name := range slices.Sorted(maps.Keys(e.Files)) {
		if err := w.asarEntry(path+"/"+name, e.Files[name], data); err != nil {
			return err
		}
	}
	if e.Files != nil || e.Link != "" {
		return nil
	}
	if e.Unpacked {
		if err := w.budget.member(); err != nil {
			return err
		}
		return w.show(Member{Path: memberPath(path), Unpacked: true})
	}
	start := data + min(e.Offset, 1<<62)
	if end := start + uint64(e.Size); end > uint64(w.size) {
		return w.truncatedError(end)
	}
	return w.member(path, int64(e.Size), io.NewSectionReader(w.in, int64(start), int64(e.Size)))
}
