#include <pthread.h>
#include "_cgo_export.h"

int *volatile nowhere;
volatile int calls;

__attribute__((noinline)) void store_in_c(void) { *nowhere = 1; }

__attribute__((noinline)) void call_back(int how) {
	volatile char *needs_frame_pointer = __builtin_alloca(calls + 1);
	calledBack(how);
	calls += *needs_frame_pointer;
}

static void *run(void *unused) {
	call_back(2);
	return unused;
}

void call_back_in_thread(void) {
	pthread_t thread;
	pthread_create(&thread, 0, run, 0);
	pthread_join(thread, 0);
}
