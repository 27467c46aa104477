package profiles

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"errors"
	"io"

	"symkeep/internal/symid"
)

// Field numbers from proto/profile.proto in github.com/google/pprof. We don't use that library, because it loads all samples into memory.
const (
	profileMapping = 3
	profileString  = 6
	mappingFile    = 5
	mappingBuildID = 6
)

var errNoPprof = errors.New("not a pprof profile")

// readPprof adds the mappings in a pprof profile to found. It reads the file twice, because mappings refer to strings by index, and either
// may come first.
func readPprof(in *io.SectionReader, found *mappings) error {
	type mapping struct{ file, id uint64 }
	var list []mapping
	texts := map[uint64]string{}
	err := eachField(in, func(f field) error {
		if f.number != profileMapping || f.data == nil {
			return nil
		}
		var m mapping
		err := eachField(bytes.NewReader(f.data), func(f field) error {
			switch f.number {
			case mappingFile:
				m.file = f.value
			case mappingBuildID:
				m.id = f.value
			}
			return nil
		})
		list = append(list, m)
		texts[m.file], texts[m.id] = "", "" // for readStrings to fill in
		if len(list) > maxMappings {
			return errTooMany
		}
		return err
	})
	if err != nil {
		return err
	}
	count, err := readStrings(io.NewSectionReader(in, 0, in.Size()), texts)
	if err != nil || count == 0 {
		return errNoPprof
	}
	for _, m := range list {
		if max(m.file, m.id) >= count {
			return errNoPprof
		}
		id, _ := symid.ParseBuildID(texts[m.id]) // on Windows, Go writes a name and a date
		if err := found.add(texts[m.file], id); err != nil {
			return err
		}
	}
	return nil
}

// readStrings fills in the strings whose positions are in texts, and counts all strings.
func readStrings(r io.Reader, texts map[uint64]string) (count uint64, err error) {
	err = eachField(r, func(f field) error {
		if f.number != profileString {
			return nil
		}
		if count == 0 && f.value != 0 { // the first string is always empty
			return errNoPprof
		}
		if _, wanted := texts[count]; wanted {
			texts[count] = string(f.data)
		}
		count++
		return nil
	})
	return count, err
}

// A field is one field of a Protocol Buffers message.
type field struct {
	number uint64
	value  uint64 // a number, or the length of the data
	data   []byte // nil for a number, or if it is longer than maxPath; valid during the visit
}

// eachField calls visit for each field of the Protocol Buffers message in r, and stops at the first error.
func eachField(r io.Reader, visit func(field) error) error {
	const wireNumber, wireBytes = 0, 2 // profiles have no other types
	in := bufio.NewReaderSize(r, maxPath)
	for {
		tag, err := binary.ReadUvarint(in)
		if errors.Is(err, io.EOF) {
			return nil
		}
		f, wire := field{number: tag >> 3}, tag&7
		isKnownType := wire == wireNumber || wire == wireBytes
		if err != nil || f.number == 0 || !isKnownType {
			return errNoPprof
		}
		f.value, err = binary.ReadUvarint(in)
		if err != nil {
			return err
		}
		if wire == wireBytes {
			if f.value <= maxPath {
				f.data, _ = in.Peek(int(f.value)) // skip returns the error
			}
			if err := skip(in, f.value); err != nil {
				return err
			}
		}
		if err := visit(f); err != nil {
			return err
		}
	}
}
