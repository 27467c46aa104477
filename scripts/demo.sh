#!/bin/sh
# demo.sh        runs three nodes, pushes to the first, and reads the symbols from the third
# demo.sh stop   stops the nodes that the demo leaves running
#
# The demo needs Linux, Go and bin/symkeep. It also uses the compilers and debuggers on the PATH, and lists the steps that it
# skipped. It installs nothing. Its files are in tmp/demo, which it empties at the start.
set -eu
cd "$(dirname "$0")/.."
dir=tmp/demo
bin=bin/symkeep
build=$dir/build # the files of the build machine
desk=$dir/desk   # the files of a developer, who has only stripped programs
skipped=

if [ -t 1 ]; then bold='\033[1m' dim='\033[2m' plain='\033[0m'; else bold='' dim='' plain=''; fi
say() { printf '\n%b%s%b\n' "$bold" "$*" "$plain"; }
prompt() { printf '%b$ %s%b\n' "$dim" "$*" "$plain"; }
skip() { skipped="$skipped  $*\n"; }
die() { echo "demo.sh: $*" >&2; exit 1; }

# expect STATUS PATTERN COMMAND... prints a command and its output, and ends the demo unless both status and output match.
expect() {
	want=$1 pattern=$2 line='' status=0
	shift 2
	for word; do case $word in *' '*) line="$line '$word'" ;; *) line="$line $word" ;; esac; done
	prompt "${line# }"
	"$@" </dev/null >$dir/output 2>$dir/command.log || status=$?
	cat $dir/output
	[ $status = "$want" ] || die "$1: exit status $status, expected $want"
	[ -z "$pattern" ] || grep -q "$pattern" $dir/output || die "$1: the output does not contain \"$pattern\""
}
show() { expect 0 '' "$@"; }

# try COMMAND... tests a tool on local files. A step is skipped only after this test, so a fault of the cluster still fails the demo.
try() { DEBUGINFOD_URLS='' "$@" </dev/null >>$dir/tools.txt 2>&1; }
has() { command -v "$1" >/dev/null; }

# llvm NAME prints the newest command with a version, such as lldb-19, or else NAME.
llvm() {
	for version in $(seq 40 -1 11); do
		if has "$1-$version"; then echo "$1-$version" && return; fi
	done
	echo "$1"
}

same() {
	[ -s "$1" ] && [ "$(sha256sum <"$1")" = "$(sha256sum <"$2")" ] || die "the download $1 differs from $2"
	echo "the download is identical to $2"
}

# await WHAT COMMAND... repeats a command until it succeeds.
await() {
	what=$1
	shift
	for _ in $(seq 600); do
		if "$@"; then return; fi
		sleep 0.1
	done
	die "waited over a minute for $what"
}

# ended PID also succeeds if another program has the process id by now.
ended() { ! tr '\0' ' ' 2>/dev/null <"/proc/$1/cmdline" | grep -q -e "--data-dir $dir/"; }

stop_nodes() {
	pids=$(cat $dir/n?.pid 2>/dev/null) || return 0
	for pid in $pids; do ended "$pid" || kill "$pid"; done
	for pid in $pids; do await "process $pid to stop" ended "$pid"; done
	rm $dir/n?.pid
	echo "stopped the demo nodes"
}

report_failure() {
	echo "demo.sh: the demo failed. The logs end with:"
	tail -n 5 $dir/*.log || true
	stop_nodes
} >&2

taken() { grep -qsE "^ *[0-9]+: [0-9A-F]+:$(printf %04X "$1") [0-9A-F:]+ (0A|07) " /proc/net/tcp* /proc/net/udp*; } # listening or bound
create_token() { SYMKEEP_TOKEN=$($bin token create --data-dir $dir/n1 --role operator demo 2>$dir/command.log); }

start_nodes() {
	say "Start three nodes"
	for base in 8480 18480 28480 38480 ''; do
		[ -n "$base" ] || die "the demo needs nine consecutive free ports, starting at 8480, 18480, 28480 or 38480"
		for port in $(seq $base $((base + 8))); do taken "$port" && continue 2; done
		break
	done
	join=--secure
	for i in 1 2 3; do
		port=$((base + 3 * i - 3))
		command="$bin node --name n$i --data-dir $dir/n$i --http-addr 127.0.0.1:$port --peer-addr 127.0.0.1:$((port + 1)) --gossip-addr 127.0.0.1:$((port + 2)) $join"
		prompt "$command"
		# shellcheck disable=SC2046,SC2086 # words
		nohup $(command -v setsid) $command </dev/null >$dir/n$i.log 2>&1 &
		echo $! >$dir/n$i.pid
		await "node n$i to start" grep -qs 'node runs' $dir/n$i.log
		join="--join 127.0.0.1:$((base + 2)) --cluster-key-file $dir/n1/security/cluster.key"
	done
	first=127.0.0.1:$base third=127.0.0.1:$((base + 6))

	say "The operator creates a token on the first node"
	prompt "export SYMKEEP_CA=$dir/n1/security/ca.crt SYMKEEP_TOKEN=\$($bin token create --data-dir $dir/n1 --role operator demo)"
	await "a token" create_token
	export SYMKEEP_CA=$dir/n1/security/ca.crt SYMKEEP_TOKEN
	show $bin cluster wait --server "https://$first" --healthy --nodes 3 --timeout 2m
}

compile_go() {
	sed -n 's/^module .*/module hello/p; /^go /p' go.mod >$dir/src/go.mod
	cat >$dir/src/hello.go <<-'END'
		package main

		var greeting = "hello"

		func main() { println(greeting) }
	END
	# The machine may have no strip, so Go links the program twice with one build id.
	go_id=$(echo "$(date) $$" | sha256sum | cut -c 1-40)
	show go build -C $dir/src -trimpath -buildvcs=false -ldflags "-B 0x$go_id" -o ../build/hello
	show go build -C $dir/src -trimpath -buildvcs=false -ldflags "-B 0x$go_id -s -w" -o ../desk/hello
}

