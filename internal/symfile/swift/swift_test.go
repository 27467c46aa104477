package swift

import "testing"

var names = map[string]string{
	"$s4Shop4CartC3payyyF":                      "Shop.Cart.pay",
	"_$s4Shop4CartC3payyyFyycfU_":               "Shop.Cart.pay.closure#1",
	"$s4Shop4CartC3payyyFyycfU0_SbyXEfu_":       "Shop.Cart.pay.closure#2.autoclosure#1",
	"$s4Shop4CartC3payyyFyycfU_TA":              "Shop.Cart.pay.closure#1 [thunk]",
	"$s4Shop4CartC3payyyYaFyyYacfU_TY1_":        "Shop.Cart.pay.closure#1",
	"$s4Shop4CartC3payyyF5retryL_yyFyycfU_":     "Shop.Cart.pay.retry.closure#1",
	"$s4Shop4CartC5itemsACSaySiG_tcfcyycfU_":    "Shop.Cart.init.closure#1",
	"$s4Shop0A4ViewV4bodyQrvgyycfU_":            "Shop.ShopView.body.get.closure#1",
	"$s4Shop4CartC4Item4_ABCLLV05printB0yyF":    "Shop.Cart.Item.printCart",
	"$s4Shop4CartVyS2icig":                      "Shop.Cart.subscript.get",
	"$sSS4ShopE4trimSSyFSbSJXEfU_":              "Shop.String.trim.closure#1",
	"$sSa4ShopSiRszlE5totalSiyF":                "Shop.Array.total",
	"$s4Shop3sumyyx_q_q0_tr1_lFyycfU_Si_S2iTg5": "Shop.sum.closure#1",
	"$sSo6UIViewC4ShopE5shakeyyF":               "Shop.UIView.shake",
	"$s4Shop4CartCMa":                           "",
	"$s4Shop4CartVAA7PayableA2aDP3payyyFTW":     "",
	"$sIeg_IeyB_TR":                             "",
	"$s4Shop99Cart":                             "",
	"main":                                      "",
}

func TestName(t *testing.T) {
	for symbol, want := range names {
		got, ok := Name(symbol)
		if got != want || ok != (want != "") {
			t.Errorf("Name(%q) = %q, %t, want %q", symbol, got, ok, want)
		}
	}
}

func FuzzName(f *testing.F) {
	for symbol := range names {
		f.Add(symbol)
	}
	f.Fuzz(func(t *testing.T, symbol string) {
		if name, _ := Name(symbol); len(name) > 8*maxSymbol {
			t.Errorf("Name(%q) has %d bytes", symbol, len(name))
		}
	})
}
