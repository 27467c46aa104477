package cab

import (
	"fmt"
	"io"
)

// Cabinet returns the file as a cabinet with the given member name, and its
// length: as it is stored, or with another head before the same groups. Each
// group is checked before any of its bytes. Errors wrap ErrNoCabinet or ErrName.
// The caller closes the stream. It must not be used by two goroutines at once.
func (r *Reader) Cabinet(name string) (io.ReadCloser, int64, error) {
	head, info, err := r.Rehead(name)
	if err != nil {
		return nil, 0, err
	}
	return &groupStream{
		cur:    head,
		groups: len(r.l.groups),
		load:   r.packed,
		left:   info.PackedSize - int64(len(head)),
	}, info.PackedSize, nil
}

// Rehead returns the bytes that have to come before Body to make a cabinet with
// the given member name, and what that cabinet says of itself: a packed file of
// its own with another name, PackedSize and PackedSHA256. With the stored name
// both are those of the file. Errors wrap ErrNoCabinet or ErrName.
func (r *Reader) Rehead(name string) (head []byte, info Info, err error) {
	if r.l.Container != Cab {
		return nil, Info{}, fmt.Errorf("CAB file for %q, %d bytes: %w", r.l.Name, r.l.RawSize, ErrNoCabinet)
	}
	if err := CheckName(name); err != nil {
		return nil, Info{}, fmt.Errorf("CAB file for %q: %w", r.l.Name, err)
	}
	l := r.l
	l.Name = name
	l.PackedSize += int64(len(name) - len(r.l.Name))
	if l.PackedSize > MaxCabFile {
		return nil, Info{}, fmt.Errorf("CAB file for %q named %q, %d bytes: %w", r.l.Name, name, l.PackedSize, ErrNoCabinet)
	}
	head = l.head()
	return head, l.Info, nil
}

// Body returns where the groups begin, from which the offsets of all of them count. In a
// cabinet that is the first CFDATA, and no name changes what comes from there on. Bytes sent
// from there pass no check: Verify the file first.
func (r *Reader) Body() (off int64) { return int64(len(r.head)) }
