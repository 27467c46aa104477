// A program that has the runtime, with its assembler code, and a generic function.
package main

import (
	"fmt"
	"os"
	"slices"
)

func main() {
	slices.SortFunc(os.Args, func(a, b string) int { return len(a) - len(b) })
	fmt.Println(os.Args)
}
