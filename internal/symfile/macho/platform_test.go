package macho_test

import (
	"encoding/binary"
	"testing"
)

func TestSystem(t *testing.T) {
	const arm64, x64, dylib = 0x100000c, 0x1000007, 6
	le := binary.LittleEndian
	buildVersion := func(platform uint32) []byte { return command(le, 0x32, u32s(le, platform, 0, 0, 0)) }
	minIOS := command(le, 0x25, u32s(le, 0, 0))
	for _, tt := range []struct {
		cpu      uint32
		commands [][]byte
		want     string
	}{
		{arm64, nil, ""},
		{arm64, [][]byte{buildVersion(1)}, ""},
		{arm64, [][]byte{buildVersion(2)}, "iOS"},
		{arm64, [][]byte{buildVersion(7)}, "iOS simulator"},
		{arm64, [][]byte{buildVersion(6), buildVersion(1)}, ""},
		{arm64, [][]byte{buildVersion(999)}, ""},
		{arm64, [][]byte{minIOS}, "iOS"},
		{x64, [][]byte{minIOS}, "iOS simulator"},
	} {
		if got := parse(t, thin(le, true, tt.cpu, 0, dylib, tt.commands...)).Slices[0].System(); got != tt.want {
			t.Errorf("System with the commands %x = %q, want %q", tt.commands, got, tt.want)
		}
	}
}