compile_c() {
	cat >$dir/src/app.c <<-'END'
		int crash_here(int *p, int depth)
		{
		    if (depth > 0)
		        return crash_here(p, depth - 1) + 1;
		    return *p;
		}

		int main(void)
		{
		    return crash_here(0, 2);
		}
	END
	for cc in gcc cc "$(llvm clang)" ''; do
		if [ -z "$cc" ]; then
			rm -f $build/app
			skip "a C program for Linux: needs gcc or clang, the C library for linking, and strip"
		elif try "$cc" -g -Wl,--build-id -o $build/app $dir/src/app.c && try strip -o $desk/app $build/app; then
			echo "$cc compiled $build/app"
			break
		fi
	done
	# A program that calls no library needs no Windows SDK.
	if try "$(llvm clang)" --target=x86_64-pc-windows-msvc -g -gcodeview -c -o $dir/app.obj $dir/src/app.c &&
		try "$(llvm lld-link)" /debug /nodefaultlib /entry:main /subsystem:console /pdbaltpath:app.pdb /out:$build/app.exe $dir/app.obj; then
		cp $build/app.exe $desk
		echo "clang compiled $build/app.exe and app.pdb"
	else
		skip "the Windows binary and its PDB: needs clang and lld-link"
	fi
	dump_syms $build/app >$build/app.sym 2>>$dir/tools.txt || rm $build/app.sym
}

push_packages() {
	say "A build pushes to the first node, and gets the verdict"
	expect 0 'verdict: good' $bin push --server "https://$first" --product demo --version 1.0 \
		--source-root "hello=$dir/src" --source-root ".=$(go env GOROOT)/src" $build
	rm -r $dir/src

	say "The next build pushes a truncated binary. The package fails, and the exit status is 3"
	head -c 500000 $build/hello >$dir/cut/hello
	expect 3 ELF-TRUNC $bin push --server "https://$first" --product demo --version 1.1 $dir/cut
}

fetch_symbols() {
	say "A developer has only stripped binaries, and downloads their debug symbols from the third node"
	show $bin fetch --server "https://$third" --output $dir/symbols $desk
	same $dir/symbols/.build-id/*/"${go_id#??}.debug" $build/hello

	say "The developer logs in once. After that, symkeep debug connects any debugger to the cluster"
	prompt "$bin token create --server https://$first --role reader desk >$dir/desk.token"
	$bin token create --server "https://$first" --role reader desk >$dir/desk.token 2>$dir/command.log
	unset SYMKEEP_TOKEN
	show $bin login "https://$third" --token-file $dir/desk.token
}

run_elfutils() {
	has debuginfod-find || { skip "elfutils: needs debuginfod-find" && return; }
	say "elfutils downloads the debug information for a build ID"
	show $bin debug -- debuginfod-find debuginfo "$go_id"
	same "$(cat $dir/output)" $build/hello
}

run_gdb() {
	if [ -f $desk/app ]; then set -- app main 'app\.c'; else set -- hello main.main 'hello\.go'; fi
	try gdb -nx -batch -ex "info line $2" "$build/$1" || { skip "gdb: needs a gdb that reads $build/$1" && return; }
	if ! try gdb -nx -batch -ex 'set debuginfod enabled on' || ! gdb --configuration | grep -q -e --with-debuginfod; then
		say "This gdb cannot download symbols, so it reads them from the download directory"
		expect 0 "$3" gdb -nx -batch -iex "set debug-file-directory $dir/symbols" -ex "info line $2" "$desk/$1"
	elif [ "$1" = app ]; then
		say "gdb lists the source of a stripped program. Only the cluster still has the source file"
		expect 0 'int main(void)' $bin debug -- gdb -nx -batch -ex 'list main' $desk/app
	else
		say "gdb finds a function's source line in a stripped program"
		expect 0 "$3" $bin debug -- gdb -nx -batch -ex "info line $2" $desk/hello
	fi
}

# Many builds of lldb cannot download symbols, and no option tells which.
run_lldb() {
	lldb=$(llvm lldb)
	try "$lldb" -x -b -o 'image lookup -n main' $build/app || { skip "lldb: needs lldb and the C program" && return; }
	say "lldb reads the symbols from the download directory"
	expect 0 'crash_here at app\.c' "$lldb" -x -b -Q -O "settings set target.debug-file-search-paths $dir/symbols" -o 'image lookup -n crash_here' $desk/app
}

run_delve() {
	printf 'print main.greeting\nexit\n' >$dir/delve.txt
	set -- env XDG_CONFIG_HOME=$dir/config dlv exec --allow-non-terminal-interactive --init $dir/delve.txt
	has debuginfod-find && try "$@" $build/hello || { skip "delve: needs dlv, debuginfod-find and permission to trace a process" && return; }
	say "delve prints a variable of the stripped Go program"
	expect 0 '"hello"' $bin debug -- "$@" $desk/hello
}

read_pdb() {
	[ -f $desk/app.exe ] || return 0
	pdb=$(echo $dir/symbols/app.pdb/*/app.pdb)
	key=${pdb#"$dir/symbols/"}
	say "The download directory also contains the PDB, at the path that WinDbg expects: $key"
	same "$pdb" $build/app.pdb
	if has "$(llvm llvm-pdbutil)"; then
		expect 0 'Has Debug Info: true' "$(llvm llvm-pdbutil)" dump -summary "$pdb"
	else
		skip "the PDB summary: needs llvm-pdbutil"
	fi
	has curl && has cabextract || { skip "the PDB as a CAB file: needs curl and cabextract" && return; }
	say "Windows debuggers can also download the PDB as a compressed CAB file"
	show curl -sSf -o $desk/app.pd_ "http://$third/${key%b}_"
	show cabextract -q -d $desk $desk/app.pd_
	same $desk/app.pdb $build/app.pdb
}

