// This program crashes in the way that its argument names, and prints the stack from its signal handler.
#define _GNU_SOURCE
#include <assert.h>
#include <dlfcn.h>
#include <execinfo.h>
#include <pthread.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define APART __attribute__((noinline))

volatile int sink;
int *volatile nowhere;

static void print_stack(int number)
{
    void *frames[256];
    int n = backtrace(frames, 256);
    for (int i = 0; i < n; i++) {
        Dl_info in;
        dladdr(frames[i], &in);
        dprintf(1, "%lx %lx %lx %s %s\n", (long)frames[i], (long)in.dli_fbase, (long)in.dli_saddr, in.dli_sname ? in.dli_sname : "-", in.dli_fname);
    }
    _exit(0);
}

static APART int price(int *p) { return *p; }
static APART void checkout(void) { sink = price(nowhere); }
static APART void check(void) { assert(nowhere); }
static APART int compare(const void *a, const void *b) { checkout(); return sink; }
static APART void *work(void *unused) { checkout(); return NULL; }

static APART void descend(int depth)
{
    if (depth)
        descend(depth - 1);
    checkout();
}

int main(int argc, char **argv)
{
    int items[4] = {0};
    pthread_t worker;
    signal(SIGSEGV, print_stack);
    signal(SIGABRT, print_stack);
    if (!strcmp(argv[1], "abort"))
        check();
    if (!strcmp(argv[1], "callback"))
        qsort(items, 4, sizeof *items, compare);
    if (!strcmp(argv[1], "thread") && !pthread_create(&worker, NULL, work, NULL))
        pthread_join(worker, NULL);
    descend(strcmp(argv[1], "recursion") ? 0 : 70);
    return 1;
}
