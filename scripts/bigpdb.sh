#!/bin/sh
# bigpdb.sh DIR COPIES links DIR/big.dll and DIR/big.pdb, to measure the largest files.
#
# It compiles optimized C++ that uses the standard containers, and links copies of the object file, each with its own namespace.
# It needs `scripts/need.sh debuggers compilers`, and three times the size of the PDB in memory and on the disk.
set -eu
copies=${2:?usage: bigpdb.sh DIR COPIES}
mkdir -p "$1" && cd "$1"
cat >unit.cc <<'EOF'
#include <algorithm>
#include <deque>
#include <map>
#include <memory>
#include <unordered_map>
#include <vector>
namespace unit00000 {
template <int N> struct Item {
  int id, price[N];
  bool operator<(const Item &other) const { return id < other.id; }
};
template <class T> struct Stock {
  std::vector<T> list;
  std::deque<T> queue;
  std::map<T, std::shared_ptr<T>> sorted;
  std::unordered_map<int, T> byID;
  void add(const T &t) { list.push_back(t), queue.push_front(t), sorted[t] = std::make_shared<T>(t), byID[t.id] = t; }
  void remove(const T &t) { sorted.erase(t), byID.erase(t.id), queue.pop_back(); }
  void sort() { std::sort(list.begin(), list.end()); }
};
template struct Stock<Item<1>>;
template struct Stock<Item<2>>;
template struct Stock<Item<3>>;
template struct Stock<Item<4>>;
}
EOF
# The code never runs, so the headers of Linux will do, and symbols may stay undefined.
includes=$(g++ -E -v -x c++ /dev/null 2>&1 | sed -n 's|^ \(/usr/include[^ ]*\)$|-idirafter \1|p')
# shellcheck disable=SC2086 # includes is a list
clang-19 --target=x86_64-pc-windows-msvc -fno-ms-compatibility -fgnuc-version=4.2.1 -fno-delayed-template-parsing -std=c++17 -w \
	-fno-exceptions -fno-rtti -D_GNU_SOURCE $includes -O2 -g -gcodeview -c unit.cc -o unit.o
perl -0777 -ne 'BEGIN { $copies = shift } @parts = split /unit00000/, $_, -1;
	for $n (1 .. $copies) { $name = sprintf "unit%05d", $n; open OUT, ">$name.obj" and print OUT join $name, @parts or die "$name.obj: $!" }' "$copies" unit.o
lld-link-19 /dll /noentry /nodefaultlib /debug /threads:1 /opt:noref /force:unresolved /pdbpagesize:8192 /out:big.dll unit*.obj 2>link.log || { tail link.log; exit 1; }
rm unit.cc unit.o unit*.obj link.log
ls -l big.dll big.pdb
