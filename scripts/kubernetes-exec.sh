#!/bin/bash
# kubernetes-exec.sh PROGRAM ARG...   run the tests in e2e/kubernetes; for go test -exec
#
# The tests start a Kubernetes control plane. They get their own network, mount and PID namespaces, so nothing can
# connect to it or from it, and no process outlives them. The upgrade test also needs the release whose manifest is in
# e2e/kubernetes/testdata, which this script builds unless SYMKEEP_OLD_BIN is set.
# Needs: root, git history, go.
set -euo pipefail
root=$(cd "$(dirname "$0")/.." && pwd)
released=3a8b2085
[ "$(id -u)" = 0 ] || exec "$@" # the tests that need root are skipped
if [ -z "${SYMKEEP_OLD_BIN:-}" ] && git -C "$root" cat-file -e "$released^{commit}" 2>/dev/null; then
	export SYMKEEP_OLD_BIN=$root/tmp/symkeep-$released
	if [ ! -x "$SYMKEEP_OLD_BIN" ]; then
		src=$(mktemp -d)
		git -C "$root" archive $released | tar x -C "$src"
		CGO_ENABLED=0 go build -C "$src" -trimpath -o "$SYMKEEP_OLD_BIN" ./cmd/symkeep
		rm -rf "$src"
	fi
fi
exec unshare --net --pid --mount-proc --kill-child "$@"
