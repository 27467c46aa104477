#!/bin/sh
# share.sh DIR PROGRAM BINDIR writes the files that are installed beside the program into DIR, in the layout of /usr: man pages,
# completions, the manual, the kits for build tools, and the unit for systemd. BINDIR is the folder in which the unit expects the program.
set -eu
cd "$(dirname "$0")/.."
umask 022

rm -rf "$1"
mkdir -p "$1"
dir=$(cd "$1" && pwd)
share=$dir/share
mkdir -p "$share/man/man1" "$share/bash-completion/completions" "$share/zsh/site-functions" "$share/fish/vendor_completions.d" \
	"$share/doc/symkeep" "$share/symkeep" "$dir/lib/systemd/system"

SOURCE_DATE_EPOCH=$(git log -1 --format=%ct 2>/dev/null || date +%s) TZ=UTC \
	go test -count 1 ./cmd/symkeep -run 'TestManPages$' -man "$share/man/man1" >&2
gzip -9n "$share"/man/man1/*.1

"$2" completion bash >"$share/bash-completion/completions/symkeep"
"$2" completion zsh >"$share/zsh/site-functions/_symkeep"
"$2" completion fish >"$share/fish/vendor_completions.d/symkeep.fish"
"$2" completion powershell >"$share/symkeep/completion.ps1"

cp -R README.md ARCHITECTURE.md CONTRIBUTING.md SECURITY.md LICENSE docs deploy "$share/doc/symkeep"
rm "$share/doc/symkeep/docs/embed.go"
cp -R kits "$share/symkeep"
sed "s|^ExecStart=/usr/local/bin/|ExecStart=$3/|" deploy/systemd/symkeep.service >"$dir/lib/systemd/system/symkeep.service"
chmod -R u=rwX,go=rX "$dir" # whatever the umask of the checkout was
