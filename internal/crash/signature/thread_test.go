package signature

import (
	"strings"
	"testing"

	"symkeep/internal/api"
)

func TestAbortOnAnotherThread(t *testing.T) {
	const abort, idle, aborting = "EXC_CRASH (SIGABRT)", "mach_msg2_trap app!main", "__abort_with_payload abort_with_payload app!record"
	for _, tt := range []struct {
		reason, blamed, other string
		want                  string
		isGuess               bool
	}{
		{abort, idle, aborting, "record", true},
		{abort, "app!draw app!main", aborting, "record", true},
		{abort, idle, "kevent app!poll", "main", true},
		{abort, "__pthread_kill abort app!pay", aborting, "pay", false},
		{"EXC_BAD_ACCESS (SIGSEGV)", "app!pay", aborting, "pay", false},
	} {
		info := api.CrashInfo{Type: tt.reason, Thread: new(0)}
		crash := &api.Crash{Info: info, Modules: []api.CrashModule{{Name: "app"}, {Name: "libsystem_kernel.dylib", System: true}}}
		s := &api.Stacks{Info: info, Modules: []api.StackModule{{Filename: "app", LoadedSymbols: true}, {Filename: "libsystem_kernel.dylib", MissingSymbols: true}}}
		for _, words := range []string{tt.blamed, tt.other} {
			var stack api.Stack
			for i, word := range strings.Fields(words) {
				f := api.Frame{Frame: i, Module: "libsystem_kernel.dylib", ModuleOffset: new(api.Hex(i))}
				name, isOwn := strings.CutPrefix(word, "app!")
				if f.Function = name; isOwn {
					f.Module = "app"
				}
				stack.Frames = append(stack.Frames, f)
			}
			s.Threads = append(s.Threads, stack)
		}
		if got := Of(crash, s); got.Frames[0] != tt.want || got.ThreadGuessed != tt.isGuess || (got.Guess != "") != tt.isGuess {
			t.Errorf("%+v: signature = %+v", tt, got)
		}
	}
}
