package loaded_test

import (
	"testing"

	"symkeep/internal/crash/loaded"
)

func TestIsVendorPath(t *testing.T) {
	for path, want := range map[string]bool{
		`C:\Windows\System32\ntdll.dll`:                   true,
		`\\?\C:\WINDOWS\WinSxS\x86_x\comctl32.dll`:        true,
		`C:\Program Files\dotnet\shared\a\coreclr.dll`:    true,
		`C:\Program Files\Shop\shop.exe`:                  false,
		`D:\build\windows\shop.exe`:                       false,
		`/home/me/.wine/drive_c/windows/system32/gdi.dll`: true,
		"/lib/x86_64-linux-gnu/libc.so.6":                 true,
		"/usr/lib64/libm.so.6":                            true,
		"/usr/local/lib/libshop.so":                       false,
		"/opt/shop/lib/libshop.so":                        false,
		"/system/lib64/libandroid.so":                     true,
		"libshop.so":                                      false,
	} {
		if got := loaded.IsVendorPath(path); got != want {
			t.Errorf("isVendorPath(%q) = %t, want %t", path, got, want)
		}
	}
}
