#!/bin/sh
# need.sh GROUP... installs what a make target runs, if it is missing.
#
#   race       a C compiler, for go test -race
#   cab        cabextract, gcab, 7z, bsdtar, unzip: third-party cabinet and zip readers
#   archives   xz, zstd, bzip2, dpkg-deb, rpmbuild: what archives are made with, beside those
#   installers wixl, msitools, mksquashfs, makensis, cpio, genisoimage, and asar in CACHE/npm; wants node
#   debuggers  gdb, debuginfod-find, elfutils, lldb, llvm tools, clang, lld, binutils
#   clients    valgrind, dwz, and delve in CACHE/delve; wants debuggers and Go
#   smb        smbd and smbclient
#   mail       an SMTP server (exim4) and openssl
#   dovecot    an SMTP server that knows SCRAM and XOAUTH2; wants mail
#   curl       curl
#   node       only checks for Node.js 26 and npm, because Debian's are too old
#   net        nftables, iproute2, e2fsprogs, util-linux, fuse3, procps: what breaks networks and disks
#   lb         haproxy
#   monitoring promtool and prometheus
#   browser    chromium, certutil, and axe-core in CACHE/npm; wants node
#   truth      dump_syms, minidump_stackwalk, their dumps and sentry-cli, in CACHE/npm; wants node
#   openid     the OpenID Connect provider oidc-provider, in CACHE/npm; wants node
#   profiler   the Firefox Profiler's profiler-cli in CACHE/npm; wants node
#   perf       perf, lz4, pprof in CACHE/pprof, and Breakpad's core2md in CACHE/breakpad; wants node and Go
#   kits       cmake, make and ninja, and the .NET SDK in CACHE/dotnet if micromamba can install it
#   runtimes   the older runtimes of .NET in CACHE/dotnet-VERSION, if micromamba can install them; wants kits
#   uploaders  sentry-cli 2 and sentry in CACHE/npm; with micromamba also older SDKs in CACHE/dotnet-sdk-VERSION; wants node
#   symupload  g++, and Breakpad's sym_upload in CACHE/breakpad; wants node and curl
#   compilers  g++, MinGW and rustc, whose debug information tests read, patchelf and osslsigncode; wants debuggers and clients
#   toolchains current compilers, linkers and build systems in CACHE/toolchains; needs micromamba. Delete that directory to update them
#   sweep      detached debug files of C and C++ programs, and libraries in CACHE/npm; wants node
#   stacktexts g++, the JDK, glog and Abseil, which print stacks that tests read; with micromamba also the Dart SDK in CACHE/dart
#   causes     libc++, zlib, and Chromium for its Crashpad handler
#   planted    the libraries of the programs in which make bench plants bugs
#   m32        the libraries that gcc -m32 links with
#   qemu       qemu-aarch64 and a C compiler for arm64
#   arm64      qemu-system-aarch64, C and C++ cross compilers and gdb-multiarch, for scripts/arm64.sh
#   firmware   compilers for Cortex-M and RISC-V, qemu-system-arm and gdb-multiarch
#   samply     samply, and Python with symbolic, in CACHE/samply if micromamba can install them; PDBs in CACHE/npm; wants node
#   wine       Wine for 64 bits, which runs the program for Windows; with micromamba also PowerShell in CACHE/powershell
#   buckets    Azurite in CACHE/npm; with micromamba also SeaweedFS in CACHE/seaweedfs; wants node
#   kubernetes a static busybox; with micromamba also the control plane, kubectl and etcd in CACHE/kubernetes, and Traefik; wants net and curl
#   bench      nginx and rsync, which make bench compares with, and the tools that generate its load
#   costs      gcc, binutils, git and gzip, for the costs part of make bench
#   images     Buildah, and as root another release of Debian in CACHE/debian-RELEASE
#
# CACHE is the folder that scripts/cachedir.sh prints.
#
# A group whose commands are all there costs nothing and needs no rights. The rest
# is installed with apt, as root or through sudo; no service that a package brings
# is started. Exit status 1 names the commands that are still missing.
set -eu

