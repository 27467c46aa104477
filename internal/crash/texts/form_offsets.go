package texts

import (
	"strconv"
	"strings"

	"symkeep/internal/api"
	"symkeep/internal/sys/lazyre"
)

// Frames such as app.dll+0x1234, in a bare list or in the stack of a program that no other form knows. They have no ids. The lines around
// a frame show whether it belongs to a stack, and so whether its address follows a call.

var _ = register(&form{
	recognize:    containsAny("+"),
	rank:         rankUnknown,
	printsItself: true,
	first:        1,                                                                                             // or 0
	lineBreak:    newForm("#", `( +|^)#\d{1,4}:? +(?:0x|pc |<signal |\?\?\?\[|[\w:~]{3,} \(|\S+(?:\+| \+ )0x)`), // also for the known forms with such numbers
	damaged:      lazyre.New(`^0[xX][0-9a-fA-F]+$|[^\s<](?: ?\+| \+ )0[xX](?:$|[^0-9a-fA-F])|[(\[][^)\]]*\+ ?0[xX]\w*$|^(?:at|from) \S+$`),
	reader:       func(t *crashText) reader { return &offsetReader{crashText: t} },
})

type offsetReader struct {
	*crashText
	shape string // of the text in front of the module in the last frame
	hex   bool   // the numbers of this stack are hexadecimal
	stray int    // further lines with a bare address that are known to precede no frame
}

var (
	//	#01: ???[/opt/firefox/libxul.so +0x1234]
	fixStacksFrame = newForm(" +0x", `#(\d{1,6}): (.*)\[(.+) \+0x(HEX)\]`)
	// offsetFrame matches up to the end of the first app.dll+0x1234 or app!main+0x1a. Linux prints its own frames as name+0x1a/0x40.
	// Only the name of a template, an operator or a function with parameters or quotes may contain blanks.
	offsetFrame = newForm("+", `^(.*?[\pL\pN_+])(?:!([\w:~.$@?]+|[\w:~.$@?]*(?:[<(\x60]|operator).*?))?(?: +\+ |\+)0[xX](HEX)([/>]?)`)
	// onlyOffset matches a line that has nothing but one of these frames.
	onlyOffset   = newForm("+", `^\S+(?:\+| \+ )0[xX]HEX(?:\(\))?(?:\s+Unknown)?$`)
	offsetNumber = newForm("", `^(?:(?:.*\s)?(?:#|(?i:frame) #?)|[\[(] ?)?(\d[\da-f]{0,5})[\]:.)]?\s`)
	// addressLine matches a frame in no module, such as generated code or the target of a null pointer.
	addressLine = newForm("", `^((?:(?:#|(?i:frame) #?|[\[(] ?)?\d[\da-f]{0,5}[\]:.)]?\s+)?(?:(?:at|from|in|by) )?(?:(?:\?+|<?[Uu]nknown>?) ?)?[\[(]?)`+
		`(?:0[xX](HEX)|([0-9a-fA-F]{16}))[\])]?(?:\(\))?(?:\s+(?:in )?[<(\[]?(?:\?+|[Uu]nknown(?: module)?)[>)\]]?)?$`)
	// stackWords matches the text in front of a module that only the line of a stack has.
	stackWords    = lazyre.New(`^(?:at|from|in|by) $|\b(?:0x[0-9a-fA-F]{6}|[0-9a-fA-F]{12})`)
	walkerCrashed = newForm("(crashed)", `^Thread \d+ `)
	// walkerNote matches the lines that minidump_stackwalk prints below a frame.
	walkerNote = newForm("", `^(?:Found by: (.*)|(?:\w{1,3} = 0x[0-9a-f]+\s*)+)$`)
)

func (t *offsetReader) frame(line string) bool {
	if m := fixStacksFrame.match(line); m != nil {
		number, address := int(parseDecimal(m[1])), callersReturn
		if t.offsets == ReturnOffsets {
			address = allReturn
		}
		t.addAs(address, number, api.CrashFrame{Module: t.namedModule(m[3]), Offset: parseHex(m[4]), Function: strings.Trim(m[2], "? ")})
		return true
	}
	if t.within() && t.walkerNote(line) {
		return true
	}
	if !strings.Contains(line, "+") {
		return t.inSentences && t.bareAddress(line)
	}
	number := t.numberOf(line)
	inStack := number != noNumber && (t.within() || t.startsStack(number) && number <= 1 && !t.open)
	return (t.inSentences || inStack || onlyOffset.match(line) != nil) && t.offsetsIn(line, number)
}

