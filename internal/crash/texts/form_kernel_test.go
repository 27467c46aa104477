package texts_test

import "fmt"

var _ = addSamples(map[string]sample{
	"kernel": {`[ 1840.339681] shop[21]: segfault at 8 ip 000055d1c0001106 sp 00007ffe1f8f4308 error 4 in shop[55d1c0001000+1000] likely on CPU 1 (core 0, socket 0)
[ 1840.339700] Code: 48 89 e5 <8b> 07 c3
Jan 02 10:00:00 host kernel: traps: worker[22] trap invalid opcode ip:7f0000028941 sp:7d463016c990 error:0 in libnet.so.1[22941,7f0000028000+178000]
[ 1850.000001] traps: shop[23] general protection ip:55d1c0001200 sp:7fff8bd2c658 error:0
[ 1850.000002]  in shop[55d1c0001000+1000]
`, `Linux  segfault at 0x8
*[21 shop] shop+0x106@0x106/0x1000 ...
[22 worker] libnet.so.1+0x22941@0x941/0x178000 ...
[23 shop] shop+0x200@0x200/0x1000 ...`},
	"kernel without a file": {`shop[21]: segfault at 0 ip 0000000000000000 sp 00007ffe1f8f4308 error 14`, `crash: the kernel log line contains no file name, so either the line is truncated or the process jumped to an invalid address: use a core dump`},
})

var _ = addPrinters(map[string]printer{"kernel": {whole: func(stack []trueFrame) string {
	return fmt.Sprintf("shop[7]: segfault at 0 ip %016x sp 00007ffe1f8f4308 error 4 in %s[%x+1c0000]", stack[0].address, stack[0].name(), stack[0].base)
}}})
