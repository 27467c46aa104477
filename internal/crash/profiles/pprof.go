package profiles

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"errors"
	"io"

	"symkeep/internal/symid"
)

// Numbers of fields. Source: proto/profile.proto in github.com/google/pprof. Its library would load all samples into memory.
const (
	profileMapping = 3
	profileString  = 6
	mappingFile    = 5
	mappingBuildID = 6
)

var errNoPprof = errors.New("not a pprof profile")

// readPprof reads the file twice, because mappings refer to strings by their positions, and either may come first.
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
		if list, texts[m.file], texts[m.id] = append(list, m), "", ""; len(list) > maxMappings {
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

// A field is a part of a message in the encoding of Protocol Buffers.
type field struct {
	number uint64
	value  uint64 // a number, or the length of the data
	data   []byte // nil for a number, or if it is longer than maxPath; valid during the visit
}

func eachField(r io.Reader, visit func(field) error) error {
	const wireNumber, wireBytes = 0, 2 // profiles have no other types
	in := bufio.NewReaderSize(r, maxPath)
	for {
		tag, err := binary.ReadUvarint(in)
		if errors.Is(err, io.EOF) {
			return nil
		}
		f, wire := field{number: tag >> 3}, tag&7
		if err != nil || f.number == 0 || wire != wireNumber && wire != wireBytes {
			return errNoPprof
		}
		if f.value, err = binary.ReadUvarint(in); err == nil && wire == wireBytes {
			if f.value <= maxPath {
				f.data, _ = in.Peek(int(f.value)) // skip returns the error
			}
			err = skip(in, f.value)
		}
		if err == nil {
			err = visit(f)
		}
		if err != nil {
			return err
		}
	}
}
