package texts_test

import (
	"fmt"
)

var _ = addSamples(map[string]sample{
	"mappings": {`*** Check failure stack trace: ***
    @     0x55d1c0001120  (unknown)
    @     0x7f0000001004  (unknown)

55d1c0000000-55d1c0001000 r--p 00000000 fe:01 131090     /opt/My Shop/shop (deleted)
55d1c0001000-55d1c0002000 r-xp 00000000 fe:01 131090     /opt/My Shop/shop (deleted)
7f0000001000-7f0000003000 r-xp 00001000 fe:01 131091     /opt/libnet.so
`, `
*[0 ] shop+0x1120:R libnet.so+0x4@0x4/0x2000:R`},
})

func mapsLine(f trueFrame) string {
	return fmt.Sprintf("%x-%x r-xp 00000000 fe:01 131090   %s", f.base, f.base+0x1c0000, f.path)
}
