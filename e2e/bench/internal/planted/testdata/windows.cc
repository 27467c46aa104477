// A program for the runtime of MSVC that writes its own dump. It needs no headers of Microsoft, and finds a bug among its exports.
#define APART __attribute__((noinline))
#define BUG(name, cause) extern "C" __declspec(dllexport) APART void name()
extern "C" {
char *GetCommandLineA(), *strrchr(const char *, int);
void *SetUnhandledExceptionFilter(long (*)(void *)), *GetModuleHandleA(char *), *GetProcAddress(void *, char *), *GetCurrentProcess();
void *CreateFileA(const char *, unsigned, int, void *, int, int, void *), *CreateThread(void *, long long, int (*)(void *), void *, int, void *);
int GetCurrentThreadId(), GetCurrentProcessId(), TerminateProcess(void *, int), Sleep(int);
int MiniDumpWriteDump(void *, int, void *, int, void *, void *, void *);
void qsort(void *, long long, long long, int (*)(const void *, const void *));
}
void *type_info_table __asm__("??_7type_info@@6B@");
volatile int sink, zero;
int *volatile nil;

struct OutOfStock { int item; };
struct CardRefused { int code; };
APART int by_price(const void *, const void *) { return *nil; }
BUG(show_price, null) { sink = nil[1]; }
BUG(show_tax, division) { sink = 1900 / zero; }
BUG(sort_cart, null) { int items[3] = {}; qsort(items, 3, 4, by_price); sink++; }
BUG(take_item, exception) { throw OutOfStock{7}; }
BUG(take_card, exception) { throw CardRefused{51}; }

struct __attribute__((packed)) { int thread; void *pointers; int remote; } failure;

int write_dump(void *) {
	int full_memory = **(unsigned **)failure.pointers == 0xe06d7363 ? 2 : 0; // has the type of an exception, but takes long
	MiniDumpWriteDump(GetCurrentProcess(), GetCurrentProcessId(), CreateFileA("core", 1 << 30, 0, 0, 2, 0, 0), full_memory, &failure, 0, 0);
	return TerminateProcess(GetCurrentProcess(), 1);
}

long filter(void *pointers) {
	failure = {GetCurrentThreadId(), pointers};
	CreateThread(0, 0, write_dump, 0, 0, 0);
	return Sleep(-1);
}

int main() {
	SetUnhandledExceptionFilter(filter);
	((void (*)())GetProcAddress(GetModuleHandleA(0), strrchr(GetCommandLineA(), ' ') + 1))();
	return sink;
}
