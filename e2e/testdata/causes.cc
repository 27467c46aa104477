// Ends in the way that its argument names. causes_test.go has the right cause of each.
#include <cassert>
#include <csignal>
#include <cstring>
#include <future>
#include <map>
#include <thread>
#include <unistd.h>

#define APART __attribute__((noinline))

namespace shop {
struct OutOfStock : std::runtime_error { using runtime_error::runtime_error; };
struct Full : std::runtime_error { Full() : runtime_error("unknown") {} const char *what() const noexcept { return "disk full"; } };
struct Declined { int code; std::string why; };
}
volatile int sink;
int *volatile pointer;
volatile size_t size = 64;

APART int price() { return std::map<int, int>().at(+sink); }
APART void ship() { char b[99]; snprintf(b, size, "no %s", "tea"); throw shop::OutOfStock(b); }
APART void promise() noexcept { ship(); }
APART void recurse() { recurse(); sink = 1; }
APART void smash() { char b[8]; memset(b, 'x', size); sink = b[sink]; }
APART void retry() { std::thread t(pause); }
APART void failInCatch(void (*end)()) { try { price(); } catch (std::exception &e) { void *volatile onStack = &e; end(); } }
APART void stop() { std::terminate(); } // in main, the compiler would merge this call with the one in ~thread
APART void giveUp(int) { abort(); }

void handle(int signal) {
  static char memory[1 << 16];
  stack_t stack{memory, 0, sizeof memory};
  struct sigaction action{};
  action.sa_handler = giveUp;
  action.sa_flags = SA_ONSTACK;
  sigaltstack(&stack, nullptr);
  sigaction(signal, &action, nullptr);
}

int main(int, char **v) {
  std::string how = v[1];
  assert(how != "assert");
  if (how == "free") { pointer = (int *)malloc(9); free(pointer); free(pointer); }
  if (how == "smash") smash();
  if (how == "thread") std::thread(price).join();
  if (how == "own") ship();
  if (how == "member") throw shop::Declined{1, "the card has expired"};
  if (how == "int") throw 7;
  if (how == "noexcept") promise();
  if (how == "rethrow") try { ship(); } catch (...) { sink = 1; throw; }
  if (how == "second") try { ship(); } catch (...) { price(); }
  if (how == "future") std::async(std::launch::async, price).get();
  if (how == "terminate-handler") { std::set_terminate(abort); price(); }
  if (how == "memory") pointer = (int *)operator new(-size);
  if (how == "catching") failInCatch(abort);
  if (how == "catch-terminates") failInCatch(std::terminate);
  if (how == "unjoined") try { ship(); } catch (...) { retry(); }
  if (how == "overridden") throw shop::Full();
  if (how == "caught") { try { price(); } catch (...) {} stop(); }
  if (how.find("handled-") == 0) { handle(SIGSEGV); handle(SIGFPE); handle(SIGALRM); how.erase(0, 8); }
  if (how.find("again-") == 0) { signal(SIGSEGV, [](int s) { signal(s, SIG_DFL); raise(s); }); how.erase(0, 6); }
  if (how == "raise") raise(SIGSEGV);
  if (how == "null") pointer[2] = 1;
  if (how == "wild") { pointer = (int *)0xdeadbeefdeadbeef; *pointer = 1; }
  if (how == "division") sink = 100 / sink;
  if (how == "overflow") recurse();
  if (how == "alarm") raise(SIGALRM);
  if (how == "kill") kill(getpid(), SIGABRT);
  if (how == "outside") { pid_t parent = getpid(); return fork() ? pause() : kill(parent, SIGABRT); }
  abort();
}
