#!/bin/sh
# offer-program.sh FILE OS ARCH copies an executable that `make dist` has built into the directories that become /usr/lib/symkeep in the
# packages for each architecture. Nodes offer these programs for download, along with their own executable.
set -eu
name=symkeep-$2-$3
[ "$2" != windows ] || name=$name.exe
for arch in amd64 arm64; do
	[ "$2/$3" = "linux/$arch" ] || install -m 644 -p "$1" "tmp/programs/for-$arch/$name"
done
