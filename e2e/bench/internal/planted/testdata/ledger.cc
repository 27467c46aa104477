// libc++ on the host and as PID 1 of a container.
#include <errno.h>
#include <exception>
#include <optional>
#include <system_error>
#include "bugs.h"
struct Tagged { virtual ~Tagged() {} int tag = 7; };
struct Overdrawn : Tagged, std::logic_error { using logic_error::logic_error; };

BUG(open_ledger, exception) { throw std::system_error(EACCES, std::generic_category(), "ledger.db"); } // message: ledger.db: Permission denied
BUG(withdraw, exception) { throw Overdrawn("balance below zero"); } // message: balance below zero
BUG(import_rows, exception) { try { throw std::length_error("row"); } catch (...) { std::throw_with_nested(std::runtime_error("import failed")); } } // message: import failed
BUG(read_limit, exception) { std::optional<int> limit; if (zero) limit = 1; sink = limit.value(); } // message: bad_optional_access
BUG(audit, assertion) { try { throw std::runtime_error("retrying"); } catch (...) { assert(zero > 2); } } // message: zero > 2
BUG(edit_title, access) { char *volatile title = (char *)"constant"; title[0] = 'C'; }
