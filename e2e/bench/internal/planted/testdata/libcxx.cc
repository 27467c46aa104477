// LLVM's libc++ instead of libstdc++.
#include <map>
#include <stdexcept>
#include <string>
#include <thread>
#include "bugs.h"
struct Declined : std::runtime_error { using runtime_error::runtime_error; };
struct DiskFull : std::runtime_error { DiskFull() : runtime_error("unknown error") {} const char *what() const noexcept { return "disk full"; } };
struct Shape { virtual int area() = 0; Shape(void (*use)(Shape *)) { use(this); } };
struct Square : Shape { using Shape::Shape; int area() { return 4; } };

BUG(charge_card, exception) { throw Declined("card " + std::to_string(4711 + zero) + " was declined"); } // message: card 4711 was declined
BUG(find_price, exception) { sink = std::map<int, int>().at(run); } // message: key not found
BUG(parse_count, exception) { sink = std::stoi("many"); } // message: stoi: no conversion
BUG(ship_async, exception) { std::thread([] { throw std::range_error("no address"); }).join(); } // message: no address
BUG(save_order, exception) { throw DiskFull(); } // message: disk full
BUG(load_all, memory) { nil = new int[1ul << 45]; }
BUG(measure_early, virtual) { Square square([](Shape *s) { Shape *volatile shape = s; sink = shape->area(); }); }
BUG(retry_later, unjoined) { try { throw std::runtime_error("harmless timeout"); } catch (...) { std::thread retry(pause); } }
