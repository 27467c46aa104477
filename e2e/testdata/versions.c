// Prints its stack in a signal handler. Each VERSION has its calls at other addresses.
#include <execinfo.h>
#include <signal.h>
#include <unistd.h>
#define APART __attribute__((noinline))

volatile int sink;
int *volatile nowhere;

void on_signal(int number) {
    void *frames[32];
    backtrace_symbols_fd(frames, backtrace(frames, 32), 2);
    _exit(1);
}
#if VERSION == 2
APART void audit(int n) { for (int i = 0; i < n; i++) sink += i * sink; }
#endif
APART void pay(int n) { *nowhere = n; sink++; }
APART void order(int n) { sink += n; pay(n); sink++; }
APART void serve(int n) { order(n); sink++; }

int main(int argc, char **argv) {
#ifndef __SANITIZE_ADDRESS__
    signal(SIGSEGV, on_signal);
#endif
    serve(argc);
    return sink;
}