LLVM=19 # Debian 12 has it; its tools carry the suffix
DELVE=v1.28.0
PPROF=v0.0.0-20261207092506-5fc685c84086
DOTNET=10.0
OLDER_DOTNET="6.0 8.0"
OLDER_SDKS="7.0 8.0 9.0" # 7.0 is the last one that contains the trimmer
NODEJS=26
DART=3.12
SEAWEEDFS=4.18
KUBERNETES=1.34
TRAEFIK=3.7
IMAGE_RELEASE=trixie # its C library is newer than that of Debian 12

# A command may be written with alternatives: lldb-19|lldb.
commands() {
	case $1 in
	race) echo "gcc" ;;
	cab) echo "cabextract gcab 7z|7za bsdtar unzip" ;;
	archives) echo "xz zstd bzip2 dpkg-deb rpmbuild" ;;
	installers) echo "wixl msiinfo msibuild mksquashfs makensis cpio genisoimage" ;;
	debuggers)
		echo "gdb debuginfod-find eu-readelf eu-stack eu-addr2line objcopy strip readelf gcc" \
			"lldb-$LLVM|lldb clang-$LLVM|clang lld-link-$LLVM|lld-link" \
			"llvm-pdbutil-$LLVM|llvm-pdbutil llvm-symbolizer-$LLVM|llvm-symbolizer" \
			"llvm-debuginfod-find-$LLVM|llvm-debuginfod-find"
		;;
	clients) echo "valgrind dwz jq" ;;
	smb) echo "smbd smbclient" ;;
	mail) echo "exim4|exim openssl" ;;
	dovecot) echo "dovecot" ;;
	curl) echo "curl" ;;
	net) echo "ip tc nft nsenter losetup mount umount fsfreeze mkfs.ext4 fusermount3 ps" ;;
	lb) echo "haproxy nginx" ;;
	monitoring) echo "promtool prometheus" ;;
	browser) echo "chromium|chromium-browser|google-chrome certutil" ;;
	perf) echo "perf lz4 g++" ;;
	kits) echo "cmake make ninja gcc" ;;
	symupload) echo "g++" ;;
	stacktexts) echo "g++ java pkg-config" ;;
	compilers) echo "g++ x86_64-w64-mingw32-gcc rustc patchelf osslsigncode" ;;
	truth | sweep | openid | profiler | causes | planted | m32 | samply | runtimes | uploaders | buckets) ;; # files, not commands: see missing and beyond_apt
	node | toolchains) ;; # see check_nodejs and beyond_apt
	images) echo "buildah debootstrap dpkg-deb" ;;
	qemu) echo "qemu-aarch64 aarch64-linux-gnu-gcc" ;;
	arm64) echo "qemu-system-aarch64 aarch64-linux-gnu-g++ gdb-multiarch cpio mke2fs debugfs" ;;
	firmware) echo "arm-none-eabi-gcc riscv64-linux-gnu-gcc qemu-system-arm gdb-multiarch" ;;
	wine) echo "wine wineserver" ;;
	kubernetes) echo "busybox openssl" ;;
	costs) echo "gcc objcopy strip addr2line git gzip" ;;
	bench) echo "nginx wrk curl openssl objcopy tc rsync python3" ;;
	*) return 1 ;;
	esac
}

