package container

import (
	"bufio"
	"cmp"
	"encoding/binary"
	"io"
	"slices"

	"github.com/sassoftware/go-rpmutils"

	"symkeep/internal/symfile"
)

// In rpm's format 6, and in older packages with a file above 4 GiB, the payload is a stripped cpio archive: each member has only an
// index into the file list in the package's header. Source: format_v6.md in the manual of rpm.
//
// The library parses the header. Its payload reader is not used, because that has no memory limits and panics on corrupt lists.

const (
	cpioStripped = "07070X"

	rpmMaxParsed = 64 << 20 // bytes of headers that the library may keep in memory
	rpmGhost     = 1 << 6   // a flag of files that are not in the payload
)

// rpmFiles is the file list of a package. Its slices have one element for each file.
type rpmFiles struct {
	dirs, names []string // dirs is shorter, and dirIndexes refers to it
	dirIndexes  []uint32
	members     []cpioHeader // without names
}

// readRPMFiles reads the file list from the main header, which lies between two offsets.
func (w *walk) readRPMFiles(start, end int64) (*rpmFiles, error) {
	if err := w.checkRPMHeader(start, end); err != nil {
		return nil, err
	}
	header, err := rpmutils.ReadHeader(bufio.NewReader(io.NewSectionReader(w.in, 0, end)))
	if err != nil {
		return nil, err
	}
	dirs, dirsErr := header.GetStrings(rpmutils.DIRNAMES)
	names, namesErr := header.GetStrings(rpmutils.BASENAMES)
	dirIndexes, indexesErr := header.GetUint32s(rpmutils.DIRINDEXES)
	sizes, sizesErr := header.GetUint64s(rpmutils.LONGFILESIZES)
	modes, modesErr := header.GetUint32s(rpmutils.FILEMODES)
	if err := cmp.Or(dirsErr, namesErr, indexesErr, sizesErr, modesErr); err != nil {
		return nil, err
	}
	isOutside := func(index uint32) bool { return int64(index) >= int64(len(dirs)) }
	if len(dirIndexes) != len(names) || len(sizes) != len(names) || len(modes) != len(names) || slices.ContainsFunc(dirIndexes, isOutside) {
		return nil, damaged("rpm: the lists of files in the header do not match")
	}
	files := &rpmFiles{dirs: dirs, names: names, dirIndexes: dirIndexes, members: make([]cpioHeader, len(names))}
	for i := range files.members {
		if sizes[i] >= 1<<62 {
			return nil, damaged("rpm: invalid file size %d", sizes[i])
		}
		files.members[i].mode = modes[i]
		if kind := modes[i] & cpioType; kind == cpioRegular || kind == cpioSymlink {
			files.members[i].size = int64(sizes[i])
		}
	}
	files.markHardLinks(header)
	return files, nil
}

// checkRPMHeader refuses a header whose lists would need too much memory.
func (w *walk) checkRPMHeader(start, end int64) error {
	if end > rpmMaxParsed {
		return &LimitError{"bytes in the rpm header", rpmMaxParsed, end}
	}
	head, err := symfile.Read(w.in, w.size, start, rpmHead, "rpm header", ErrDamaged)
	if err != nil {
		return err
	}
	index := make([]byte, int64(binary.BigEndian.Uint32(head[8:]))*rpmIndex)
	if _, err := io.ReadFull(w.section(start+rpmHead), index); err != nil {
		return err
	}
	limit := int64(w.budget.limits.Members)
	for entry := range slices.Chunk(index, rpmIndex) {
		kind, count := binary.BigEndian.Uint32(entry[4:]), int64(binary.BigEndian.Uint32(entry[12:]))
		if kind != rpmutils.RPM_BIN_TYPE && count > limit {
			return &LimitError{"files in the archive", limit, count}
		}
	}
	return nil
}

// markHardLinks makes the members look as in an ordinary cpio archive, where only the last name of a file has its bytes.
func (f *rpmFiles) markHardLinks(header *rpmutils.RpmHeader) {
	devices, _ := header.GetUint32s(rpmutils.FILEDEVICES)
	inodes, _ := header.GetUint32s(rpmutils.FILEINODES)
	flags, _ := header.GetUint32s(rpmutils.FILEFLAGS)
	type fileID struct{ device, inode uint32 }
	previous := map[fileID]int{}
	for i := range min(len(f.members), len(devices), len(inodes), len(flags)) {
		m := &f.members[i]
		if m.mode&cpioType != cpioRegular || flags[i]&rpmGhost != 0 || inodes[i] == 0 {
			continue
		}
		id := fileID{devices[i], inodes[i]}
		m.inode = inodes[i]
		if other, isLink := previous[id]; isLink {
			f.members[other].size, f.members[other].links = 0, 2
		}
		previous[id] = i
	}
}

// member returns the header that a stripped member stands for.
func (f *rpmFiles) member(index uint32) (cpioHeader, error) {
	if int64(index) >= int64(len(f.members)) {
		return cpioHeader{}, damaged("it refers to file %d, but the header lists %d", index, len(f.members))
	}
	dir, name := f.dirs[f.dirIndexes[index]], f.names[index]
	if length := len(dir) + len(name); length > cpioMaxName {
		return cpioHeader{}, damaged("header: invalid name length %d", length)
	}
	h := f.members[index]
	h.name = dir + name
	return h, nil
}
