package container

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io"
)

// This file reads squashfs 4, the format of snaps and AppImages. We don't use go-diskfs 1.9, because one corrupt byte in an inode makes it
// allocate terabytes and crash, and because it supports neither LZ4 nor xz filters. Sources: Documentation/filesystems/squashfs.rst and
// fs/squashfs/squashfs_fs.h in Linux.
const (
	squashMagic      = "hsqs"
	squashMaxBlock   = 1 << 20
	squashNoFragment = 0xffffffff

	inodeDirectory     = 1
	inodeFile          = 2
	inodeLongDirectory = 8
	inodeLongFile      = 9
	inodeLastKind      = 14
)

type superblock struct {
	_                              [12]byte
	BlockSize, _                   uint32
	Compression                    uint16
	_                              [6]byte
	Major, _                       uint16
	Root, Size, _, _               uint64
	Inodes, Directories, Fragments int64 // positions of tables
}

// A squashfs is an image that a walk reads.
type squashfs struct {
	superblock
	w          *walk
	image      *io.SectionReader
	decompress func(packed, raw []byte) (int, error)
	cache      map[int64][]byte // decoded tables and fragments, by position
	cached     int              // bytes
}

// squashfs visits the files of the image that begins at start.
func (w *walk) squashfs(start int64) error {
	s := &squashfs{w: w, image: w.section(start), cache: map[int64][]byte{}}
	err := binary.Read(s.image, binary.LittleEndian, &s.superblock)
	switch {
	case err != nil:
		return w.fault("%s: squashfs: %v", w.name, err)
	case s.Major != 4:
		return unsupported("%s: squashfs version %d, expected 4", w.name, s.Major)
	case s.Size > uint64(s.image.Size()):
		return w.truncatedError(uint64(start) + s.Size)
	case s.BlockSize < 4096 || s.BlockSize > squashMaxBlock:
		return damaged("%s: squashfs: block size is %d, expected 4096 to %d", w.name, s.BlockSize, squashMaxBlock)
	}
	s.decompress, err = blockDecoder(s.Compression)
	if err == nil {
		err = s.inode("", uint32(s.Root>>16), uint16(s.Root))
	}
	return w.fault("%s: squashfs: %v", w.name, err)
}

// inode visits the file, or all files below the directory, whose inode is at the given position in the inode table.
func (s *squashfs) inode(path string, block uint32, offset uint16) error {
	if len(path) > maxTreePath {
		return &LimitError{"bytes in a path", maxTreePath, int64(len(path))}
	}
	r := s.table(s.Inodes+int64(block), int(offset))
	var b [40]byte
	if _, err := io.ReadFull(r, b[:16]); err != nil {
		return err
	}
	le := binary.LittleEndian
	kind := le.Uint16(b[:])
	if kind == 0 || kind > inodeLastKind {
		return fmt.Errorf("%q: unknown inode type %d", path, kind)
	}
	sizes := [inodeLastKind + 1]int{inodeDirectory: 16, inodeFile: 16, inodeLongDirectory: 24, inodeLongFile: 40}
	if _, err := io.ReadFull(r, b[:sizes[kind]]); err != nil {
		return err
	}
	u16 := func(at int) int { return int(le.Uint16(b[at:])) }
	u32 := func(at int) int64 { return int64(le.Uint32(b[at:])) }
	u64 := func(at int) int64 { return int64(min(le.Uint64(b[at:]), 1<<62)) }
	switch kind {
	case inodeDirectory:
		return s.directory(path, s.table(s.Directories+u32(0), u16(10)), int64(u16(8)))
	case inodeLongDirectory:
		return s.directory(path, s.table(s.Directories+u32(8), u16(18)), u32(4))
	case inodeFile:
		return s.file(path, &squashFile{s: s, sizes: r, position: u32(0), fragment: u32(4), offset: u32(8), left: u32(12)})
	case inodeLongFile:
		return s.file(path, &squashFile{s: s, sizes: r, position: u64(0), left: u64(8), fragment: u32(28), offset: u32(32)})
	}
	return s.w.budget.member() // every entry counts, because a corrupt image can list a directory many times
}

// directory visits the entries of a directory listing. They are stored in runs whose inodes are in the same block.
func (s *squashfs) directory(path string, table io.Reader, size int64) error {
	if err := s.w.budget.member(); err != nil {
		return err
	}
	list := &io.LimitedReader{R: table, N: size - 3} // the size counts "." and "..", which are not stored
	for list.N > 0 {
		var run struct{ Last, Block, _ uint32 }
		if err := binary.Read(list, binary.LittleEndian, &run); err != nil {
			return err
		}
		for range int64(run.Last) + 1 {
			var entry struct{ Offset, _, _, LastByte uint16 }
			if err := binary.Read(list, binary.LittleEndian, &entry); err != nil {
				return err
			}
			name := make([]byte, int(entry.LastByte)+1)
			if _, err := io.ReadFull(list, name); err != nil {
				return err
			}
			if err := s.inode(path+"/"+string(name), run.Block, entry.Offset); err != nil {
				return err
			}
		}
	}
	return nil
}

// file passes a regular file to the walk's callback. Its blocks are decompressed on demand.
func (s *squashfs) file(path string, f *squashFile) error {
	return s.w.member(path, f.left, &blockReader{next: f.next})
}

// A squashFile is a series of blocks. Its end may be in a fragment, which is a block that several files share.
type squashFile struct {
	s                *squashfs
	sizes            io.Reader // of the packed blocks
	position         int64     // of the next block
	left             int64     // bytes
	fragment, offset int64
}

// next returns the file's next decompressed block or its final fragment, and io.EOF at the end.
func (f *squashFile) next() (b []byte, err error) {
	want := min(f.left, int64(f.s.BlockSize))
	f.left -= want
	switch {
	case want == 0:
		return nil, io.EOF
	case want < int64(f.s.BlockSize) && f.fragment != squashNoFragment:
		b, err = f.s.fragment(f.fragment)
		b = b[min(f.offset, int64(len(b))):]
	default:
		b, err = f.wholeBlock()
	}
	if err != nil {
		return nil, err
	}
	if int64(len(b)) < want {
		return nil, errors.New("a data block is too short")
	}
	return b[:want], nil
}

// wholeBlock reads and decompresses the file's next data block. A hole in a sparse file reads as zeros.
func (f *squashFile) wholeBlock() ([]byte, error) {
	var size uint32
	if err := binary.Read(f.sizes, binary.LittleEndian, &size); err != nil {
		return nil, err
	}
	if size == 0 { // a hole
		return make([]byte, f.s.BlockSize), nil
	}
	b := f.s.dataBlock(f.position, size)
	f.position += int64(b.packed)
	return f.s.read(b)
}
