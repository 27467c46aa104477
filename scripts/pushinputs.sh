#!/bin/sh
# pushinputs.sh downloads the inputs of the benchmark of push, if they are missing, below the folder of scripts/cachedir.sh. It prints
# the folder that has them. All are debug files of Debian, with unpacked DWARF as a linker writes it:
#
#   libjvm.debug  360 MB of C++
#   tree/         the files of Python, OpenJDK and glibc that take less than 20 MB in their packages
#
# Needs: Debian 12, and LLVM 19.
set -eu
dir=$("$(dirname "$0")/cachedir.sh")/pushinputs
if [ ! -d "$dir" ]; then
	work=$dir.$$
	trap 'rm -rf "$work"' EXIT
	mkdir -p "$work/inputs/tree"
	cd "$work"
	apt-get -q download python3.11-dbg openjdk-17-dbg libc6-dbg >&2
	for deb in *.deb; do dpkg-deb -x "$deb" root; done
	llvm-objcopy-19 --decompress-debug-sections "$(find root/usr/lib/debug -name '*.debug' -size +100M)" inputs/libjvm.debug
	find root/usr/lib/debug -type f -name '*.debug' -size -20M | while read -r file; do
		llvm-objcopy-19 --decompress-debug-sections "$file" "inputs/tree/${file##*/}"
	done
	mv inputs "$dir"
fi
echo "$dir"
