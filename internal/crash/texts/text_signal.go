package texts

import (
	"cmp"
	"slices"
	"strings"

	"symkeep/internal/api"
	"symkeep/internal/crash/loaded"
	"symkeep/internal/sys/lazyre"
)

// This file finds the frames that a signal or an exception has interrupted. Their addresses follow no call. Such a frame comes after the
// trampoline, which is the code to which a signal handler returns.

var (
	trampolineName = lazyre.New(`^(?:__restore(?:_rt)?|\w*_sigreturn|__default_(?:rt_)?sa_restorer|<signal handler called>|KiUserExceptionDispatch\w*)(?:$|[ (+])`)
	// libcName matches the libraries that have the trampoline. Before glibc 2.34, programs with threads use that of libpthread.
	libcName = lazyre.New(`^(?:lib(?:c|pthread)(?:\.so[.\d]*|-[.\d]+\.so)|(?:ld-|libc\.)musl-.*)$`)
)

// maxHandlerFrames is the number of frames that a signal handler usually needs to print a stack.
const maxHandlerFrames = 6

func (t *crashText) inLibc(f api.CrashFrame) bool {
	return f.Module >= 0 && libcName().MatchString(t.crash.Modules[f.Module].Name)
}

// isAppleTrampoline reports whether a frame may be _sigtramp. Apple's tools follow the frame pointers through it, and so skip the
// interrupted instruction.
func (t *crashText) isAppleTrampoline(f api.CrashFrame) bool {
	return f.Function == "_sigtramp" || f.Function == "" && f.Return && f.Module >= 0 && t.crash.Modules[f.Module].Name == "libsystem_platform.dylib"
}

// markSignals corrects the meaning of the addresses around each trampoline of a stack.
func (t *crashText) markSignals(s *textStack) {
	all := t.crash.Threads[s.thread].Frames
	var frames []*api.CrashFrame
	afterLoss := map[*api.CrashFrame]bool{}
	for i := range all {
		if all[i].Text == "" {
			frames = append(frames, &all[i])
		}
	}
	for _, i := range s.afterLoss {
		afterLoss[&all[i]] = true
	}
	found := false
	for i := 1; i < len(frames); i++ {
		f, trampoline := frames[i], frames[i-1]
		if t.isAppleTrampoline(*trampoline) {
			thread := &t.crash.Threads[s.thread]
			f.Either, thread.Incomplete = true, cmp.Or(thread.Incomplete, "the function that was interrupted by the signal may be missing after _sigtramp")
		}
		if !f.Return {
			continue
		}
		address := t.afterTrampoline(frames, i)
		if afterLoss[f] && address != allReturn { // the lost frame probably is the interrupted one
			address, found = likelyReturn, true
		}
		switch address {
		case exact:
			f.Return, f.Either, found = false, false, true
			trampoline.Return = trampoline.Return && strings.HasPrefix(trampoline.Function, "KiUser") // Windows calls its handlers
		case likelyExact:
			f.Return, f.Either, found = false, true, true
		case likelyReturn:
			f.Either = true
		default:
		}
	}
	switch {
	case !s.form.printsItself || len(frames) == 0:
	case found && !frames[0].Return && t.isHandler(frames):
		frames[0].Return, frames[0].Either = true, s.form.rank == rankUnknown
	case !found && s.signaled && s.form.address == allReturn:
		t.markHiddenSignal(frames)
	case len(frames) == 2 && !frames[0].Return && t.inLibc(*frames[1]) && frames[1].Offset%16 == 0: // the text may end at the trampoline
		frames[0].Either = true
	}
	for _, i := range s.afterLoss { // the lost frame may be the trampoline
		if found || !all[i].Return || i > 0 && t.namesOwnModule(all[i-1].Text, all[i]) {
			continue
		}
		all[i].Either = true
		if s.form.printsItself && !frames[0].Return && slices.Contains(frames[:min(len(frames), 4)], &all[i]) { // the top may be a handler
			frames[0].Either = true
		}
	}
}

// isHandler reports whether the top frame of a stack with a trampoline belongs to the handler, and is not the trampoline itself.
func (t *crashText) isHandler(frames []*api.CrashFrame) bool {
	return !t.inLibc(*frames[0]) && !trampolineName().MatchString(frames[0].Function)
}

var mentionsSignal = containsAny("SIG", "ignal", "egmentation", "egfault")

// markHiddenSignal marks the frames that a signal may have interrupted, in a stack that shows no trampoline. Either the handler has
// omitted the first frames, or the program is linked statically.
func (t *crashText) markHiddenSignal(frames []*api.CrashFrame) {
	n := maxHandlerFrames
	if slices.ContainsFunc(frames, func(f *api.CrashFrame) bool { return t.inLibc(*f) }) {
		n = 1
	}
	for _, f := range frames[:min(n, len(frames))] {
		f.Either = true
	}
}

// namesOwnModule reports whether a damaged line has the module of a frame, and that module has no trampoline.
func (t *crashText) namesOwnModule(line string, f api.CrashFrame) bool {
	return f.Module >= 0 && !t.crash.Modules[f.Module].Vendor && t.crash.Modules[f.Module].Name != "" && strings.Contains(line, t.crash.Modules[f.Module].Name)
}

// afterTrampoline returns the meaning of a caller's address, which depends on whether the frame in front of it is a trampoline.
//
// The trampoline of glibc for x64 has no exported name, but it starts at a multiple of 16, and its handler is outside libc. Functions of
// libc that call back look the same in one of 16 cases. The handler may have omitted its own frames.
func (t *crashText) afterTrampoline(frames []*api.CrashFrame, i int) meaning {
	f, before := *frames[i], *frames[i-1]
	switch {
	case trampolineName().MatchString(before.Function), i > 1 && before.Module >= 0 && loaded.VDSO[t.crash.Modules[before.Module].Name]:
		return exact
	case !t.inLibc(before) || i > 1 && t.inLibc(*frames[i-2]) || !before.Return || isOuter(f) || isOuter(before):
		return allReturn
	case before.Function != "" && !slices.Contains(nearTrampoline, before.Function), t.inLibc(f) && i == len(frames)-1:
		return allReturn
	case before.Offset%16 != 0 && t.inLibc(f):
		return allReturn
	case before.Offset%16 != 0: // other processors
		return likelyReturn
	case t.inLibc(f) || i > maxHandlerFrames:
		return likelyExact
	}
	return exact
}

// nearTrampoline has the exported functions in front of the trampoline. Some producers name an address after the nearest export.
var nearTrampoline = []string{"killpg", "__sigaction", "sigaction", "funlockfile", "_L_unlock_13"}
