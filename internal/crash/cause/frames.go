package cause

import (
	"cmp"
	"slices"
	"strings"

	"symkeep/internal/api"
)

// This file finds the functions with which runtimes end a program.

// functions returns a rule for the names in a list, which blanks separate. A name may have parameters, or a suffix such as .cold.
func functions(kind api.CauseKind, list string) rule {
	return newRule(kind, `^(?:__GI_)?(?:`+strings.Join(strings.Fields(list), "|")+`)(?:$|[(<.@ ]|::h[0-9a-f]{16})`)
}

// reporters never return. The first rule that matches a frame counts, because the general functions serve the special ones.
var reporters = []rule{
	functions(api.CauseSmashedStack, `__stack_chk_fail(?:_local)? __report_gsfailure`),
	functions(api.CauseCorruptHeap, `malloc_printerr __malloc_assert malloc_zone_error RtlpHeapHandleError RtlpLogHeapFailure scudo::reportInvalidChunkState`),
	functions(api.CauseOutOfMemory, `std::__throw_bad_alloc __scrt_throw_std_bad_alloc (?:alloc::alloc::)?handle_alloc_error (?:std::alloc::)?rust_oom qBadAlloc`),
	functions(api.CauseAssertion, `__assert_(?:fail|perror_fail|rtn) __assert2 _w?assert std::__glibcxx_assert_fail qt_assert(?:_x)? g_assertion_message\w*
		boost::assertion_failed(?:_msg)? _PyObject_AssertFailed`),
	functions(api.CausePanic, `core::panicking::panic\w* std::panicking::(?:rust_)?panic_with_hook rust_panic runtime\.(?:fatalpanic|fatalthrow)
		(?:Swift\.)?_assertionFailure Swift\sruntime\sfailure: _?Py_FatalError\w* QMessageLogger::fatal jni_FatalError JNIEnv_::FatalError`),
}

var (
	thrower = functions(api.CauseException, `__cxa_(?:throw|rethrow|call_terminate) __clang_call_terminate __gxx_personality_\w+
		std::(?:\w+::)?rethrow_exception _CxxThrowException objc_exception_(?:re)?throw`)
	terminator  = functions(api.CauseException, `(?:std::|__cxxabiv1::)?(?:__)?terminate`)
	operatorNew = functions(api.CauseOutOfMemory, `operator\snew(?:\[\])?`)
	allocator   = functions(api.CauseCorruptHeap, `(?:__libc_|_int_)?(?:malloc|free|realloc|calloc) malloc_consolidate unlink_chunk tcache_get`)
	goThrow     = functions(api.CauseStackOverflow, `runtime\.throw`)
	goGrowth    = functions(api.CauseStackOverflow, `runtime\.newstack`)
)

// maxFrames bounds the frames of a runtime and of the handlers that it calls.
const maxFrames = 32

// A call is a frame, or a function that was inlined into one.
type call struct {
	name    string
	guessed bool
}

func (r rule) matches(c call) bool { return c.name != "" && r.pattern().MatchString(c.name) }

func (c call) proves(kind api.CauseKind) api.Cause {
	if c.guessed {
		return api.Cause{Kind: kind, Guess: "the frame that shows it is a guess"}
	}
	return api.Cause{Kind: kind}
}

func fromFrames(frames []api.Frame, info api.CrashInfo) api.Cause {
	var calls []call
	for _, f := range frames[:min(len(frames), maxFrames)] {
		guessed := f.Guess != "" || f.Trust == api.TrustScan || len(f.Folded) > 0
		for _, p := range f.Inlines {
			calls = append(calls, call{p.Function, guessed})
		}
		calls = append(calls, call{cmp.Or(f.Function, f.Export), guessed})
	}
	if len(calls) > 0 && anyFault().MatchString(info.Type) && allocator.matches(calls[0]) {
		return api.Cause{Kind: api.CauseCorruptHeap, Guess: "the allocator has crashed, but has not reported why"}
	}
	if i := slices.IndexFunc(calls, goGrowth.matches); i > 0 && goThrow.matches(calls[i-1]) {
		return calls[i].proves(api.CauseStackOverflow)
	}
	for _, r := range reporters {
		if i := slices.IndexFunc(calls, r.matches); i >= 0 {
			return calls[i].proves(r.kind)
		}
	}
	i := slices.IndexFunc(calls, thrower.matches)
	switch {
	case i < 0 || !slices.ContainsFunc(calls[:i], terminator.matches) && !strings.Contains(info.Type, "ABRT"): // a catch block may run above its throw
		return api.Cause{}
	case i+1 < len(calls) && operatorNew.matches(calls[i+1]):
		return calls[i+1].proves(api.CauseOutOfMemory)
	}
	return calls[i].proves(api.CauseException)
}

func isInterrupted(frames []api.Frame) bool {
	return slices.ContainsFunc(frames, func(f api.Frame) bool { return f.Interrupted && f.Guess == "" })
}
