// Crashes with a core dump of about as many MiB as its argument says, and with one thread for each MiB.
#include <pthread.h>
#include <stdlib.h>
#include <unistd.h>

static pthread_barrier_t started;

static void *rest(void *unused) {
	pthread_barrier_wait(&started);
	for (;;) pause();
}

int main(int argc, char **argv) {
	int threads = atoi(argv[1]);
	pthread_t thread;
	pthread_attr_t attr;
	pthread_attr_init(&attr);
	pthread_attr_setstacksize(&attr, 1 << 20);
	pthread_barrier_init(&started, NULL, threads + 1);
	while (threads--)
		if (pthread_create(&thread, &attr, rest, NULL)) return 1;
	pthread_barrier_wait(&started);
	abort();
}
