package container_test

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"slices"
	"testing"

	"symkeep/internal/files/container"
)

// An rpmTag is an entry of a header. Source: format_header.md in the manual of rpm.
type rpmTag struct {
	tag, kind, count uint32
	value            []byte
}

func rpmNumbers[T uint16 | uint32 | uint64](tag uint32, values ...T) rpmTag {
	value, _ := binary.Append(nil, binary.BigEndian, values)
	kind := map[int]uint32{2: 3, 4: 4, 8: 5}[len(value)/len(values)]
	return rpmTag{tag, kind, uint32(len(values)), value}
}

func rpmStrings(tag uint32, values ...string) rpmTag {
	var value []byte
	for _, v := range values {
		value = fmt.Append(value, v, "\x00")
	}
	return rpmTag{tag, 8, uint32(len(values)), value}
}

func rpmHeaderOf(tags ...rpmTag) []byte {
	var index, store []byte
	for _, t := range tags {
		index, _ = binary.Append(index, binary.BigEndian, []uint32{t.tag, t.kind, uint32(len(store)), t.count})
		store = append(store, t.value...)
		store = append(store, make([]byte, -len(store)&7)...)
	}
	head, _ := binary.Append(nil, binary.BigEndian, []uint32{0x8eade801, 0, uint32(len(tags)), uint32(len(store))})
	return slices.Concat(head, index, store)
}

// strippedRPM has a directory, three names of one file of which the last is a ghost, a symbolic link and another file.
func strippedRPM(change func(tags []rpmTag)) []byte {
	tags := []rpmTag{
		rpmNumbers[uint32](1116, 0, 1, 1, 1, 1, 0),
		rpmStrings(1117, "bin", "a", "b", "ghost", "link", "c"),
		rpmStrings(1118, "/", "/bin/"),
		rpmNumbers[uint64](5008, 4096, 5, 5, 5, 1, 3),
		rpmNumbers[uint16](1030, 0o40755, 0o100755, 0o100755, 0o100755, 0o120777, 0o100644),
		rpmNumbers[uint32](1037, 0, 0, 0, 1<<6, 0, 0),
		rpmNumbers[uint32](1095, 1, 1, 1, 1, 1, 1),
		rpmNumbers[uint32](1096, 1, 2, 2, 2, 3, 4),
	}
	change(tags)
	var payload []byte
	for _, m := range []struct {
		index int
		body  string
	}{{0, ""}, {4, "a"}, {5, "see"}, {1, ""}, {2, "hello"}} {
		payload = fmt.Appendf(payload, "07070X%08x\x00\x00%s", m.index, m.body)
		payload = append(payload, make([]byte, -len(payload)&3)...)
	}
	payload = fmt.Appendf(payload, "070701%088x%08x%08xTRAILER!!!\x00\x00\x00\x00", 0, 11, 0)
	return slices.Concat([]byte("\xed\xab\xee\xdb\x04\x00"), make([]byte, 90), rpmHeaderOf(), rpmHeaderOf(tags...), payload)
}

func TestStrippedRPM(t *testing.T) {
	got, err := walk("a.rpm", strippedRPM(func([]rpmTag) {}), container.DefaultLimits())
	if want := []member{{"c", "see"}, {"bin/b", "hello"}, {"bin/a", "hello"}}; err != nil || !slices.Equal(got, want) {
		t.Errorf("members = %v, %v, want %v", got, err, want)
	}
	for name, change := range map[string]func([]rpmTag){
		"unknown directory": func(tags []rpmTag) { tags[2] = rpmStrings(1118, "/") },
		"too few sizes":     func(tags []rpmTag) { tags[3] = rpmNumbers[uint64](5008, 1) },
		"negative size":     func(tags []rpmTag) { tags[3] = rpmNumbers[uint64](5008, 0, 5, 5, 5, 1, 1<<63) },
		"no names":          func(tags []rpmTag) { tags[1].tag = 9999 },
		"too many names":    func(tags []rpmTag) { tags[1].count = 1 << 30 },
	} {
		if _, err := walk("a.rpm", strippedRPM(change), container.DefaultLimits()); !container.Faulty(err) {
			t.Errorf("%s: error = %v, want one about the content", name, err)
		}
	}
}

func TestLZMAPayloads(t *testing.T) {
	compress := func(b []byte) []byte { return filter(t, b, "xz", "--format=lzma", "-0") }
	payload := compress(cpioOf(small))
	deb := arOf([]string{"debian-binary", "data.tar.lzma"}, []byte("2.0\n"), compress(tarOf(t, small)))
	for name, content := range map[string][]byte{"a.rpm": rpmOf(payload), "a.deb": deb} {
		if got, err := walk(name, content, container.DefaultLimits()); err != nil || !slices.Equal(got, small) {
			t.Errorf("%s: members = %v, %v, want %v", name, got, err, small)
		}
	}
	hugeDictionary := bytes.Clone(payload)
	hugeDictionary[4] = 0x7f
	for _, bad := range [][]byte{payload[:len(payload)/2], hugeDictionary} {
		if _, err := walk("a.rpm", rpmOf(bad), container.DefaultLimits()); !container.Faulty(err) {
			t.Errorf("error = %v, want one about the content", err)
		}
	}
}

func FuzzStrippedRPM(f *testing.F) {
	f.Add(strippedRPM(func([]rpmTag) {}))
	fuzz(f, "a.rpm")
}
