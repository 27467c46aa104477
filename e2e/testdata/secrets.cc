// Usage: SECRET=... secrets HOW ARGUMENT_SECRET FILE [CRASHPAD_HANDLER]
// Copies its secrets, and one from FILE, to local buffers of two threads, and crashes in pay.
#include <fcntl.h>
#include <pthread.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#ifdef __cplusplus
#include <stdexcept>
#endif

static char **arguments;
static int *volatile null;
static volatile int waiting;
static char signal_stack[1 << 16];

static void copy_secrets(char *buffer) {
  int length = sprintf(buffer, "%s %s ", getenv("SECRET"), arguments[2]);
  read(open(arguments[3], O_RDONLY), buffer + length, 64);
}

static void *wait_forever(void *unused) {
  char buffer[256];
  copy_secrets(buffer);
  waiting = 1;
  for (;;) pause();
}

static void abort_in_handler(int number) {
  char buffer[256];
  copy_secrets(buffer);
  abort();
}

// The handler gets no URL, so it only writes the dump.
static void run_crashpad(int number, siginfo_t *info, void *context) {
  struct { void *info, *context; int thread; } exception = {info, context, getpid()};
  char trace[80], annotation[128];
  sprintf(trace, "--trace-parent-with-exception=%p", &exception);
  sprintf(annotation, "--annotation=LOG_FATAL=%s", arguments[2]);
  prctl(PR_SET_PTRACER, getpid());
  if (fork() == 0) execl(arguments[4], arguments[4], "--database=db", "--no-periodic-tasks", trace, annotation, NULL);
  wait(NULL);
  _exit(1);
}

void pay(const char *how) {
  char buffer[256] = "";
  copy_secrets(buffer);
#ifdef __cplusplus
  if (strcmp(how, "throw") == 0) throw std::runtime_error(buffer);
#endif
  *null = 1;
}

int main(int count, char **values) {
  arguments = values;
  struct sigaction action = {};
  if (count > 4) {
    action.sa_sigaction = run_crashpad;
    action.sa_flags = SA_SIGINFO;
    sigaction(SIGABRT, &action, NULL);
  } else if (strcmp(values[1], "handler") == 0) {
    stack_t stack = {signal_stack, 0, sizeof signal_stack};
    sigaltstack(&stack, NULL);
    action.sa_handler = abort_in_handler;
    action.sa_flags = SA_ONSTACK | SA_SIGINFO;
    sigaction(SIGSEGV, &action, NULL);
  }
  pthread_t thread;
  pthread_create(&thread, NULL, wait_forever, NULL);
  while (!waiting) usleep(1000);
  pay(values[1]);
}
