#!/bin/sh
# deb.sh NAME prints the path of one of Debian's packages. The first run downloads it with apt, but installs nothing.
set -eu
dir=$("$(dirname "$0")/cachedir.sh")/debs
if [ ! -f "$dir/$1.deb" ]; then
	mkdir -p "$dir"
	work=$(mktemp -d "$dir/$1.XXXXXX")
	trap 'rm -rf "$work"' EXIT
	(cd "$work" && apt-get download -q "$1" >&2)
	mv "$work"/*.deb "$dir/$1.deb"
fi
echo "$dir/$1.deb"
