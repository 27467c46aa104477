#!/bin/bash
# build-commit.sh [COMMIT]   build symkeep from the Git history
#
# Prints a directory below tmp that contains the executable `symkeep` and the `deploy` directory of COMMIT. The default is the
# previous release, which the benchmarks compare with and the upgrade tests start from. Each commit is built only once.
# Needs: git history, go.
set -euo pipefail
previous_release=03494812

cd "$(dirname "$0")/.."
[ $# -le 1 ] || { sed -n '2,/^set/s/^# \{0,1\}//p' "$0" >&2; exit 2; }
commit=${1:-$previous_release}
hash=$(git rev-parse --verify --quiet "$commit^{commit}") ||
	{ echo "build-commit.sh: this clone has no commit $commit: get the whole history with \`git fetch --unshallow\`" >&2; exit 1; }
dir=$PWD/tmp/commits/$hash
if [ ! -x "$dir/symkeep" ]; then
	src=$(mktemp -d)
	trap 'rm -rf "$src"' EXIT
	git archive "$hash" | tar -x -C "$src"
	mkdir -p "$dir"
	cp -R "$src/deploy" "$dir"
	CGO_ENABLED=0 go build -C "$src" -trimpath -buildvcs=false -ldflags '-s -w' -o "$dir/symkeep.new" ./cmd/symkeep >&2
	mv "$dir/symkeep.new" "$dir/symkeep"
fi
echo "$dir"
