// A Go service that runs with GOTRACEBACK=crash.
package main

import (
	"bufio"
	"fmt"
	"os"
	"regexp"
	"sync"
)

var sink []byte

func chargeCard() {
	func() {
		defer func() { recover() }()
		panic(fmt.Sprint("harmless timeout ", 1))
	}()
	panic(fmt.Errorf("no card %d", 4711)) // BUG(chargeCard, panic) message: no card 4711
}

func pickItem() {
	sink[len(os.Args)] = 1 // BUG(pickItem, panic) message: index out of range [3]
}

func readNothing() {
	bufio.NewReader(nil).ReadString(0) // BUG(readNothing, panic) message: nil pointer dereference
}

func compileFilter() {
	regexp.MustCompile("(a") // BUG(compileFilter, panic) message: missing closing )
}

func unlockTwice() {
	new(sync.Mutex).Unlock() // BUG(unlockTwice, panic) message: unlock of unlocked mutex
}

func loadAll() {
	sink = make([]byte, 1<<40) // BUG(loadAll, memory) message: out of memory
}

func openConfig() {
	defer func() { panic(recover()) }()
	_, err := os.Open("missing.conf")
	panic(err) // BUG(openConfig, panic) message: open missing.conf: no such file
}

func main() {
	bugs := map[string]func(){
		"chargeCard": chargeCard, "pickItem": pickItem, "readNothing": readNothing, "compileFilter": compileFilter,
		"unlockTwice": unlockTwice, "loadAll": loadAll, "openConfig": openConfig,
	}
	go bugs[os.Args[1]]()
	select {}
}