packages() {
	case $1 in
	race) echo "gcc libc6-dev" ;;
	cab) echo "cabextract gcab p7zip-full libarchive-tools unzip" ;;
	archives) echo "xz-utils zstd bzip2 dpkg rpm" ;;
	installers) echo "wixl msitools squashfs-tools nsis cpio genisoimage" ;;
	debuggers) echo "gdb debuginfod elfutils binutils gcc libc6-dev lldb-$LLVM llvm-$LLVM clang-$LLVM lld-$LLVM" ;;
	clients) echo "valgrind dwz jq" ;;
	smb) echo "samba smbclient" ;;
	mail) echo "exim4-daemon-light openssl" ;;
	dovecot) echo "dovecot-submissiond" ;;
	curl) echo "curl ca-certificates" ;;
	net) echo "nftables iproute2 e2fsprogs util-linux mount fuse3 procps" ;;
	lb) echo "haproxy nginx-light" ;;
	monitoring) echo "prometheus" ;;
	browser) echo "chromium libnss3-tools" ;;
	perf) echo "linux-perf lz4 g++" ;;
	kits) echo "cmake make ninja-build gcc libc6-dev" ;;
	symupload) echo "g++" ;;
	compilers) echo "g++ gcc-mingw-w64-x86-64-win32 rustc patchelf osslsigncode" ;;
	stacktexts) echo "g++ default-jdk-headless pkgconf libgoogle-glog-dev libabsl-dev" ;;
	causes) echo "chromium libc++-$LLVM-dev libc++abi-$LLVM-dev zlib1g-dev" ;;
	planted) echo "nlohmann-json3-dev libfmt-dev libboost-dev qtbase5-dev libpython3.11-dev libpython3.11-dbg" \
		"libeigen3-dev rapidjson-dev libspdlog-dev libyaml-cpp-dev libsqlite3-dev liblua5.4-dev libglib2.0-dev libstb-dev" \
		"cargo librust-tokio-dev" ;;
	sweep) echo "libc6-dbg cupt-dbg" ;;
	m32) echo "libc6-dev-i386 lib32gcc-12-dev" ;; # gcc-multilib would remove the cross compilers
	images) echo "buildah debootstrap dpkg" ;;
	qemu) echo "qemu-user gcc-aarch64-linux-gnu libc6-dev-arm64-cross" ;;
	arm64) echo "qemu-system-arm g++-aarch64-linux-gnu libc6-dev-arm64-cross gdb-multiarch cpio e2fsprogs" ;;
	firmware) echo "gcc-arm-none-eabi gcc-riscv64-linux-gnu qemu-system-arm gdb-multiarch" ;;
	wine) echo "wine wine64" ;;
	kubernetes) echo "busybox-static openssl" ;;
	costs) echo "gcc libc6-dev binutils git gzip" ;;
	bench) echo "nginx-light wrk curl openssl binutils iproute2 rsync python3" ;;
	esac
}

has() { # has NAME|NAME...: one of them is on the path, /usr/sbin included
	for alt in $(echo "$1" | tr '|' ' '); do
		PATH=$PATH:/usr/sbin:/sbin command -v "$alt" >/dev/null 2>&1 && return 0
	done
	return 1
}

missing() { # missing GROUP: the commands that are not there
	for c in $(commands "$1"); do
		has "$c" || echo "$c"
	done
	case $1 in
	race | debuggers) [ -e /usr/include/stdio.h ] || echo "/usr/include/stdio.h" ;;
	stacktexts) for d in glog absl; do [ -d "/usr/include/$d" ] || echo "/usr/include/$d"; done; has javac || echo javac ;;
	kubernetes) ! ldd "$(command -v busybox)" >/dev/null 2>&1 || echo busybox-static ;;
	m32) [ -e /usr/lib32/crt1.o ] || echo "/usr/lib32/crt1.o" ;;
	dovecot) [ -x /usr/lib/dovecot/submission ] || echo "/usr/lib/dovecot/submission" ;;
	sweep | causes | planted) for p in $(packages "$1"); do [ -d "/usr/share/doc/$p" ] || echo "$p"; done ;;
	esac
}

base_system() { # base_system DIR: a minimal Debian
	[ ! -d "$1" ] && [ "$(id -u)" = 0 ] || return 0
	rm -rf "$1.new"
	debootstrap --variant=minbase $IMAGE_RELEASE "$1.new" >&2 && mv "$1.new" "$1"
}

