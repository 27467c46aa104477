#!/bin/sh
# dist.sh OS/ARCH... builds the files of a release for these systems into dist, as .goreleaser.yaml describes them. It publishes nothing.
# The version comes from bin/symkeep, which `make dist` builds first. Its number is defined in cmd/symkeep/version.go.
# If you publish the deb or rpm, set MAINTAINER='NAME <ADDRESS>' and HOMEPAGE=URL. By default, the home page is the installed README.
# If goreleaser is not on the path, dist.sh installs it below the folder of scripts/cachedir.sh, as lint.sh does for its linter.
set -eu
cd "$(dirname "$0")/.."

GORELEASER=2.11.2

targets=
for system in "${@:-none}"; do
	case $system in
	linux/amd64 | linux/arm64 | windows/amd64 | windows/arm64 | darwin/amd64 | darwin/arm64) targets="$targets${system%/*}_${system#*/}, " ;;
	*)
		echo "dist.sh: unknown system $system: expected linux, windows or darwin, followed by /amd64 or /arm64" >&2
		exit 2
		;;
	esac
done

if ! SOURCE_DATE_EPOCH=$(git log -1 --format=%ct 2>/dev/null); then
	echo "dist.sh: no Git history found: release files take their timestamps from the commit, so run this in a clone" >&2
	exit 1
fi
RELEASE=$(bin/symkeep version | cut -d' ' -f2)
number=${RELEASE%%+*}
tags=$(git tag --points-at HEAD --list 'v[0-9]*')
if [ -n "$tags" ] && ! echo "$tags" | grep -Fqx "v$number"; then
	echo "dist.sh: the commit is tagged $tags, but the version is $number: update cmd/symkeep/version.go" >&2
	exit 1
fi
# Commit hashes have no order, so deb and rpm versions also contain the commit time. A later build is then always an upgrade.
committed=$(TZ=UTC git log -1 --date=format-local:%Y%m%d%H%M%S --format=%cd)
PACKAGE_VERSION=$(echo "$RELEASE" | sed "s/+/+$committed./")
export SOURCE_DATE_EPOCH RELEASE PACKAGE_VERSION
export MAINTAINER="${MAINTAINER:-symkeep maintainers}" HOMEPAGE="${HOMEPAGE:-file:///usr/share/doc/symkeep/README.md}"

prefix=$(scripts/cachedir.sh)/goreleaser
PATH=$prefix/bin:$PATH
if ! command -v goreleaser >/dev/null 2>&1; then
	if command -v micromamba >/dev/null 2>&1; then
		micromamba create -y -q -p "$prefix" -c conda-forge "goreleaser=$GORELEASER" >/dev/null
	else
		GOBIN=$prefix/bin go install -ldflags=-s "github.com/goreleaser/goreleaser/v2@v$GORELEASER"
	fi
fi

umask 022
scripts/share.sh tmp/share bin/symkeep /usr/bin
scripts/licenses.sh "$@" >tmp/share/share/doc/symkeep/THIRD-PARTY-LICENSES.txt
rm -rf tmp/programs
mkdir -p tmp/programs/for-amd64 tmp/programs/for-arm64
sed "s/^    targets: .*/    targets: [${targets%, }]/" .goreleaser.yaml >tmp/goreleaser.yaml
TZ=UTC goreleaser release --config tmp/goreleaser.yaml --snapshot --clean --timeout 2h --parallelism 2
find dist -mindepth 1 -maxdepth 1 ! -name 'symkeep*.tar.gz' ! -name 'symkeep*.zip' ! -name '*.deb' ! -name '*.rpm' ! -name SHA256SUMS -exec rm -r {} +
cat dist/SHA256SUMS
