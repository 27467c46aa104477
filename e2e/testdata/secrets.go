// This program takes the same arguments as secrets.cc. It crashes in C, with secrets on both the Go stack and the C stack.
package main

/*
typedef struct { char bytes[256]; } buffer;
int *volatile null;
__attribute__((noinline, optimize("O0"))) void pay(buffer b) { *null = b.bytes[0]; }
*/
import "C"

import "os"

func main() {
	local, err := os.ReadFile(os.Args[3])
	if err != nil {
		panic(err)
	}
	var b C.buffer
	for i, c := range []byte(os.Getenv("SECRET") + os.Args[2] + string(local)) {
		b.bytes[i] = C.char(c)
	}
	C.pay(b)
}
