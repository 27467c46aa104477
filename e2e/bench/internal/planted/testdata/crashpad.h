// Has the real Crashpad handler write a minidump when the program crashes. Debian ships the handler with Chromium, but not the client
// library, so this file defines the structures that the handler reads from the process. Without a URL, the handler uploads nothing.
#include <signal.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

struct Annotation { Annotation *next; const char *name, *value; uint32_t size; uint16_t type; };
struct AnnotationList { Annotation *end = &tail, head{&tail}, tail{}; } annotations;
struct CrashpadInfo {
	uint32_t signature = 0x43506164, size = sizeof(CrashpadInfo), version = 1, options[3] = {};
	void *unused[3] = {};
	AnnotationList *list = &annotations;
} crashpad_info __attribute__((used, visibility("hidden")));

// The handler finds crashpad_info through this ELF note.
asm(R"(.pushsection .note.crashpad.info, "a", %note
	.balign 4
	.long 9, 8, 0x4f464e49
	.asciz "Crashpad"
	.balign 4
	.quad crashpad_info - .
	.popsection)");

__attribute__((noinline)) void annotate(const char *name, const char *value) {
	const uint16_t string_type = 1;
	annotations.head.next = new Annotation{annotations.head.next, name, value, (uint32_t)strlen(value), string_type};
}

void write_minidump(int, siginfo_t *info, void *context) {
	struct { void *info, *context; int thread; } exception = {info, context, gettid()};
	const char *handler = "/usr/lib/chromium/chrome_crashpad_handler";
	char option[80];
	snprintf(option, sizeof option, "--trace-parent-with-exception=%p", &exception);
	prctl(PR_SET_PTRACER, getpid());
	if (vfork() == 0) {
		execl(handler, handler, "--database=db", "--no-periodic-tasks", "--annotation=channel=stable", option, nullptr);
		_exit(1);
	}
	wait(nullptr);
	_exit(1);
}

__attribute__((constructor)) void install_crashpad() {
	struct sigaction action = {};
	action.sa_sigaction = write_minidump;
	action.sa_flags = SA_SIGINFO;
	const int signals[] = {SIGABRT, SIGBUS, SIGFPE, SIGILL, SIGSEGV, SIGTRAP};
	for (int signal : signals) sigaction(signal, &action, nullptr);
}
