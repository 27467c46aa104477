// Moves the headers and the code of the program to anonymous memory, as libraries for huge pages do.
#define _GNU_SOURCE
#include <string.h>
#include <sys/mman.h>

extern char __executable_start[], __etext[];

__attribute__((constructor)) static void move_code(void) {
	size_t size = (__etext - __executable_start + 4095) / 4096 * 4096;
	void *copy = mmap(0, size, PROT_READ | PROT_WRITE | PROT_EXEC, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
	memcpy(copy, __executable_start, size);
	mremap(copy, size, size, MREMAP_MAYMOVE | MREMAP_FIXED, __executable_start);
}
