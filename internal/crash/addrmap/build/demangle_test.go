package build

import "testing"

func TestReadable(t *testing.T) {
	for name, want := range map[string]string{
		"?send@net@@YAXH@Z":        "net::send",
		"main":                     "main",
		"_Zbroken":                 "_Zbroken",
		"_Read.part.0":             "_Read.part.0",
		"_ZN3net4sendEPKcm":        "net::send(char const*, unsigned long)",
		"_ZN3net4sendEv.cold":      "net::send() (.cold)",
		"_Z1fISt6vectorIiEEvT_":    "void f<std::vector<int>>(std::vector<int>)",
		"_RNvCs1234_7mycrate3foo":  "mycrate::foo",
		"_RNvCs123_7mycrate3foo.0": "mycrate::foo",
		"_ZN4core3ptr23drop_in_place$LT$u8$GT$17h0123456789abcdefE.llvm.1":  "core::ptr::drop_in_place<u8>",
		"_ZN4_app6__init28_$u7b$$u7b$closure$u7d$$u7d$17h0123456789abcdefE": "_app::__init::{{closure}}",
		"$s4Shop4CartC3payyyFyycfU_":                                        "Shop.Cart.pay.closure#1",
		"_ZN4_app17handle_everythingEv":                                     "_app::handle_everything()",
	} {
		if got := Readable(name); got != want {
			t.Errorf("Readable(%q) = %q, want %q", name, got, want)
		}
	}
}
