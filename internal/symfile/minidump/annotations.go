package minidump

import (
	"io"
	"slices"
)

const (
	streamCrashpad = 0x43500001

	maxAnnotationRows = 4 << 10 // in all lists together
	maxAnnotationText = 4 << 10 // bytes that are read of a name or a value
)

// An Annotation is a text that Crashpad attached to a dump. Messages from the system libraries of macOS have no name.
type Annotation struct{ Name, Value string }

// Annotations returns the string annotations of the process, followed by those of its modules. It skips corrupt entries, so it returns
// only the errors of r.
//
// Source: MinidumpCrashpadInfo and MinidumpModuleCrashpadInfo in Crashpad's minidump/minidump_extensions.h.
func Annotations(r io.ReaderAt, size int64) ([]Annotation, error) {
	const dictionaryAt, modulesAt, infoLen = 36, 44, 52
	info, err := readStream(r, size, streamCrashpad, infoLen)
	if len(info) < infoLen {
		return nil, err
	}
	a := annotationReader{file: &process{r: r, size: size}, rowsLeft: maxAnnotationRows}
	a.addDictionary(placeAt(info[dictionaryAt:]))
	for _, link := range a.rows(placeAt(info[modulesAt:]), 12) {
		a.addModule(placeAt(link[4:]))
	}
	return a.found, a.err
}

// An annotationReader collects annotations, and remembers the first read error.
type annotationReader struct {
	file     *process
	rowsLeft int64
	found    []Annotation
	err      error
}

// addModule collects a module's annotations: its list of messages, its dictionary and its string-valued annotation objects.
func (a *annotationReader) addModule(at place) {
	const listAt, dictionaryAt, objectsAt, moduleLen = 4, 12, 20, 28
	const stringType = 1
	var module [moduleLen]byte // older versions omit the last field
	copy(module[:], a.read(at, moduleLen))
	for _, row := range a.rows(placeAt(module[listAt:]), 4) {
		a.add("", a.text(row))
	}
	a.addDictionary(placeAt(module[dictionaryAt:]))
	for _, row := range a.rows(placeAt(module[objectsAt:]), 12) {
		if le.Uint16(row[4:]) == stringType {
			a.add(a.text(row), a.text(row[8:]))
		}
	}
}

func (a *annotationReader) addDictionary(at place) {
	for _, row := range a.rows(at, 8) {
		a.add(a.text(row), a.text(row[4:]))
	}
}

// add records an annotation, unless its value is empty.
func (a *annotationReader) add(name, value string) {
	if value != "" {
		a.found = append(a.found, Annotation{name, value})
	}
}

// rows returns the entries of a list that starts with their count.
func (a *annotationReader) rows(at place, rowLen int64) [][]byte {
	count := min(a.countAt(at.off), a.rowsLeft)
	b := a.read(place{at.off + 4, count * rowLen}, count*rowLen)
	a.rowsLeft -= int64(len(b)) / rowLen
	return slices.Collect(slices.Chunk(b, int(rowLen)))
}

// text returns the length-prefixed string whose file offset is at the start of field.
func (a *annotationReader) text(field []byte) string {
	off := int64(le.Uint32(field))
	return string(a.read(place{off + 4, a.countAt(off)}, maxAnnotationText))
}

// countAt returns the number at a file offset. The offset 0 means that a list or string is absent.
func (a *annotationReader) countAt(off int64) int64 {
	b := a.read(place{off, 4}, 4)
	if off == 0 || len(b) < 4 {
		return 0
	}
	return int64(le.Uint32(b))
}

// read returns up to limit bytes from a location in the file. It returns nil after a read error.
func (a *annotationReader) read(at place, limit int64) (b []byte) {
	if a.err == nil {
		b, a.err = a.file.optional(at, limit)
	}
	return b
}
