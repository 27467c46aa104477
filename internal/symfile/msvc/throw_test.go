package msvc_test

import (
	"testing"

	"symkeep/internal/symfile/msvc"
)

var thrownTypes = map[string]string{
	"_TI1?AUEmpty@shop@@": "shop::Empty", "__TI3?AVout_of_range@std@@": "std::out_of_range", "_TI12?AU?$Box@H@@": "Box<int>",
	"_TI1H": "int", "_TIC2PEAD": "char *", "_TIH": "", "TIFFOpen": "", "_TI1?AUEmpty@": "",
}

func TestThrownType(t *testing.T) {
	for symbol, want := range thrownTypes {
		if got := msvc.ThrownType([]byte(symbol)); got != want {
			t.Errorf("ThrownType(%q) = %q, want %q", symbol, got, want)
		}
	}
}

func FuzzThrownType(f *testing.F) {
	for symbol := range thrownTypes {
		f.Add([]byte(symbol))
	}
	f.Fuzz(func(t *testing.T, symbol []byte) {
		if name := msvc.ThrownType(symbol); len(name) > 64<<10 {
			t.Errorf("a name of %d bytes", len(name))
		}
	})
}
