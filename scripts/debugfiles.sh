#!/bin/sh
# Prints a directory with Debian's debug files for libc and Python, named BUILD_ID.debug. Their sections are decompressed, as they are
# in a typical build. The first run downloads them with apt, but installs nothing.
set -eu
dir=$("$(dirname "$0")/cachedir.sh")/debugfiles
if [ ! -d "$dir" ]; then
	mkdir -p "$(dirname "$dir")"
	work=$(mktemp -d "$dir.XXXXXX")
	trap 'rm -rf "$work"' EXIT
	mkdir "$work/files"
	for name in libc6-dbg python3.11-dbg; do
		package=$("$(dirname "$0")/deb.sh" $name)
		dpkg -x "$package" "$work/root"
	done
	objcopy --version >/dev/null
	for file in "$work"/root/usr/lib/debug/.build-id/*/*.debug; do
		copy=$work/files/$(basename "$(dirname "$file")")$(basename "$file")
		objcopy --decompress-debug-sections "$file" "$copy" || rm -f "$copy" # objcopy rejects very high compression ratios
	done
	mv "$work/files" "$dir"
fi
echo "$dir"
