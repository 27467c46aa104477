// More minidumps from the real Crashpad handler.
#include <thread>
#include "crashpad.h"
#include "bugs.h"

BUG(decode_image, none) { std::thread([] { annotate("LOG_FATAL", "png.cc:88: unknown color type 9"); abort(); }).join(); } // message: unknown color type 9
BUG(grow_buffer, heap) { char *volatile p = (char *)calloc(1, 64); nil = (int *)realloc(p + 16, 900); }
BUG(follow_handle, access) { sink = *(int *)(0x123456780000 + zero); }
BUG(start_loader, unjoined) { std::thread loader(pause); }
BUG(zoom_page, assertion) { annotate("LOG_FATAL", "font.cc:5: an earlier failure"); assert(zero > 0); } // message: zero > 0
