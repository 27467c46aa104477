// Minidumps from the real Crashpad handler.
#include <zlib.h>
#include <stdexcept>
#include <thread>
#include "crashpad.h"
#include "bugs.h"

BUG(check_stock, assertion) { assert(zero == 5); } // message: zero == 5
BUG(ship_order, exception) { throw std::runtime_error("no address"); } // message: no address
BUG(release_twice, heap) { void *volatile p = malloc(24); free(p); free(p); sink++; } // message: double free detected
BUG(sum_nothing, null) { sink = crc32(0, (Bytef *)16, 900); }
BUG(check_frame, assertion) { annotate("LOG_FATAL", "frame.cc:12: Check failed: is_attached.\n"); __builtin_trap(); } // message: is_attached
BUG(start_gpu, none) { annotate("LOG_FATAL", "gpu.cc:40: no usable GPU\n"); abort(); } // message: no usable GPU
BUG(pick_row, exception) { annotate("exceptionName", "NSRangeException"); annotate("exceptionReason", "index 3 of 2"); abort(); } // message: index 3 of 2
BUG(split_bill, division) { annotate("LOG_FATAL", "old.cc:1: an earlier failure"); sink = 100 / zero; }
