package loaded_test

import (
	"testing"

	"symkeep/internal/crash/loaded"
	"symkeep/internal/symfile/minidump"
)

func TestLibraryWithoutDirectory(t *testing.T) {
	for _, tt := range []struct {
		os     minidump.OS
		name   string
		system bool
	}{
		{minidump.Linux, "libc.so.6", true},
		{minidump.Linux, "libz.so.1", true},
		{minidump.Linux, "libc++abi.so.1", true},
		{minidump.Linux, "libglib-2.0.so.0", true},
		{minidump.Linux, "libshop.so.1", false},
		{minidump.Linux, "/opt/shop/libz.so.1", false},
		{minidump.Linux, "libutils.so", false},
		{minidump.Android, "libutils.so", true},
		{minidump.Windows, "NTDLL.DLL", true},
	} {
		got := loaded.MinidumpModule(&minidump.Dump{OS: tt.os}, minidump.Module{Name: tt.name})
		if got.Vendor != tt.system {
			t.Errorf("%s on %s: Vendor = %t, want %t", tt.name, tt.os, got.Vendor, tt.system)
		}
	}
}
