package texts

import (
	"strings"

	"symkeep/internal/errmsg"
	"symkeep/internal/render/remedy"
)

// An Android ANR ("application not responding") trace prints native frames as a tombstone does. Reading it as one would silently drop
// the Java frames, which usually show why the main thread is blocked.

var errANR = errmsg.New(nil, remedy.Say(`to symbolicate native frames, pass only the "#00 pc ..." lines of one thread`),
	`an Android ANR trace, which symkeep cannot read: the "main" thread's Java frames show where the app is blocked`)

// anrMainThread matches the heading in a trace from the device, such as `"main" prio=5 tid=1 Blocked`, and from the Play Console.
var anrMainThread = newForm(`"main" `, `"main" (?:prio=\d+ )?tid=\d+ \w`)

// isANR reports whether text is an Android ANR trace, as opposed to a crash that also lists Java threads.
func isANR(text string) bool {
	if !hasLine(anrMainThread)(text) {
		return false
	}
	// The Android runtime also lists its threads when it aborts.
	isCrash := hasLine(tombstoneCause)(text) || strings.Contains(text, "Runtime aborting") || strings.Contains(text, "JNI DETECTED ERROR")
	return !isCrash
}
