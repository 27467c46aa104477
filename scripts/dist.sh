#!/bin/sh
# dist.sh builds the files of a release into dist, as .goreleaser.yaml describes them. It publishes nothing.
# The version is the tag of the commit, such as v1.2.0. Without a tag, it has the time and the id of the commit.
# If you publish the deb or rpm, set MAINTAINER='NAME <ADDRESS>' and HOMEPAGE=URL. By default, the home page is the installed README.
# If goreleaser is not on the path, dist.sh installs it below the folder of scripts/cachedir.sh, as lint.sh does for its linter.
set -eu
cd "$(dirname "$0")/.."

GORELEASER=2.11.2

if ! SOURCE_DATE_EPOCH=$(git log -1 --format=%ct 2>/dev/null); then
	echo "dist.sh: this folder has no git history: a release gets its version and its time from a commit, so build it in a clone" >&2
	exit 1
fi
if ! tag=$(git describe --tags --match 'v[0-9]*' --exact-match 2>/dev/null); then
	tag=$(git describe --tags --match 'v[0-9]*' --abbrev=0 2>/dev/null || echo v0.0.0)
	tag=$tag+$(TZ=UTC git log -1 --date=format-local:%Y%m%d%H%M%S --abbrev=7 --format=%cd.g%h)
fi
git diff --quiet HEAD || tag=$tag.dirty
export SOURCE_DATE_EPOCH RELEASE="${tag#v}"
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
scripts/licenses.sh >tmp/share/share/doc/symkeep/THIRD-PARTY-LICENSES.txt
TZ=UTC goreleaser release --snapshot --clean --timeout 2h --parallelism 2
find dist -mindepth 1 -maxdepth 1 ! -name 'symkeep*.tar.gz' ! -name 'symkeep*.zip' ! -name '*.deb' ! -name '*.rpm' ! -name SHA256SUMS -exec rm -r {} +
cat dist/SHA256SUMS
