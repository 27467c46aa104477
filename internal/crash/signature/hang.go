package signature

import (
	"maps"
	"slices"
	"strings"

	"symkeep/internal/api"
	"symkeep/internal/sys/lazyre"
)

// This file computes the signature of a hang. The thread that terminates the program looks the same for every hang, so the signature is
// built from the other threads.

var (
	watchdog = lazyre.New(`(?i:watch_?dog|deadlock)|(?:Hang|(?:\b|_)hang)(?:$|[_A-Z])`)
	// watcher matches names that are also common outside watchdogs. They apply only if some thread is waiting for a lock.
	watcher      = lazyre.New(`(?i)watch|monitor|heartbeat|supervis|time_?out|stall(?:ed|_)|stuck`)
	lockFunction = lazyre.New(`(?i)mutex\w*(?:::|_)lock|lll_lock_wait|rwlock_\w*(?:rd|wr)lock|psynch_mutexwait|unfair_lock_lock|` +
		`(?:Enter|Wait(?:On|For))CriticalSection|AcquireSRWLock|^_Mtx_lock`)
)

// mayHang reports whether a crash could be a hang, in which case its signature depends on all threads.
func mayHang(info api.CrashInfo) bool {
	if isStopped(info) {
		return true
	}
	if fault().MatchString(info.Type) || overflow().MatchString(info.Type) {
		return false
	}
	// A watchdog terminates the program with abort, an assertion or a panic.
	return slices.Contains([]api.CauseKind{"", api.CauseAssertion, api.CausePanic}, info.Cause.Kind)
}

// isStopped reports whether the system or another process terminated the program, so that no thread is known to be at fault.
func isStopped(info api.CrashInfo) bool {
	return info.Cause.Kind == api.CauseHang || info.Cause.Kind == api.CauseOutsideSignal
}

// A waiter is a thread that may be involved in a hang, with its calls in application code.
type waiter struct {
	thread int
	own    []call
}

// waiters returns the threads that may be involved in a hang, one per distinct key and in a stable order. It skips the thread with the
// index except. If any threads are waiting for locks, it returns only those and sets locked, because the others are probably idle.
func (r *reader) waiters(except int) (list []waiter, locked bool) {
	const depth, maxThreads = 40, 1000
	found := map[string]waiter{}
	for i := range min(len(r.stacks.Threads), maxThreads) {
		calls := withoutHandlers(r.calls(i, depth), abortDepth)
		first := slices.IndexFunc(calls, call.isOwn)
		if i == except || first < 0 {
			continue
		}
		inFutexWait := first > 0 && waitsForMutex(r.registers(i))
		inLockFunction := slices.ContainsFunc(calls[:first], func(c call) bool { return lockFunction().MatchString(c.name) })
		waitsForLock := inFutexWait || inLockFunction
		if locked && !waitsForLock {
			continue
		}
		if waitsForLock && !locked {
			clear(found)
			locked = true
		}
		own := withoutReporters(filter(calls, call.isOwn))
		w := waiter{i, applicationCalls(own[sharedCalls(own, false):])}
		found[w.key()] = w
	}
	for _, key := range slices.Sorted(maps.Keys(found)) {
		list = append(list, found[key])
	}
	// Threads that run only a dependency, such as the workers of tokio, are idle.
	if !locked && slices.ContainsFunc(list, func(w waiter) bool { return w.own[0].origin == originApplication }) {
		list = slices.DeleteFunc(list, func(w waiter) bool { return w.own[0].origin == originDependency })
	}
	// The main thread often only waits for the others, so it comes last.
	if i := slices.IndexFunc(list, func(w waiter) bool { return w.own[len(w.own)-1].name == "main" }); i >= 0 {
		list = slices.Concat(list[:i], list[i+1:], list[i:i+1])
	}
	return list, locked
}

// key joins the names of the thread's top functions. It is an input of the signature ID.
func (w waiter) key() string {
	return strings.Join(names(firstDistinct(w.own, ownDepth, call.exactName), call.exactName), " < ")
}

// waitsForMutex reports whether a thread is blocked on a glibc mutex. It needs no symbols, because it checks the futex(2) arguments in the
// registers: FUTEX_WAIT_PRIVATE and the value 2.
func waitsForMutex(registers map[string]api.Hex) bool {
	const wait, contended = 128, 2
	onX64 := registers["rsi"] == wait && registers["rdx"] == contended
	onARM64 := registers["x1"] == wait && registers["x2"] == contended
	return onX64 || onARM64
}

// markHang decides whether the crash is a hang, and sets sig.Cause, sig.Guess and sig.Blocked accordingly. It returns the threads that
// make up the hang's signature, or nil for any other crash. own lists the non-runtime calls of the thread that terminated the program.
func (r *reader) markHang(sig *api.Signature, own []call) []waiter {
	info, except := r.crash.Info, sig.Thread
	if !mayHang(info) {
		return nil
	}
	isSnapshot := info.Thread == nil && len(r.stacks.Threads) > 1 && r.registers(0) != nil
	if isSnapshot || isStopped(info) {
		except = -1
	}
	list, locked := r.waiters(except)
	// A watchdog has a thread of its own, so a failed check on the main thread is an ordinary bug, whatever its function is called.
	onMainThread := slices.ContainsFunc(own, func(c call) bool { return c.name == "main" })
	isOrdinaryCheck := info.Cause.Kind != "" && onMainThread && !locked
	isWatchdog := func(c call) bool {
		hasClearName := !isOrdinaryCheck && watchdog().MatchString(c.name)
		hasVagueName := locked && info.Cause.Kind != api.CauseAssertion && watcher().MatchString(c.name)
		return r.rules.matches("watchdog", c.name) || hasClearName || hasVagueName
	}
	switch {
	case len(list) == 0:
	case info.Cause.Kind == api.CauseOutsideSignal:
		sig.Cause, sig.Guess = api.CauseOutsideSignal, "the signal was sent from outside the process, so the stack traces may not explain it"
	case except < 0:
		sig.Cause = api.CauseHang
		if !locked {
			sig.Guess = "no thread crashed or is waiting for a lock, so the signature uses all threads that run application code"
		}
	case slices.ContainsFunc(firstDistinct(own[sharedCalls(own, true):], ownDepth, call.stableName), isWatchdog):
		sig.Cause, sig.Guess = api.CauseHang, "a watchdog appears to have terminated the program, so the signature uses the other threads"
	}
	if sig.Cause != "" || locked {
		sig.Blocked = describeWaiters(list)
	}
	if sig.Cause == "" {
		return nil
	}
	return list
}

// describeWaiters lists the source locations at which the first few threads are waiting.
func describeWaiters(list []waiter) string {
	const most = 6
	var texts []string
	for _, w := range list[:min(len(list), most)] {
		texts = append(texts, describe(w.own[0].short()))
	}
	if len(list) > most {
		texts = append(texts, "others")
	}
	return strings.Join(texts, " and ")
}
