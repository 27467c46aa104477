// nlohmann/json, fmt and Boost, as copies outside /usr/include.
#define FMT_HEADER_ONLY
#include <boost/intrusive_ptr.hpp>
#include <boost/lexical_cast.hpp>
#include <boost/optional.hpp>
#include <boost/smart_ptr/intrusive_ref_counter.hpp>
#include <fmt/format.h>
#include <nlohmann/json.hpp>
#include "bugs.h"
using nlohmann::json;
struct Item : boost::intrusive_ref_counter<Item> {};

BUG(read_order, exception) { sink = json::parse(run ? "{\"a\":" : "[1,").size(); }
BUG(read_config, exception) { sink = json::parse("{]").size(); }
BUG(read_price, exception) { sink = json("free").get<int>(); }
BUG(read_count, exception) { sink = json().get<int>(); }
BUG(read_name, assertion) { const json j = json::object(); sink = j["name"].size(); }
BUG(print_bill, exception) { sink = fmt::format(fmt::runtime("{} {}"), run).size(); }
BUG(print_label, exception) { sink = fmt::format(fmt::runtime("{} to {}"), "box").size(); }
BUG(parse_zip, exception) { sink = boost::lexical_cast<int>("x1"); }
BUG(parse_year, exception) { sink = boost::lexical_cast<int>("MMX"); }
BUG(use_coupon, assertion) { boost::optional<int> o; if (zero) o = 1; sink = *o; }
BUG(keep_item, null) { boost::intrusive_ptr<Item> p((Item *)(nil + 4)); sink = 1; }
BUG(keep_gift, null) { boost::intrusive_ptr<Item> p((Item *)(nil + 8)); sink = 2; }
