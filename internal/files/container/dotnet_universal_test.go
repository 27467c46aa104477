package container_test

import (
	"encoding/binary"
	"testing"

	"symkeep/internal/files/container/containertest"
)

// universal joins bundles for x64 and arm64, as lipo does.
func universal(x64, arm64 map[string][]byte) []byte {
	const alignment, headerSize = 4096, 32
	be, le := binary.BigEndian, binary.LittleEndian
	header := be.AppendUint32(be.AppendUint32(nil, 0xcafebabe), 2)
	file := make([]byte, alignment)
	for i, files := range []map[string][]byte{x64, arm64} {
		cpu := []uint32{0x01000007, 0x0100000c}[i]
		host := make([]byte, headerSize)
		le.PutUint32(host, 0xfeedfacf)
		le.PutUint32(host[4:], cpu)
		le.PutUint32(host[12:], 2) // an executable
		slice := containertest.DotnetLauncher(host)
		if files != nil {
			slice = containertest.DotnetBundle(host, 6, files)
		}
		file = append(file, make([]byte, -len(file)&(alignment-1))...)
		for _, field := range []uint32{cpu, 0, uint32(len(file)), uint32(len(slice)), 12} {
			header = be.AppendUint32(header, field)
		}
		file = append(file, slice...)
	}
	copy(file, header)
	return file
}

func TestUniversalDotnetBundle(t *testing.T) {
	x64 := map[string][]byte{"App.dll": []byte("portable"), "Fast.dll": []byte("for x64")}
	arm64 := map[string][]byte{"App.dll": []byte("portable"), "Fast.dll": []byte("for arm"), "Neon.dll": []byte("neon")}
	wantMembers(t, "App", universal(x64, arm64),
		[]member{{"App.dll", "portable"}, {"Fast.dll", "for x64"}, {"Neon.dll", "neon"}, {"arm64/Fast.dll", "for arm"}})
	wantMembers(t, "App", universal(nil, x64), []member{{"App.dll", "portable"}, {"Fast.dll", "for x64"}})
}
