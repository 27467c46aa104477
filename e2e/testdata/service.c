// Crashes in one of ten ways, mostly inside the C library or zlib. The argument selects the way, and the depth of the stack.
#include <assert.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <zlib.h>

#define NOINLINE __attribute__((noinline))
#define INVALID ((void *)8)

static volatile char *nowhere;

NOINLINE int by_id(const void *a, const void *b) { return *nowhere + *(int *)a - *(int *)b; }

NOINLINE int sort_orders(void) {
	int orders[] = {3, 1, 2};
	qsort(orders, 3, sizeof *orders, by_id);
	return orders[0];
}

NOINLINE int name_length(void) { return strlen((char *)nowhere) + 1; }
NOINLINE int checksum(void) { return crc32(0, INVALID, 4096) + 1; }
NOINLINE int print_name(void) { return printf("<%s>", (char *)INVALID) + 1; }
NOINLINE int parse(void) { return sscanf("7", "%d", (int *)INVALID) + 1; }

NOINLINE int drop_twice(void) {
	void *volatile p = malloc(9);
	free(p);
	free(p);
	return 1;
}

NOINLINE int check(int n) {
	assert(n < 0);
	return 1;
}

NOINLINE int compress_log(void) {
	uLongf size = 99999;
	return compress(INVALID, &size, (void *)"abcdefgh", 8) + 1;
}

NOINLINE void *worker(void *unused) { return (void *)(long)(name_length() + 1); }

NOINLINE int in_thread(void) {
	pthread_t thread;
	pthread_create(&thread, 0, worker, 0);
	return pthread_join(thread, 0) + 1;
}

NOINLINE int copy(int n) {
	static char buffer[999];
	memcpy(buffer, INVALID, n + 100);
	return buffer[n];
}

NOINLINE int handle(int n) {
	switch (n % 10) {
	case 0: return sort_orders() + 1;
	case 1: return name_length() + 1;
	case 2: return checksum() + 1;
	case 3: return drop_twice() + 1;
	case 4: return check(n) + 1;
	case 5: return print_name() + 1;
	case 6: return compress_log() + 1;
	case 7: return in_thread() + 1;
	case 8: return parse() + 1;
	default: return copy(n) + 1;
	}
}

NOINLINE int nest(int depth, int n) { return (depth ? nest(depth - 1, n) : handle(n)) * 3 + depth; }

int main(int argc, char **argv) {
	int n = atoi(argv[1]);
	return nest(n / 10, n) + 1;
}
