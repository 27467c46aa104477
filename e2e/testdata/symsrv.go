//go:build windows

// Command symsrv downloads one file with Microsoft's symsrv.dll, as a debugger does: symsrv DLL CACHE*URL NAME INDEX
package main

import (
	"fmt"
	"log"
	"os"
	"syscall"
	"unsafe"
)

func main() {
	if len(os.Args) != 5 {
		log.Fatal("usage: symsrv DLL CACHE*URL NAME INDEX")
	}
	find := syscall.MustLoadDLL(os.Args[1]).MustFindProc("SymbolServerByIndexW")
	store, name, index := wide(os.Args[2]), wide(os.Args[3]), wide(os.Args[4])
	var path [syscall.MAX_PATH + 1]uint16
	ok, _, err := find.Call(uintptr(unsafe.Pointer(store)), uintptr(unsafe.Pointer(name)), uintptr(unsafe.Pointer(index)), uintptr(unsafe.Pointer(&path)))
	if uint32(ok) == 0 {
		log.Fatal(err)
	}
	fmt.Println(syscall.UTF16ToString(path[:]))
}

func wide(s string) *uint16 {
	p, err := syscall.UTF16PtrFromString(s)
	if err != nil {
		log.Fatal(err)
	}
	return p
}
