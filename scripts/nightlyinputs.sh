#!/bin/sh
# nightlyinputs.sh downloads the inputs of the nightly benchmark into the cache directory, unless they are already there, and prints
# their directory:
#
#   debug/   the debug files of Debian's glibc, with uncompressed DWARF
#   source/  the source tree that they were built from
#
# Needs: Debian 12, and LLVM 19.
set -eu
dir=$("$(dirname "$0")/cachedir.sh")/nightlyinputs
if [ ! -d "$dir" ]; then
	work=$dir.$$
	trap 'rm -rf "$work"' EXIT
	mkdir -p "$work/inputs/debug" "$work/inputs/source"
	cd "$work"
	apt-get -q download libc6-dbg glibc-source >&2
	for deb in *.deb; do dpkg-deb -x "$deb" root; done
	tar -xf root/usr/src/glibc/glibc-*.tar.xz -C inputs/source --strip-components 1
	find root/usr/lib/debug -type f -name '*.debug' | while read -r file; do
		llvm-objcopy-19 --decompress-debug-sections "$file" "inputs/debug/${file##*/}"
	done
	mv inputs "$dir"
fi
echo "$dir"
