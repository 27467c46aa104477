#!/bin/sh
# lint.sh runs gofmt on all code, go vet for Linux, Windows and macOS, and golangci-lint on the code that is newer than the first release.
# It compiles golangci-lint below the folder of scripts/cachedir.sh, because one that an older Go has built rejects the code.
set -eu
cd "$(dirname "$0")/.."

VERSION=2.16.0

unformatted=$(for dir in */; do case $dir in bin/ | dist/ | tmp/) ;; *) gofmt -l "$dir" || exit ;; esac; done)
if [ -n "$unformatted" ]; then
	printf 'lint.sh: gofmt would change:\n%s\n' "$unformatted" >&2
	exit 1
fi

# Both tools use the same build tags, so each package is compiled once.
GOOS=linux go vet -tags "$(sed -n 's/^ *build-tags: \[\(.*\)\]/\1/p' .golangci.yml | tr -d ' ')" ./...

# CI cannot run the code for Windows and macOS, but it can check that this code and its tests compile.
GOOS=windows GOARCH=amd64 go vet ./...
GOOS=darwin GOARCH=arm64 go vet ./...

if command -v actionlint >/dev/null 2>&1; then
	actionlint .github/workflows/*.yml
fi

first=$(awk '$1 == "new-from-rev:" {print $2}' .golangci.yml)
if ! git cat-file -e "$first^{commit}" 2>/dev/null; then
	echo "lint.sh: golangci-lint skipped: it checks what is newer than commit $first, and this folder has no git history with it" >&2
	exit 0
fi

bin=$(scripts/cachedir.sh)/golangci-lint-$VERSION-$(go env GOVERSION)
[ -x "$bin/golangci-lint" ] ||
	GOBIN=$bin CGO_ENABLED=0 go install -ldflags=-s "github.com/golangci/golangci-lint/v2/cmd/golangci-lint@v$VERSION"

# All clones share the cache of golangci-lint, but it stores findings with absolute paths, and drops those of another clone.
# So every clone is copied to the same path and checked there, one at a time. Without flock, each clone has its own cache.
if command -v flock >/dev/null 2>&1; then
	shared=$(scripts/cachedir.sh)/lint-cache
	mkdir -p "$shared"
	exec 9>"$shared/lock"
	flock 9
	rm -rf "$shared/copy"
	git clone -q --shared --no-checkout . "$shared/copy"
	git ls-files -z --cached --others --exclude-standard | tar -c --null -T - --ignore-failed-read | tar -x -C "$shared/copy"
	cd "$shared/copy"
	git reset -q
	export GOLANGCI_LINT_CACHE="$shared/cache"
else
	export GOLANGCI_LINT_CACHE="$PWD/tmp/lint-cache"
fi
# With its default limit, git stops looking for moved files in so large a diff, and old code would count as new.
export GIT_CONFIG_COUNT=1 GIT_CONFIG_KEY_0=diff.renameLimit GIT_CONFIG_VALUE_0=0
"$bin/golangci-lint" run --allow-serial-runners ./...
