// Crashes within the C library, after calls that have left their return addresses on the stack.
#include <assert.h>
#include <stdio.h>
#include <string.h>

#define FUNCTION __attribute__((noinline))

volatile int sink;

FUNCTION int print(int n) {
	char text[40];
	snprintf(text, sizeof text, "%d", n);
	return sink += text[0];
}

FUNCTION int descend(int n) {
	volatile char unused[50];
	unused[0] = n;
	if (n) sink += descend(n - 1);
	return sink += print(n) + unused[0];
}

FUNCTION void check(int n) {
	volatile char unused[1024];
	unused[0] = n;
	assert(unused[0] == 9);
	sink++;
}

FUNCTION void overflow(int size) {
	char name[16];
	for (volatile int i = 0; i < size; i++) ((volatile char *)name)[i] = 'A';
	sink += name[1];
}

int main(int argc, char **argv) {
	descend(5);
	if (strcmp(argv[1], "assert") == 0) check(argc);
	else overflow(46 + argc);
	return sink;
}
