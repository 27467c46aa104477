package texts

import (
	"slices"
	"strings"

	"symkeep/internal/api"
	"symkeep/internal/crash/cause"
	"symkeep/internal/crash/loaded"
	"symkeep/internal/sys/lazyre"
)

// The native frames in the file hs_err_pid.log of the Java VM, and the top frame that it prints on the terminal. They count from the base
// of a module, and have no ids.
//
// Source: Oracle, "Troubleshooting Guide", appendix "Fatal Error Log".

var _ = register(&form{
	recognize: hasLine(javaNative),
	rank:      rankVariant,
	reader:    func(t *crashText) reader { return &javaReader{crashText: t} },
	address:   callersReturn,
	lineBreak: newForm("+0x", `( +|^)(?:(?:# +)?[CV] +\[\S+\+0x|[jJv] +(?:~|\d+%? |\S+\(\S*\)\S)|(?:Native|Java) frames:)`),
	damaged:   lazyre.New(`^[CVvjJ]  ?[\[0~\w]\S*[+.:]|^[CV]  `),
})

// guessSkipped marks the first frame after those of the system, which would otherwise be shown as the place of the crash.
const guessSkipped = "frames may be missing above this one"

type javaReader struct {
	*crashText
	inJava   bool     // within the list Java frames, which has no native code
	compares bool     // that list follows native frames, and has not ended
	methods  []string // of Java among the native frames, which that list has not repeated yet
}

var (
	//	C  [libshop.so+0x1106]  price+0x6
	//	V  [libjvm.so+0x8a1b2c]  JavaCalls::call_helper(JavaValue*)+0x2f5  (javaCalls.cpp:415)
	//	C  0x00007f0000004000
	javaNative = newForm("0x", `(?:^|\s)(# +)?([CV]) +(?:\[(.+?)\+0x(HEX)\](?: +(.+?)(?:\+0x[0-9a-f]+)?(?: +\(\S+:\d+\))?)?|0x([0-9a-f]{8,16}))$`).withAny("C ", "V ")
	//	j  Shop.main([Ljava/lang/String;)V+0
	//	J 42 c2 Shop.run()V (9 bytes) @ 0x00007f0000001234 [0x00007f0000001200+0x0000000000000034]
	//	v  ~StubRoutines::call_stub
	javaManaged = newForm(" ", `(?:^|\s)(?:[jJA] +(?:\d+%? +)?(?:[cC][12] |jvmci )? *([\w$.<>/+]+)\(\S*\)\S|v +(~\S+|blob))`)
	javaCause   = newForm(" at pc=0x", `# +(\w+) \(0x[0-9a-f]+\) at pc=0x`)
	javaThread  = newForm("Current thread (", `Current thread \(\w+\):\s+\w+(?: "+(.*?)"+ )?.*?\bid=(\d{1,18})`)
	javaLibrary = lazyre.New(`^(?:lib)?(?:jvm|jli|java)\.(?:so|dll|dylib)$`)
)

func (t *javaReader) frame(line string) bool {
	m := javaNative.match(line)
	if m == nil {
		return (t.within() || t.inJava) && t.managed(line)
	}
	if t.inJava || m[1] != "" && strings.Contains(t.peek(), "Native frames:") {
		return true
	}
	f := api.CrashFrame{Module: -1, Offset: parseHex(m[4] + m[6]), Function: m[5]}
	if m[3] != "" {
		from := loaded.Module{Name: m[3], Path: m[3], Vendor: loaded.IsVendorModule(m[3]) || javaLibrary().MatchString(m[3])}
		f.Module = t.moduleIndex(from, 0, 0)
	}
	stack := t.stack(noNumber)
	maySkip := len(stack) > 0 && t.maySkipCaller(stack[len(stack)-1])
	if maySkip && t.inLibc(stack[len(stack)-1]) { // unless libc has started the thread
		if maySkip = t.maySkipCaller(f) && !t.inLibc(f); maySkip {
			f.Guess = guessSkipped
		}
	}
	t.add(noNumber, f)
	if maySkip {
		t.cutOff("the JVM unwinds with frame pointers, so it skips the caller of any function that does not use them")
	}
	if m[1] != "" {
		t.cutOff("the input contains only the top frame: use hs_err_pid.log for the full stack trace")
		t.endStack()
	}
	return true
}

// maySkipCaller reports whether a frame is in a library for Linux that may have been compiled without frame pointers.
func (t *javaReader) maySkipCaller(f api.CrashFrame) bool {
	return t.outsideVM(f) && strings.Contains(t.crash.Modules[f.Module].Name, ".so")
}

func (t *javaReader) outsideVM(f api.CrashFrame) bool {
	return f.Module >= 0 && !javaLibrary().MatchString(t.crash.Modules[f.Module].Name)
}

// managed reads a frame of Java.
func (t *javaReader) managed(line string) bool {
	m := javaManaged.match(line)
	if m == nil {
		return false
	}
	if t.inJava {
		t.compareMethod(m[1])
		return true
	}
	frames := t.lastThread().Frames
	last, f := frames[len(frames)-1], api.CrashFrame{Module: -1, Function: m[1] + m[2]}
	if m[1] != "" && t.outsideVM(last) && !strings.Contains(last.Function, "Java_") {
		t.cutOff("the native function called from Java may be missing, because the JVM can unwind only code that uses frame pointers")
		if t.crash.Modules[last.Module].Vendor {
			f.Guess = guessSkipped
		}
	}
	if m[1] != "" {
		t.methods = append(t.methods, m[1])
	}
	t.add(noNumber, f)
	return true
}

// compareMethod checks that the next method of the list Java frames is also the next one among the native frames.
func (t *javaReader) compareMethod(name string) {
	switch {
	case name == "" || !t.compares:
	case len(t.methods) > 0 && t.methods[0] == name:
		t.methods = t.methods[1:]
	default:
		t.cutOff("the native stack trace omits " + name + ", which is listed under Java frames")
	}
}

func (t *javaReader) context(line string) bool {
	if strings.HasPrefix(line, "siginfo: ") { // it follows the stack
		t.compares = false
		t.setCause(cause.FromJavaSignal(line))
		return false
	}
	if m := javaCause.match(line); m != nil {
		t.setReason(m[1], "")
		t.inJava = false
	} else if m := javaThread.match(line); m != nil {
		t.start(m[1], parseDecimal(m[2]))
	} else if strings.Contains(line, "Native frames:") {
		t.endStack()
		t.inJava, t.methods = false, nil
	} else if strings.Contains(line, "Java frames:") {
		t.startJava()
	} else if t.within() && (strings.Contains(line, "...<more frames>...") || strings.Contains(line, "[error occurred during error reporting")) {
		t.cutOff("the JVM printed only the top frames")
	} else {
		return false
	}
	return true
}

// startJava checks that the native frames have reached the frames of Java.
func (t *javaReader) startJava() {
	isManaged := func(f api.CrashFrame) bool { return f.Module < 0 && f.Function != "" }
	t.compares = !t.inJava && len(t.stacks) > 0 && t.last().form == t.form
	if t.compares && !slices.ContainsFunc(t.lastThread().Frames, isManaged) {
		t.cutOff("the JVM stopped before reaching the Java frames, because it can unwind only code that uses frame pointers")
	}
	t.endStack()
	t.inJava = true
}
