package container

import (
	"archive/tar"
	"bytes"
	"context"
	"encoding/binary"
	"io"
	"strconv"
	"strings"
)

// Skim is a Walk for counting members. It reads the headers of a tar several times as fast, because it does not verify them.
// It may end early without an error, and it does not expand sparse members.
func Skim(ctx context.Context, src Source, b *Budget, visit func(Member) error) error {
	return (&walk{ctx: ctx, budget: b, visit: visit, skim: true}).run(src)
}

const (
	tarBlock       = 512
	tarMaxExtended = 1 << 20 // bytes of a long name or of pax records, as in archive/tar
)

// skimTar visits the members of a tar. Source: POSIX, pax, "ustar Interchange Format" and "pax Extended Header".
func (w *walk) skimTar(r io.Reader) error {
	var head [tarBlock]byte
	var name, paxSize string // from the extended headers in front of the member's header
	body := &io.LimitedReader{R: r}
	for {
		if _, err := io.ReadFull(r, head[:]); err != nil {
			return w.fault("%s: tar: %v", w.name, err)
		}
		kind := head[156]
		size, err := strconv.ParseInt(strings.TrimSpace(cString(head[124:136])), 8, 64)
		if head[124] == 0x80 { // GNU, for 8 GiB or more
			size, err = int64(binary.BigEndian.Uint64(head[128:])), nil
		}
		extended := kind == tar.TypeXHeader || kind == tar.TypeGNULongName || kind == tar.TypeGNULongLink
		if paxSize != "" && !extended {
			size, err = strconv.ParseInt(paxSize, 10, 64)
		}
		if err != nil || size < 0 || extended && size > tarMaxExtended || kind == tar.TypeGNUSparse && head[482] != 0 {
			return nil // the end, damage, or a sparse member with more header blocks
		}
		if kind >= tar.TypeLink && kind <= tar.TypeFifo {
			size = 0
		}
		body.N = size
		if extended {
			text := make([]byte, size)
			if _, err := io.ReadFull(body, text); err != nil {
				return w.fault("%s: tar: %v", w.name, err)
			}
			switch kind {
			case tar.TypeXHeader:
				name, paxSize = paxValue(text, " path="), paxValue(text, " size=")
			case tar.TypeGNULongName:
				name = cString(text)
			}
		} else {
			if err := w.skimMember(&head, name, body); err != nil {
				return err
			}
			name, paxSize = "", ""
		}
		if err := skip(r, body.N+(-size&(tarBlock-1))); err != nil {
			return w.fault("%s: tar: %v", w.name, err)
		}
	}
}

// skimMember visits the member of a header, if it is a file or a hard link. name replaces the name in the header unless it is empty.
func (w *walk) skimMember(head *[tarBlock]byte, name string, body *io.LimitedReader) error {
	if name == "" {
		name = cString(head[:100])
		if head[345] != 0 && string(head[257:263]) == "ustar\x00" {
			name = cString(head[345:500]) + "/" + name
		}
	}
	switch kind := head[156]; {
	case kind == tar.TypeLink, (kind == tar.TypeReg || kind == 0 || kind == tar.TypeGNUSparse) && !strings.HasSuffix(name, "/"):
		return w.member(name, body.N, body)
	}
	return nil
}

// cString returns the bytes before the first NUL.
func cString(b []byte) string {
	b, _, _ = bytes.Cut(b, []byte{0})
	return string(b)
}

// paxValue returns the rest of the line that has key, or "".
func paxValue(records []byte, key string) string {
	_, value, _ := bytes.Cut(records, []byte(key))
	value, _, _ = bytes.Cut(value, []byte("\n"))
	return string(value)
}
