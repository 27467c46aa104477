package texts_test

import (
	"cmp"
	"fmt"
)

var _ = addSamples(map[string]sample{
	"glibc": {`first:
./app(+0x1234)[0x55d1c0001234]
/lib/x86_64-linux-gnu/libc.so.6(+0x3c050) [0x7f000003c050]
/opt/My App/lib++.so(_Z4sendv+0) [0x7f0000001000]
/lib/x86_64-linux-gnu/libc.so.6(+0x29d90) [0x7f0000029d90]
/lib/x86_64-linux-gnu/libc.so.6(__libc_start_main+0x85) [0x7f0000027305]
second:
[bt] 1: ./fixed() [0x401234]
./fixed[0x401300]
[0x7f0000004000]
`, `Linux
[0 ] app+0x1234:L:R libc.so.6+0x3c050:L lib++.so!_Z4sendv+0x0 libc.so.6+0x29d90:L:R libc.so.6!__libc_start_main+0x85:R
[0 ] fixed+0x401234:L:R fixed+0x401300:L:R +0x7f0000004000:R`},
	"glibc with titles": {`first:
redis-server *:6379(+0x10)[0x1010]
/usr/bin/redis-server 127.0.0.1:6379 [cluster](main+0x20)[0x1020]
redis-server unixsocket:/run/redis.sock(+0x30)[0x1030]
postgres: shop orders 127.0.0.1(5432) SELECT(+0x40) [0x1040]
postgres: checkpointer (CheckpointerMain+0x50) [0x1050]
nginx: master process /usr/sbin/nginx -g daemon on;(+0x60) [0x1060]
/lib/libz.so.1(+0x70) [0x2070]`, `Linux
*[0 ] redis-server+0x10:L:R redis-server!main+0x20:R redis-server+0x30:L:R postgres+0x40:L:R postgres!CheckpointerMain+0x50:R nginx+0x60:L:R libz.so.1+0x70:L:R`},
	"glibc with a prefix like a title": {"error: app(+0x10)[0x1010]\nerror: /lib/libz.so.1(+0x70) [0x2070]\n", "Linux\n*[0 ] app+0x10:L:R libz.so.1+0x70:L:R"},
	"glibc without the handler":        {"/lib/libc.so.6(+0x3c050)[0x7f000003c050]\n./app(+0x10)[0x1010]\n", "Linux\n*[0 ] libc.so.6+0x3c050:L app+0x10:L"},
	"glibc before 2.34": {`./app(+0x20)[0x55d1c0000020]
/lib64/libpthread.so.0(+0x12730)[0x7f0000012730]
./app(+0x10)[0x55d1c0000010]
./app(+0x30)[0x55d1c0000030]`, `Linux
*[0 ] app+0x20:L:R libpthread.so.0+0x12730:L app+0x10:L app+0x30:L:R`},
	"glibc, demangled": {`./app(cart::total(item const*, void (*)(int))+0x9) [0x55d1c0001109]
./app(+0x30) [0x55d1c0000030]
/lib/libnet.so(send(int)+0x4) [0x7f0000001004]
./fixed(run()+0x9) [0x401109]`, `Linux
*[0 ] app+0x1109=cart::total(item const*, void (*)(int)):L:R app+0x30:L:R libnet.so!send+0x4=send(int):R fixed+0x401109=run():L:R`},
	"glibc with more in each line": {`[1] ./app() [0x401010] (??:0)
[2] run() at app.cc:9
[3] ./app(main+0x9) [0x401109] (??:0)

ERR [Backtrace 0: ./app() [0x401020]]
ERR [Backtrace 1: ./app() [0x401030]]
ERR [Backtrace 4: ./app() [0x401040]]`, `Linux
[0 ] app+0x401010:L:R {[2] run() at app.cc:9} app!main+0x9:R
[0 ] app+0x401020:L:R app+0x401030:L:R app+0x401040:L:R:E ...`},
	"glibc in a static program": {`caught signal 11
[0x401010]
[0x408200]
`, `Linux
*[0 ] unnamed-program+0x401010:L:R:E unnamed-program+0x408200:L:R:E`},
})

var _ = addPrinters(map[string]printer{
	"glibc": {withHandler: true, limit: 64, frame: func(n int, f trueFrame) string {
		return glibcLine(f)
	}},
	"glibc with numbers": {withHandler: true, frame: func(n int, f trueFrame) string {
		return fmt.Sprintf("ERR [Backtrace %d: %s]", n, glibcLine(f))
	}},
})

func glibcLine(f trueFrame) string {
	return fmt.Sprintf("%s(%s+%#x) [%#x]", f.path, f.symbol, f.address-cmp.Or(f.start, f.base), f.address)
}