// bareAddress reads a line with only an address, if it is adjacent to a stack.
func (t *offsetReader) bareAddress(line string) bool {
	m := addressLine.match(line)
	if m == nil {
		return false
	}
	number := t.numberOf(line)
	starts := t.startsStack(number)
	if (!t.within() || len(t.unread) > 0) && !t.precedesFrame() {
		return false
	}
	t.addAs(callersReturn, number, api.CrashFrame{Module: -1, Offset: parseHex(m[2] + m[3])})
	if frames := t.lastThread().Frames; starts || t.last().isList {
		t.last().isList = !t.isStack(number, m[1])
		frames[len(frames)-1].Return = false // or the next offset would count as interrupted
	}
	return true
}

// precedesFrame reports whether only bare addresses are between the current line and a frame with a module.
func (t *offsetReader) precedesFrame() bool {
	if t.stray > 0 {
		t.stray--
		return false
	}
	addresses := 0
	for line := range strings.SplitSeq(t.rest, "\n") {
		if line == "" {
			continue
		}
		if len(line) <= maxLine && offsetFrame.match(line) != nil {
			return true
		}
		if len(line) > maxLine || addressLine.match(line) == nil {
			break
		}
		addresses++
	}
	t.stray = addresses
	return false
}

func (t *offsetReader) context(line string) bool {
	found := walkerCrashed.match(line) != nil
	if found {
		t.endStack()
		t.crashes = true
	}
	return found
}

// walkerNote reads a line of minidump_stackwalk that says how it has found the last frame.
func (t *offsetReader) walkerNote(line string) bool {
	m := walkerNote.match(line)
	if m != nil && strings.Contains(m[1], "scan") {
		frames := t.lastThread().Frames
		frames[len(frames)-1].Guess = "the tool that printed the stack trace found this frame by scanning the stack"
		t.doubtCallers("derived from a guessed frame")
	}
	return m != nil
}

// numberOf returns the number of the frame in a line. WinDbg counts in hexadecimal, and most programs in decimal.
func (t *offsetReader) numberOf(line string) int {
	m := offsetNumber.match(line)
	if m == nil {
		return noNumber
	}
	hex := int(parseHex(m[1]))
	t.hex = t.within() && (t.hex || hex == t.number+1 && strings.ContainsAny(m[1], "abcdef"))
	if t.hex || strings.ContainsAny(m[1], "abcdef") {
		return hex
	}
	return int(parseDecimal(m[1]))
}

// offsetsIn reads a line with one or more frames.
func (t *offsetReader) offsetsIn(line string, number int) (found bool) {
	if _, outer, isInlined := strings.Cut(line, " [inlined in "); isInlined { // WinDbg's offset in an inlined call is useless
		line = outer
	}
	for {
		m := offsetFrame.match(line)
		if m == nil {
			return found
		}
		path := lastPath(m[1])
		before := strings.TrimSuffix(m[1], path)
		if m[4] != "" || isNumber(path) || isUnclosed(m[1], line[len(m[0]):]) || found && strings.Trim(before, " \t,;") != "" {
			return found
		}
		if len(t.stack(number)) >= api.MaxThreadFrames && number == noNumber { // a list of addresses, of which a node should cut off none
			t.endParagraph()
		}
		shape := digits().ReplaceAllString(strings.TrimLeft(before, " \t,;"), "0")
		t.addAs(t.meaning(number, before, shape), number, api.CrashFrame{Module: t.namedModule(path), Offset: parseHex(m[3]), Symbol: symbolOf(m[2]), Function: m[2]})
		t.last().isList = !t.isStack(number, before)
		line, number, found, t.shape = line[len(m[0]):], noNumber, true, shape
	}
}

// meaning returns the meaning of the next frame. before is the text in front of its module.
func (t *offsetReader) meaning(number int, before, shape string) meaning {
	switch {
	case t.offsets == ReturnOffsets:
		return allReturn
	case t.startsStack(number) || t.isStack(number, before):
		return callersReturn
	case shape != "" && shape == t.shape: // a stack, or a bare list in a log
		return likelyReturn
	}
	return likelyExact
}

// isStack reports whether a frame of the last stack, or the line above that stack, shows that it is no bare list.
func (t *offsetReader) isStack(number int, before string) bool {
	return number != noNumber || stackWords().MatchString(before) || stackHeading().MatchString(t.last().above)
}

// isUnclosed reports whether a line ends within the brackets around a frame, so that its offset may have lost digits.
func isUnclosed(before, after string) bool {
	return strings.LastIndexAny(before, "([") > strings.LastIndexAny(before, ")]") && strings.Trim(after, ".…") == ""
}

// isNumber reports whether a word is an address or a token, as in 0x6000001+0x5.
func isNumber(word string) bool {
	_, err := strconv.ParseUint(word, 0, 64)
	return err == nil
}