beyond_apt() { # beyond_apt GROUP: what it wants from npm, Go modules and conda-forge
	here=$(dirname "$0")
	case $1 in
	installers) "$here/npmtools.sh" asar >&2 ;;
	browser) "$here/npmtools.sh" axe >&2 ;;
	truth) "$here/npmtools.sh" minidump breakpad sentry >&2 ;;
	openid) "$here/npmtools.sh" openid >&2 ;;
	profiler) "$here/npmtools.sh" profiler >&2 ;;
	sweep) "$here/npmtools.sh" prebuilds >&2 ;;
	images) base_system "$("$here/cachedir.sh")/debian-$IMAGE_RELEASE" ;;
	wine) conda_program "$("$here/cachedir.sh")/powershell" pwsh powershell=7.6 ;;
	stacktexts) conda_program "$("$here/cachedir.sh")/dart" dartaotruntime dart-sdk=$DART ;;
	symupload) "$here/symupload.sh" >&2 ;;
	perf) pprof "$("$here/cachedir.sh")/pprof" && "$here/core2md.sh" >&2 ;;
	toolchains) toolchains "$("$here/cachedir.sh")/toolchains" ;;
	clients) delve "$("$here/cachedir.sh")/delve" ;;
	samply) samply "$("$here/cachedir.sh")/samply" && "$here/npmtools.sh" prebuilds >&2 ;;
	kits) has dotnet || dotnet_sdk "$("$here/cachedir.sh")/dotnet" $DOTNET ;;
	uploaders)
		"$here/npmtools.sh" sentry uploaders >&2
		for version in $OLDER_SDKS; do dotnet_sdk "$("$here/cachedir.sh")/dotnet-sdk-$version" "$version"; done
		;;
	buckets)
		"$here/npmtools.sh" azurite >&2
		conda_program "$("$here/cachedir.sh")/seaweedfs" weed seaweedfs=$SEAWEEDFS
		;;
	kubernetes)
		conda_program "$("$here/cachedir.sh")/kubernetes" kube-apiserver "kubernetes-server=$KUBERNETES kubernetes-client=$KUBERNETES etcd"
		conda_program "$("$here/cachedir.sh")/traefik" traefik traefik=$TRAEFIK
		;;
	runtimes) for version in $OLDER_DOTNET; do dotnet_runtime "$("$here/cachedir.sh")/dotnet-$version" "$version"; done ;;
	esac
}

delve() { # delve DIR: DIR/dlv, of the pinned version
	mkdir -p "$1"
	[ "$("$1/dlv" version 2>/dev/null | awk '$1 == "Version:" {print "v" $2}')" = $DELVE ] ||
		CGO_ENABLED=0 GOBIN=$(cd "$1" && pwd) go install -ldflags=-s "github.com/go-delve/delve/cmd/dlv@$DELVE" >&2
}

pprof() { # pprof DIR: DIR/pprof
	[ -x "$1/pprof" ] || CGO_ENABLED=0 GOBIN=$1 go install -ldflags=-s "github.com/google/pprof@$PPROF" >&2
}

dotnet_sdk() { # dotnet_sdk DIR VERSION: DIR/lib/dotnet/dotnet. Debian has no .NET, so a failure is no error
	[ -x "$1/lib/dotnet/dotnet" ] ||
		{ has micromamba && micromamba create -q -y -p "$1" --override-channels -c conda-forge "dotnet=$2" >&2; } ||
		echo "need.sh: no micromamba that can install the .NET SDK $2: the tests with it will skip" >&2
}

dotnet_runtime() { # dotnet_runtime DIR VERSION: DIR/lib/dotnet/shared has that runtime. A failure is no error
	[ -d "$1/lib/dotnet/shared" ] ||
		{ has micromamba && micromamba create -q -y -p "$1" --override-channels -c conda-forge "dotnet-runtime=$2" >&2; } ||
		echo "need.sh: no micromamba that can install .NET $2: the test of its stack traces will skip" >&2
}

check_nodejs() {
	major=$(node -p 'parseInt(process.versions.node)' 2>/dev/null) || major=0
	[ "$major" -ge $NODEJS ] && has npm && return
	echo "need.sh: install Node.js $NODEJS or later with npm, for example from https://nodejs.org, and put them on the PATH" >&2
	exit 1
}

samply() { # samply DIR: DIR/bin/samply and DIR/bin/python. Debian has neither tool, so a failure is no error
	[ -x "$1/bin/samply" ] ||
		{ has micromamba && micromamba create -q -y -p "$1" --override-channels -c conda-forge samply=0.13.1 symbolic=12.17.0 >&2; } ||
		echo "need.sh: no micromamba that can install samply: the comparison of PDBs will skip" >&2
}

