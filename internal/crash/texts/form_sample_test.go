package texts_test

import (
	"fmt"
	"regexp"
	"strings"
)

const (
	sampleText = `Process:         Shop [17]
Parent Process:  bash [16]

Call graph:
    9 Thread_41   DispatchQueue_1: main  (serial)
    + 9 start  (in dyld) + 462  [0x111e8b51e]
    +   6 ???  (in Shop)  load address 0x10cd17000 + 0x30  [0x10cd17030]
    +   ! 5 price  (in Shop) + 4,12,...  [0x10cd17044,0x10cd1704c,...]  cart.c:9
    +   ! 1 ???  [0x4000]
    +   3 ???  (in Shop)  load address 0x10cd17000 + 0x50  [0x10cd17050]
    9 Thread_42
      9 wait  (in Cart) + 8  [0x10ce00108]

Total number in stack (recursive counted multiple, when >=5):
        9       start  (in dyld) + 462  [0x111e8b51e]

Binary Images:
       0x10cd17000 -        0x10cd1afff +Shop (0) <` + shopUUID + `> /Applications/Shop
`
	sampleStacks = `
[41 Shop [17] DispatchQueue_1: main (serial), 5 of 9 samples] Shop#+0x44=price Shop#+0x30:R dyld!start+0x1ce:R
[41 Shop [17] DispatchQueue_1: main (serial), 3 of 9 samples] Shop#+0x50 dyld!start+0x1ce:R
[41 Shop [17] DispatchQueue_1: main (serial), 1 of 9 samples] +0x4000 Shop#+0x30:R dyld!start+0x1ce:R
[42 Shop [17], 9 of 9 samples] Cart!wait+0x8`
	spindumpText = `Command:         Shop

Heaviest stack for the target process:
  9  start + 4 (dyld + 16) [0x180000010]
  6  ??? (Shop + 32) [0x104c00020]

Process:         Shop [17]

  Thread 0x2a,0x2b    DispatchQueue "main"(1)    9 samples (1-9)    priority 46 (base 46)
  9  start + 4 (dyld + 16) [0x180000010] 1-9
    6  ??? (Shop + 32) [0x104c00020] 1-6
     *6  ??? (kernel + 201212) [0xfffffe0007c491fc] (running)
    3  <patched truncated backtrace>
      3  price + 8 (cart.c:9,3 in Shop + 48) [0x104c00030]
        2  <Effective Thread QoS Default>

  Binary Images:
           0x104c00000 -                ???  com.example.shop 1.0 (1) <` + shopUUID + `>  /Applications/Shop

Process:         Other [18]

  Thread 0x2c    1 sample (1)
  1  ??? (<99999999-2222-3333-4444-555555555555> + 64) [0x104c00040]
    1  ??? (Other (GPU) + 80) [0x104c00050]
`
)

var _ = addSamples(map[string]sample{
	"sample": {sampleText, sampleStacks},
	"sample without indentation": {regexp.MustCompile(`(?m)^[ +!]+`).ReplaceAllString(sampleText, ""), `
[41 Shop [17] DispatchQueue_1: main (serial), 5 of 5 samples] Shop#+0x44=price:E Shop#+0x30:R dyld!start+0x1ce:R ...
[42 Shop [17], 9 of 9 samples] Cart!wait+0x8`},
	"sample after a prefix with a number": {strings.ReplaceAll("\n"+sampleText, "\n", "\npid 5000 says "), sampleStacks},
	"spindump": {spindumpText, `
[0 Shop heaviest stack, 6 of 6 samples] Shop#+0x20 dyld+0x10=start:R
[42 Shop [17] DispatchQueue "main"(1), 6 of 9 samples] Shop#+0x20 dyld+0x10=start:R
[42 Shop [17] DispatchQueue "main"(1), 3 of 9 samples] Shop#+0x30=price {<patched truncated backtrace>} dyld+0x10=start:R ...
[44 Other [18], 1 of 1 samples] Other (GPU)+0x50:E 99999999-2222-3333-4444-555555555555#+0x40:R ...`},
})

// indentOf returns the indentation of a frame in a tree of up to 200 levels.
func indentOf(number int) string { return strings.Repeat("  ", 200-number) }

var _ = addPrinters(map[string]printer{
	"sample": {heading: "  50 Thread_41", topLast: true, module: appleImageLine, frame: func(n int, f trueFrame) string {
		return fmt.Sprintf("%s50 ???  (in %s)  load address %#x + %#x  [%#x]", indentOf(n), f.name(), f.base, f.offset(), f.address)
	}},
	"spindump": {heading: "  Thread 0x29    50 samples (1-50)", topLast: true, module: appleImageLine, frame: func(n int, f trueFrame) string {
		return fmt.Sprintf("%s50  ??? (%s + %d) [%#x]", indentOf(n), f.name(), f.offset(), f.address)
	}},
})
