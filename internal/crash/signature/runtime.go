package signature

import (
	"slices"
	"strings"

	"symkeep/internal/api"
	"symkeep/internal/sys/lazyre"
)

// This file decides whether a function is own code. Runtimes may be linked into the program, so its module does not always say.
// A doubtful function counts as own code, because skipping it could merge the crashes of two causes.

// whole returns an expression that matches a text which is one of the alternatives. Blanks separate them.
func whole(alternatives string) lazyre.Regexp {
	return lazyre.New(`^(?:` + strings.Join(strings.Fields(alternatives), "|") + `)$`)
}

var (
	// runtimeModule matches libraries that are no own code, even if a product ships and pushes them.
	runtimeModule = whole(`(?:ntdll|kernel32|kernelbase|user32|win32u|combase|rpcrt4|ucrtbased?|msvc[rp]\w+|vcruntime\w+|coreclr|clr)(?:\.dll)?
		lib(?:c|m|dl|rt|pthread|winpthread|stdc\+\+|c\+\+(?:abi|_shared)?|gcc_s\w*|unwind|[altm]san|ubsan|objc|swift(?:core|_\w+)|coreclr|art)(?:-[\d.]+)?(?:\.\w)?\.(?:so|dll|dylib)[.\d]*
		(?:lib)?clang_rt\..* ld-(?:linux|musl).* libsystem_.* libdyld\.dylib dyld (?:lib)?std-[0-9a-f]{16}\..*`)

	// runtimeFunction matches functions of C, C++, sanitizers, Rust, Swift, Objective-C and .NET, and of libraries that report crashes.
	runtimeFunction = whole(`__.* <?std::.* stdext::.* operator\s(?:new|delete).* abort raise gsignal terminate _w?assert _purecall _invoke_watson
		_invalid_parameter.* _CxxThrowException _Unwind_.* _start invoke_main w?(?:main|WinMain)CRTStartup _sigtramp <signal\shandler\scalled>
		rust_(?:panic\w*|begin_unwind|oom) core::panicking::.* panic_(?:abort|unwind)::.*
		_?swift_.* swift::.* Swift[.\s].* _?\$s[sS].* _assertionFailure _fatalErrorMessage objc_(?:exception_\w+|msgSend\w*|terminate)
		System\..* Microsoft\.(?:AspNetCore|Extensions)\..*
		google::(?:LogMessage|glog_internal|logging_).* absl::.*(?:log_internal|raw_log).* logging::(?:LogMessage|Check\w*Error).*
		google_breakpad::.* crashpad::.* boost::(?:throw_exception|assertion_failed\w*) qt_assert\w* qAbort QMessageLogger::fatal`)

	// linelessFunction matches functions of runtimes whose names a program may use too. Own functions have a source file.
	linelessFunction = whole(`_(?:int|IO|dl|nl|itoa)_.* malloc\w* [cm]?free calloc realloc sysmalloc munmap_chunk unlink_chunk tcache_\w+ \w*printf\w*
		mem(?:cpy|move|set|cmp|chr) str(?:n?len|n?cpy|n?cmp|n?cat|r?chr|dup|str) f?puts f(?:read|write|close|flush) qsort\w* msort_with_tmp
		t?g?kill pthread_\w+ start_thread clone3? <?(?:core|alloc)::.*`)

	// goFunction matches the packages of Go that raise panics for their callers.
	goFunction = whole(`(?:runtime|internal|sync|syscall|reflect|os|log|fmt|sort|slices|maps|strings|bytes|testing)[./].*`)

	// runtimeFolders are parts of the paths of source files, in lower case and with slashes.
	runtimeFolders = []string{"/usr/include/", "/include/c++/", "/sysdeps/", "/libstdc++-v3/", "/libsanitizer/", "/compiler-rt/", "/vc/tools/msvc/",
		"/vctools/crt/", "minkernel/crts/", "/windows kits/", "/mingw-w64-crt/", "mingw32/include/", "/mingw-w64/include/", "/rustc/", "/rustc-1.", "library/core/src/", "library/std/src/",
		"library/alloc/src/", "./malloc/", "./nptl/", "./libio/", "./stdio-common/"}

	// dispatcher matches functions of runtimes that call handlers. All calls above one of them follow from the crash.
	dispatcher = whole(`(?:__GI_)?(?:abort|raise) (?:std::)?terminate __cxa_(?:re)?throw _CxxThrowException __assert_fail __restore_rt _sigtramp
		__kernel_rt_sigreturn <signal\shandler\scalled> KiUserExceptionDispatch(?:er)? UnhandledExceptionFilter _invalid_parameter.* _purecall
		std::panicking::(?:rust_)?panic_with_hook core::panicking::panic_fmt runtime\.(?:gopanic|sigpanic|sigtramp) objc_exception_throw
		__asan_report_.* __asan::Report.* __ubsan_handle_.* __sanitizer::Die`)

	// rethrow matches the functions that throw an exception again, so that the stack no longer shows its origin.
	rethrow = whole(`__cxa_rethrow\w* std::(?:__\w+::)?(?:rethrow_exception|(?:shared_)?future::get|_Rethrow_future_exception) __ExceptionPtrRethrow`)

	// outOfMemory matches the functions with which runtimes report that an allocation has failed.
	outOfMemory = whole(`std::(?:__\w+::)?__throw_bad_alloc __scrt_throw_std_bad_alloc alloc::alloc::handle_alloc_error (?:std::alloc::)?rust_oom`)

	// ownHandler matches the usual names of own functions that only end the program.
	ownHandler = whole(`(?i:(?:.*[:.])?(?:die|panic|fatal(?:_?error)?|(?:assert(?:ion)?|check)_?fail(?:ed|ure)?|on_?(?:abort|terminate)))
		(?i:.*(?:abort|assert|crash|panic|terminate)_?(?:handler|hook)) .*ThrowHelper\..*`)

	// fault matches the reasons of crashes that an instruction has caused, and no call of abort or raise.
	fault    = lazyre.New(`\b(?:SEGV|BUS|FPE)_|SI_KERNEL|ACCESS_VIOLATION|DIVIDE_BY_ZERO|EXC_BAD_ACCESS|EXC_ARITHMETIC`)
	overflow = lazyre.New(`(?i)stack[-_ ]?overflow|^runtime\.newstack$`)
)

// IsOwn reports whether a module is neither a part of the system nor a runtime. A module in a folder of the system is own code if a
// product has pushed it.
func IsOwn(m api.CrashModule, answer api.StackModule) bool {
	otherBuild := answer.MissingSymbols && answer.Why != nil && !answer.Why.Vendor
	return !m.System && (!m.Vendor || answer.Pushed || otherBuild) && !runtimeModule().MatchString(strings.ToLower(m.Name))
}

// isRuntime reports whether a function with a plainName belongs to a runtime or a standard library.
func isRuntime(name, file string) bool {
	file = plainPath(file)
	return runtimeFunction().MatchString(name) || goFunction().MatchString(name) || file == "" && linelessFunction().MatchString(name) ||
		strings.HasSuffix(file, ".s") && strings.Contains(file, "runtime/") ||
		slices.ContainsFunc(runtimeFolders, func(folder string) bool { return strings.Contains(file, folder) })
}

// plainPath returns a path in lower case and with slashes.
func plainPath(file string) string { return strings.ToLower(strings.ReplaceAll(file, `\`, "/")) }
