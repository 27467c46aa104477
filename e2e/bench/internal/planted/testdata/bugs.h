// BUG(name, cause) defines a function that crashes. The cause is the kind that its dump shows, or none. The parameter run is 0 or 1.
#define APART __attribute__((noinline))
#define BUG(name, cause) void name(int run); Bug bug_##name(#name, name); APART void name(int run)
#include <assert.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

volatile int sink, zero;
int *volatile nil;

struct Bug {
	static inline Bug *last;
	const char *name;
	void (*crash)(int);
	Bug *before;
	Bug(const char *name, void (*crash)(int)) : name(name), crash(crash), before(last) { last = this; }
};

#line 1 "main.cc"
APART void serve(const char *name, int run) {
	for (Bug *b = Bug::last; b; b = b->before)
		if (!strcmp(b->name, name)) b->crash(run);
}

int main(int, char **arg) {
	serve(arg[1], atoi(arg[2]));
	return sink;
}
