package profiles

import (
	"encoding/binary"
	"slices"
	"strings"
	"testing"

	"github.com/klauspost/compress/zstd"

	"symkeep/internal/symid"
)

// TestFetchCommands of e2e reads the files of the real programs.

var app = Mapping{"/opt/app", "0123456789abcdef"}

func record(order binary.AppendByteOrder, kind uint32, misc uint16, body string) string {
	return string(order.AppendUint16(order.AppendUint16(order.AppendUint32(nil, kind), misc), uint16(8+len(body)))) + body
}

func words(order binary.AppendByteOrder, values ...int) (text string) {
	for _, v := range values {
		text += string(order.AppendUint64(nil, uint64(v)))
	}
	return text
}

func samples() map[string]string {
	zeros := func(n int) string { return strings.Repeat("\x00", n) }
	all := map[string]string{"pprof": "\x1a\x04\x28\x01\x30\x02\x32\x00\x32\x08" + app.Path + "\x32\x20" + app.ID.String()}
	z, _ := zstd.NewWriter(nil, zstd.WithEncoderConcurrency(1))
	for magic, o := range map[string]binary.AppendByteOrder{"PERFILE2": binary.LittleEndian, "2ELIFREP": binary.BigEndian} {
		file := func(data string, features int) string {
			return magic + words(o, 104, 0, 0, 0, 104, len(data), 0, 0, features, 0, 0, 0) + data
		}
		mmap := record(o, recordMmap2, miscMmapID, zeros(32)+"\x10"+zeros(3)+string(app.ID)+zeros(12)+app.Path+" (deleted)\x00")
		vdso := record(o, recordMmap2, 0, zeros(64)+"[vdso]\x00")
		entry := record(o, recordTableEntry, miscIDSize, zeros(4)+string(app.ID)+zeros(4)+"\x10"+zeros(3)+app.Path+"\x00")
		packed := string(z.EncodeAll([]byte(mmap), nil))
		all[magic+" table"] = file(vdso, featureTracing|featureBuildID) + words(o, 0, 0, 136+len(vdso), len(entry)) + entry
		all[magic+" pipe"] = magic + words(o, 16) + record(o, recordAuxTrace, 0, words(o, 3)) + "aux" + vdso + mmap + mmap
		all[magic+" packed"] = file(record(o, recordCompressed, 0, packed[:20])+record(o, recordCompressed2, 0, words(o, len(packed)-20)+packed[20:]+"pad"), 0)
	}
	return all
}

func read(file string) (Format, []Mapping, error) {
	return Read(strings.NewReader(file), int64(len(file)))
}

func TestRead(t *testing.T) {
	for name, file := range samples() {
		if format, got, err := read(file); format == 0 || err != nil || !slices.Equal(got, []Mapping{app}) {
			t.Errorf("Read(%s) = %v, %q, %v, want %q", name, format, got, err, app)
		}
		if format, _, err := read(file[:len(file)-1]); format != 0 && err == nil {
			t.Errorf("Read accepts a cut %s", name)
		}
	}
	for _, text := range []string{"", "\n\n0123456789", "0000", "2\x002\x00\n", "hello"} {
		if format, _, err := read(text); format != 0 || err != nil {
			t.Errorf("Read(%q) = %v, %v, want no profile", text, format, err)
		}
	}
}

func FuzzRead(f *testing.F) {
	for _, file := range samples() {
		f.Add(file)
	}
	for head := range legacyHeads {
		f.Add(head + legacyMaps)
	}
	f.Fuzz(func(t *testing.T, file string) {
		_, all, _ := read(file)
		for _, m := range all {
			if len(m.Path) > maxPath || len(m.ID) > symid.MaxBuildID {
				t.Errorf("mapping %q is too long", m)
			}
		}
	})
}

const legacyMaps = `55d1c0000000-55d1c0001000 r--p 00000000 fe:01 131090   /opt/my app
55d1c0001000-55d1c0002000 r-xp 00001000 fe:01 131090   /opt/my app
7f0000000000-7f0000001000 r--p 00000000 fe:01 5        /usr/share/locale/data
7f0000002000-7f0000003000 r-xp 00000000 fe:01 6        /usr/lib/libz.so.1 (deleted)
7ffc00000000-7ffc00001000 r-xp 00000000 00:00 0        [vdso]
`

var legacyHeads = map[string]Format{
	"heap_v2/524288\n  t*: 4: 4194304 [0: 0]\n@ 0x55d1c0001005\n\nMAPPED_LIBRARIES:\n":                                       Jemalloc,
	"heap profile:  1: 8 [ 1: 8] @ heapprofile\n 1: 8 [ 1: 8] @ 0x55d1c0001005\n\nMAPPED_LIBRARIES:\n":                       Pprof,
	"\x00\x00\x00\x00\x00\x00\x00\x00\x03\x00\x00\x00\x00\x00\x00\x00" + strings.Repeat("\x00", 20_000) + "\x01\x00\x00\x00": Pprof,
}

func TestLegacyProfiles(t *testing.T) {
	want := []Mapping{{Path: "/opt/my app"}, {Path: "/usr/lib/libz.so.1"}}
	for head, wantFormat := range legacyHeads {
		r := strings.NewReader(head + legacyMaps)
		if format, got, err := Read(r, r.Size()); format != wantFormat || !slices.Equal(got, want) || err != nil {
			t.Errorf("Read(%.20q) = %v, %v, %v, want %v, %v", head, format, got, err, wantFormat, want)
		}
	}
}
