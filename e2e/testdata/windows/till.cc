// Fails in the way that the last letter of its command line selects. It needs no headers of Microsoft.
#define NOINLINE __attribute__((noinline))
#define IMPORT extern "C" __declspec(dllimport)
IMPORT char *GetCommandLineA();
IMPORT void *SetUnhandledExceptionFilter(long (*)(void *));
IMPORT void *AddVectoredExceptionHandler(int, long (*)(void *));
IMPORT void RaiseException(unsigned, unsigned, unsigned, void *);
IMPORT void *CreateThread(void *, long long, unsigned (*)(void *), void *, int, void *);
IMPORT void *CreateEventA(void *, int, int, const char *);
IMPORT int SignalObjectAndWait(void *, void *, int, int);
IMPORT int WaitForSingleObject(void *, int);
IMPORT void qsort(void *, long long, long long, int (*)(const void *, const void *));
void *type_info_table __asm__("??_7type_info@@6B@");
volatile int sink;
int *volatile nowhere;
char mode;

namespace std {
class exception { // with the layout of Microsoft's
  const char *text;
public:
  exception(const char *text) : text(text) {}
  virtual const char *what() const { return text; }
};
}

namespace till {
template <class T> struct Refused : std::exception { using exception::exception; };

NOINLINE long wait_for_user(void *) { return 1 + SignalObjectAndWait(CreateEventA(0, 0, 0, "waits"), CreateEventA(0, 0, 0, 0), -1, 0); }
NOINLINE long fail_fast(void *) { __asm__ volatile("int $0x29" : : "c"(7)); return 0; } // as abort does
NOINLINE long resume(void *) { return -1; }

NOINLINE int price(volatile int *item) { sink = 0; return *item; }
NOINLINE int by_price(const void *, const void *) { return price(nowhere) + 1; }
NOINLINE void sort() { int items[3] = {}; qsort(items, 3, 4, by_price); sink = 1; }
NOINLINE void pay() { throw Refused<int>("card 4711"); }
NOINLINE void recover() { AddVectoredExceptionHandler(1, resume); RaiseException(0xe0000001, 0, 0, 0); sink = 2; }
NOINLINE void idle() { char remnants[6000]; __asm__ volatile("" : : "r"(remnants)); sink = wait_for_user(remnants); }

NOINLINE unsigned work(void *) {
  if (mode == 's') sort();
  if (mode == 'a') AddVectoredExceptionHandler(1, fail_fast);
  if (mode == 'a' || mode == 't') pay();
  recover();
  idle();
  return 0;
}
}

int main() {
  for (char *c = GetCommandLineA(); *c; c++) mode = *c;
  SetUnhandledExceptionFilter(till::wait_for_user);
  return 1 + WaitForSingleObject(CreateThread(0, 0, till::work, 0, 0, 0), -1);
}
