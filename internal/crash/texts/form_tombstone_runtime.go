package texts

import (
	"cmp"
	"slices"
	"strings"

	"symkeep/internal/api"
)

// One crash may have more stacks than the tombstone's first. Before Android's runtime aborts, it logs its own dump of the threads. On an
// emulator that translates another architecture, a thread has a host stack and then a guest stack, which has the application's code.
//
// Sources: Android, debuggerd's tombstone_proto_to_text.cpp, and logs of "JNI DETECTED ERROR IN APPLICATION".

var (
	runtimeThread   = newForm(" prio=", `"(.*)" (?:daemon )?prio=\d+ `)
	runtimeThreadID = newForm("sysTid=", `sysTid=(\d{1,18})`)
	guestABI        = newForm("Guest architecture: ", `Guest architecture: ['‘](\w+)`)
	frameCount      = newForm(" total frames", `(?:^|\s)\d+ total frames$`)
	guestThread     = newForm("Guest thread ", `Guest thread information for tid: (\d{1,18})`)
)

func isRuntimeFrame(line string) bool { return strings.Contains(line, "native: #") }

func (t *tombstoneReader) runtimeContext(line string) bool {
	if m := runtimeThread.match(line); m != nil && !t.awaitsBacktrace() {
		t.start(m[1], 0)
	} else if m := runtimeThreadID.match(line); m != nil && !t.awaitsBacktrace() {
		t.start(t.next.Name, parseDecimal(m[1]))
	} else if m := guestABI.match(line); m != nil {
		t.guestABI = m[1]
	} else if m := guestThread.match(line); m != nil {
		t.start(guestName, parseDecimal(m[1]))
	} else if frameCount.match(line) != nil && t.open {
		t.endStack()
	} else {
		return false
	}
	return true
}

// awaitsBacktrace reports whether the line is between a tombstone's signal and its stack, where the abort message may quote a dump.
func (t *tombstoneReader) awaitsBacktrace() bool { return t.heading != nil && t.heading.Type != "" }

// addRuntimeFrame adds a frame of the runtime's dump, which begins a crash.
func (t *tombstoneReader) addRuntimeFrame(number int, f api.CrashFrame) {
	continuesDump := len(t.parts) > 0 && t.parts[len(t.parts)-1].awaitsAbort
	if !continuesDump && t.startsStack(number) {
		t.announce("", "")
	}
	t.add(number, f)
	t.parts[len(t.parts)-1].awaitsAbort = true
}

// joinRuntimeDump makes the tombstone whose stack comes next part of the current crash, if that is a dump of the same process.
func (t *tombstoneReader) joinRuntimeDump() {
	if len(t.parts) == 0 || !t.awaitsBacktrace() {
		return
	}
	p := &t.parts[len(t.parts)-1]
	if !p.awaitsAbort || !strings.HasPrefix(t.heading.Type, "SIGABRT") {
		return
	}
	dumped := t.crash.Threads[p.first:]
	hasIDs := t.next.ID != 0 && slices.ContainsFunc(dumped, func(thread api.CrashThread) bool { return thread.ID != 0 })
	if hasIDs && !slices.ContainsFunc(dumped, func(thread api.CrashThread) bool { return thread.ID == t.next.ID }) {
		return
	}
	p.awaitsAbort, p.info.Cause = false, api.Cause{} // the abort message is more reliable than the log
	if len(t.parts) == 1 {
		t.crash.Info.Cause = api.Cause{}
	}
	t.continueCrash()
}

const guestName = "guest"

// adoptGuestStack is called after the first frame of a stack. If that is the guest stack of the crashing thread, it becomes the crashing
// stack. In logcat it has no heading.
func (t *tombstoneReader) adoptGuestStack() {
	p, guest := &t.parts[len(t.parts)-1], t.lastThread()
	if p.info.Thread == nil {
		return
	}
	hostIndex, guestIndex := p.first+*p.info.Thread, t.last().thread
	host := t.crash.Threads[hostIndex]
	hasHeading := guest.Name == guestName && (guest.ID == host.ID || host.ID == 0 && guestIndex == hostIndex+1)
	followsHost := t.guestABI != "" && guest.Name == "" && guest.ID == 0 && guestIndex == hostIndex+1
	if hostIndex == guestIndex || !hasHeading && !followsHost {
		return
	}
	guest.Name, guest.ID = api.Shorten(strings.TrimSpace(host.Name+" ("+guestName+")")), cmp.Or(guest.ID, host.ID)
	p.info.Thread = new(guestIndex - p.first)
	if crashed := t.crash.Info.Thread; crashed != nil && *crashed == hostIndex {
		t.crash.Info.Thread, t.crash.System.CPU = new(guestIndex), api.CPUNames[t.guestABI]
	}
	t.guestABI = ""
}