read_breakpad() {
	[ -f $build/app.sym ] && has curl || { skip "Breakpad symbols: needs dump_syms, curl and the C program" && return; }
	say "A crash service downloads the Breakpad symbols"
	read -r _ _ _ id _ <$build/app.sym
	show curl -sSf -o $desk/app.sym "http://$third/app/$id/app.sym"
	same $desk/app.sym $build/app.sym
}

read_crash() {
	try gdb -nx -batch -ex run -ex "generate-core-file $desk/app.core" $desk/app && [ -s $desk/app.core ] ||
		{ skip "the stack trace: needs the C program, gdb and permission to trace a process" && return; }
	say "The stripped program has crashed, and the third node turns the core dump into a stack trace"
	expect 0 'crash_here at .*app\.c:5 ' $bin symbolicate --server "https://$third" $desk/app.core
	say "One command opens the same dump in gdb, with its source code"
	expect 0 'return \*p' $bin debug $desk/app.core -- -nx -batch -ex bt
}

summarize() {
	if [ -n "$skipped" ]; then
		say "Skipped, because a tool is missing or does not work here (see $dir/tools.txt)"
		printf %b "$skipped"
	fi
	say "The nodes are still running"
	cat <<-END
		  WinDbg and Visual Studio symbol path      srv*C:\\symbols*http://$first
		  gdb, lldb, elfutils                       export DEBUGINFOD_URLS=http://$first
		  any debugger, with source code            SYMKEEP_CONFIG_DIR=$dir/config $bin debug -- gdb $desk/app
		  list packages, with an operator token     export SYMKEEP_CA=$SYMKEEP_CA SYMKEEP_TOKEN=\$($bin token create --data-dir $dir/n1 --role operator desk)
		                                            $bin package list --server https://$first
		  web interface, with the same token        https://$first/
		  logs and data                             $dir/n1.log  $dir/n1/

		To stop them:  scripts/demo.sh stop
	END
}

case $* in
'') ;;
stop) stop_nodes; exit ;;
*) sed -n '2,/^set/s/^# \{0,1\}//p' scripts/demo.sh >&2; exit 2 ;;
esac
[ "$(uname)" = Linux ] || die "this system is $(uname), but a cluster needs Linux"
[ -x $bin ] || die "$bin is missing: run make demo"

# The demo must not use the cluster, the login, the proxy, the Go workspace or the cached symbols of the user.
for name in $(env | sed -nE 's/^((SYMKEEP|DEBUGINFOD)_[A-Z0-9_]*)=.*/\1/p'); do unset "$name"; done
export SYMKEEP_CONFIG_DIR="$PWD/$dir/config" DEBUGINFOD_CACHE_PATH="$PWD/$dir/cache" no_proxy=127.0.0.1 GOWORK=off

stop_nodes
rm -rf $dir
mkdir -p $build $desk $dir/src $dir/cut
trap '[ $? = 0 ] || report_failure' EXIT
trap 'exit 130' HUP INT TERM

say "Build small sample programs with the installed compilers"
compile_go
compile_c
start_nodes
export XDG_CACHE_HOME="$PWD/$dir/cache" # after the compilers, which may use the user's
push_packages
fetch_symbols
run_elfutils
run_gdb
run_lldb
run_delve
read_pdb
read_breakpad
read_crash
summarize
