// A service that runs once on the host and once as PID 1 of a container.
#include <stdio.h>
#include <sys/mman.h>
#include <stdexcept>
#include <thread>
#include <vector>
#include "bugs.h"
APART void on_signal(int) { abort(); }
APART void idle() { sink = 1; pause(); sink++; }

BUG(ship_order, exception) { throw std::runtime_error("no address"); } // message: no address
BUG(pick_item, exception) { std::thread([] { sink = std::vector<int>(2).at(7 + zero); }).join(); } // message: (which is 7)
BUG(check_stock, assertion) { assert(zero == 5); } // message: zero == 5
BUG(release_twice, heap) { void *volatile p = malloc(24); free(p); free(p); sink++; } // message: double free detected
BUG(give_up, none) { abort(); }
BUG(pay_nobody, null) { signal(SIGSEGV, on_signal); *nil = 1; }
BUG(split_bill, division) { signal(SIGFPE, on_signal); sink = 100 / zero; }
BUG(measure_name, access) { sink = strlen((char *)0xdeadbeefdeadbeef + zero); }
BUG(read_index, mapped) { sink = *(int *)mmap(nullptr, 4096, PROT_READ, MAP_SHARED, fileno(tmpfile()), 0); }
BUG(stop_in_catch, none) { try { throw std::runtime_error("harmless timeout"); } catch (...) { std::terminate(); } }
BUG(configure_watchdog, assertion) { std::thread(idle).detach(); while (!sink) usleep(1000); assert(zero == 30); } // message: zero == 30
