// Qt, and the threads and the heap of the runtime.
#include <QtCore/QObject>
#include <QtCore/QVector>
#include <sys/resource.h>
#include <future>
#include "bugs.h"

APART void rename_one(int which) {
	QObject o[3];
	QObject::connect(o, &QObject::objectNameChanged, [] { *nil = 1; });
	QObject::connect(o + 1, &QObject::objectNameChanged, [] { sink = 7 / zero; });
	QObject::connect(o + 2, &QObject::objectNameChanged, [] { sink = nil[2]; });
	o[which].setObjectName("new");
}
BUG(first_slot, null) { rename_one(0); sink = 1; }
BUG(second_slot, division) { rename_one(1); sink = 2; }
BUG(third_slot, null) { rename_one(2); sink = 3; }
BUG(pick_row, assertion) { sink = QVector<int>(2).at(5 + run); }
BUG(open_till, panic) { qFatal("no till %d", run); }

APART void await(void (*job)()) { std::async(std::launch::async, job).get(); sink++; }
APART void run_job(void (*job)()) { await(job); sink++; }
APART void run_queue(void (*job)()) { run_job(job); sink++; }
BUG(charge_later, exception) { run_queue([] { throw std::out_of_range("no card"); }); }
BUG(ship_later, exception) { run_queue([] { throw std::runtime_error("no address"); }); }

APART void cache_page() { nil = new int[50000]; }
APART void cache_image() { nil = new int[60000]; }
BUG(leak, memory) {
	rlimit data{16 << 20, 16 << 20};
	for (setrlimit(RLIMIT_DATA, &data);;) run ? cache_page() : cache_image();
}
BUG(close_twice, heap) { void *volatile p = malloc(24); free(p); free(p); sink++; }
BUG(copy_name, smashed) { char name[8]; char *volatile to = name; memset(to, 'x', 17 + zero); sink = name[0]; }

void value(int);
APART void array(int n) { value(n); sink += 1; }
APART void object(int n) { value(n); sink += 2; }
APART void value(int n) { if (!zero) n ? array(n) : object(n); sink += 3; }
BUG(parse_nested, overflow) { value(run); sink++; }
BUG(follow_link, overflow) { if (!zero) follow_link(run); sink++; }

std::mutex stock;
APART void reserve() { sink = 1; stock.lock(); sink += 1; }
APART void refund() { sink = 1; stock.lock(); sink += 2; }
APART void restock() { sink = 1; stock.lock(); sink += 3; }
APART void block(void (*work)(), int threads) {
	stock.lock();
	while (threads--) std::thread(work).detach();
	while (!sink) usleep(1000);
	usleep(500000);
}
APART void watchdog() { abort(); }
BUG(reserve_hangs, hang) { block(reserve, 1 + run); std::thread(watchdog).join(); }
BUG(refund_hangs, hang) { block(refund, 1 + run); std::thread(watchdog).join(); }
BUG(restock_hangs, outside) {
	block(restock, 1 + run);
	if (!fork()) _exit(kill(getppid(), SIGABRT));
	for (;;) pause();
}
