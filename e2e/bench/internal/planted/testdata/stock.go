// More failures of a Go service.
package main

import (
	"os"
	"strconv"
	"strings"
	"sync"
)

type shelf int

func (s shelf) String() string { return "shelf " + strconv.Itoa(int(s)) + " is full" }

var setting any = "ten"

func readSetting() {
	println(setting.(int)) // BUG(readSetting, panic) message: is string, not int
}

func fillShelf() {
	panic(shelf(12)) // BUG(fillShelf, panic) message: shelf 12 is full
}

func averagePrice() {
	println(100 / (len(os.Args) - 3)) // BUG(averagePrice, panic) message: integer divide by zero
}

func padLabel() {
	println(strings.Repeat(" ", -len(os.Args))) // BUG(padLabel, panic) message: negative Repeat count
}

func releaseReader() {
	for i := range 100 {
		println("checking shelf", i)
	}
	new(sync.RWMutex).RUnlock() // BUG(releaseReader, panic) message: RUnlock of unlocked RWMutex
}

func main() {
	bugs := map[string]func(){
		"readSetting": readSetting, "fillShelf": fillShelf, "averagePrice": averagePrice, "padLabel": padLabel, "releaseReader": releaseReader,
	}
	bugs[os.Args[1]]()
}
