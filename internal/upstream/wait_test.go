package upstream_test

import (
	"testing"
	"time"

	"symkeep/internal/upstream"
)

func TestWaiters(t *testing.T) {
	const symSrv = "Microsoft-Symbol-Server/10.0.0.0"
	for _, tt := range []struct {
		caller                     upstream.Caller
		first, asking, downloading time.Duration // seconds
	}{
		{upstream.Caller{Agent: "elfutils/0.188"}, 89, 89, 534},
		{upstream.Caller{Agent: "elfutils/0.188", Proxied: true}, 15, 89, 89},
		{upstream.Caller{Agent: symSrv}, 29, 58, 290},
		{upstream.Caller{Agent: symSrv, Timeout: "-5"}, 29, 58, 290},
		{upstream.Caller{Agent: symSrv, Timeout: "120000"}, 119, 238, 1190},
		{upstream.Caller{Agent: symSrv, Timeout: "1"}, 2, 4, 20},
		{upstream.Caller{Agent: symSrv, Proxied: true}, 15, 58, 148},
		{upstream.Caller{Debuginfod: true}, 89, 89, 89},
		{upstream.Caller{}, 239, 239, 239},
		{upstream.Caller{Proxied: true}, 15, 239, 239},
		{upstream.Caller{Proxied: true, Login: true}, 239, 239, 239},
		{upstream.Caller{Agent: "curl/8"}, 131, 131, 1310},
	} {
		w := upstream.WaiterOf(tt.caller)
		total := func(downloading bool) (sum time.Duration) {
			for i := 0; i == 0 || w.Continues(i-1, downloading); i++ {
				sum += w.Hold(i) / time.Second
			}
			return sum
		}
		if w.Hold(0)/time.Second != tt.first || total(false) != tt.asking || total(true) != tt.downloading {
			t.Errorf("%+v waits %v, %d s and %d s, want %d, %d and %d s", tt.caller, w.Hold(0), total(false), total(true), tt.first, tt.asking, tt.downloading)
		}
	}
}
