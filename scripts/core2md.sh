#!/bin/sh
# core2md.sh builds Breakpad's core2md, if it is missing, below the folder of
# scripts/cachedir.sh. It prints the path of the program.
#
# The source is in the npm package minidump.
#
# Needs: scripts/need.sh node, and g++.
set -eu
here=$(dirname "$0")
program=$("$here/cachedir.sh")/breakpad/core2md
if [ ! -x "$program" ]; then
	src=$("$here/npmtools.sh" minidump)/minidump/deps/breakpad/src
	mkdir -p "$(dirname "$program")"
	trap 'rm -f "$program.$$"' EXIT
	(cd "$src" && g++ -std=c++17 -w -I. -I../.. -o "$program.$$" tools/linux/core2md/core2md.cc \
		client/linux/dump_writer_common/thread_info.cc client/linux/dump_writer_common/ucontext_reader.cc client/linux/log/log.cc \
		client/linux/minidump_writer/linux_core_dumper.cc client/linux/minidump_writer/linux_dumper.cc \
		client/linux/minidump_writer/linux_ptrace_dumper.cc client/linux/minidump_writer/minidump_writer.cc \
		client/linux/minidump_writer/pe_file.cc client/minidump_file_writer.cc common/convert_UTF.cc common/path_helper.cc \
		common/string_conversion.cc common/linux/elf_core_dump.cc common/linux/elfutils.cc common/linux/file_id.cc \
		common/linux/linux_libc_support.cc common/linux/memory_mapped_file.cc common/linux/safe_readlink.cc)
	mv "$program.$$" "$program"
fi
echo "$program"