toolchains() { # toolchains DIR: installs the newest versions unless DIR has all of them, and prints the versions
	tools="gcc gxx clang clangxx binutils lld mold rust zig cmake meson ninja gdb patchelf"
	for tool in $tools; do
		ls "$1/conda-meta/$tool"-[0-9]*.json >/dev/null 2>&1 && continue
		has micromamba || { echo "need.sh: the toolchains come from conda-forge: install micromamba" >&2; return 1; }
		# shellcheck disable=SC2086 # tools is a list
		micromamba create -q -y -p "$1" --override-channels -c conda-forge $tools >&2
		break
	done
	for tool in $tools; do basename "$1/conda-meta/$tool"-[0-9]*.json | cut -d- -f1,2; done | xargs echo "need.sh: toolchains:" >&2
}

conda_program() { # conda_program DIR PROGRAM PACKAGES: DIR/bin/PROGRAM. A failure is no error
	# shellcheck disable=SC2086 # PACKAGES is a list
	[ -x "$1/bin/$2" ] ||
		{ has micromamba && micromamba create -q -y -p "$1" --override-channels -c conda-forge $3 >&2; } ||
		echo "need.sh: no micromamba that can install $3: the tests with it will skip" >&2
}

usage() {
	sed -n '2,/^set/p' "$0" | sed -n 's/^# \{0,1\}//p' >&2
	exit 2
}

[ $# -gt 0 ] || usage
want=
for group in "$@"; do
	commands "$group" >/dev/null || { echo "need.sh: group \"$group\": unknown" >&2; usage; }
	[ "$group" != node ] || check_nodejs
	lack=$(missing "$group" | tr '\n' ' ')
	[ -z "$lack" ] && continue
	echo "need.sh: $group lacks: $lack" >&2
	want="$want $(packages "$group")"
done
[ -n "$want" ] || {
	for group in "$@"; do beyond_apt "$group"; done
	exit 0
}

fail() {
	echo "need.sh: $1" >&2
	exit 1
}

command -v apt-get >/dev/null 2>&1 ||
	fail "no apt-get here: install the commands named above by other means (Debian calls them:$want)"
as_root=
if [ "$(id -u)" != 0 ]; then
	command -v sudo >/dev/null 2>&1 || fail "not root and no sudo: as root run: apt-get install$want"
	as_root=sudo
fi

# One installation at a time on this machine, since each places and removes the
# policy file. The lock of apt itself is waited for by apt.
log=$(mktemp)
trap 'rm -f "$log"' EXIT
# shellcheck disable=SC2016 # expanded by the inner shell
locked='
	set -u
	policy=/usr/sbin/policy-rc.d
	if [ ! -e $policy ]; then
		printf "#!/bin/sh\nexit 101\n" >$policy && chmod 755 $policy || exit 1
		trap "rm -f $policy" EXIT
	fi
	export DEBIAN_FRONTEND=noninteractive
	apt="apt-get -q -y -o DPkg::Lock::Timeout=900 -o Acquire::Retries=3"
	install() { $apt install --no-install-recommends "$@" </dev/null; }
	try=0
	install "$@" && exit 0
	while try=$((try + 1)); [ $try -le 5 ]; do
		# The lists may be old or being replaced by somebody else.
		$apt update </dev/null && install "$@" && exit 0
		sleep $((try * 4))
	done
	exit 1
'
echo "need.sh: installing:$want" >&2
# shellcheck disable=SC2086 # want is a list
$as_root flock /var/lock/symkeep-need.lock sh -c "$locked" sh $want >"$log" 2>&1 || {
	tail -n 20 "$log" >&2
	fail "apt-get did not install:$want"
}
rc=0
for group in "$@"; do
	lack=$(missing "$group" | tr '\n' ' ')
	[ -z "$lack" ] || { echo "need.sh: $group still lacks: $lack" >&2; rc=1; }
done
[ $rc = 0 ] || exit $rc
for group in "$@"; do beyond_apt "$group"; done
