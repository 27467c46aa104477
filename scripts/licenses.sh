#!/bin/sh
# licenses.sh OS/ARCH... prints the licenses and notices of Go, and of all modules that the program links on any of these systems.
# go-licenses finds the files, and fails if it does not recognize a license.
set -eu
cd "$(dirname "$0")/.."

die() { echo "licenses.sh: $*" >&2; exit 1; }
section() { printf '\n======== %s ========\n\n' "$1" && cat "$2"; }

# Without GOROOT, a go-licenses that was built with -trimpath skips every package as part of the standard library.
GOROOT=$(go env GOROOT)
export GOROOT CGO_ENABLED=0 LC_ALL=C
tmp=$(mktemp -d)
trap 'rm -rf "$tmp"' EXIT
mkdir "$tmp/all"
go build -modfile scripts/tools.mod -o "$tmp/go-licenses" github.com/google/go-licenses/v2

for system in "$@"; do
	export GOOS="${system%/*}" GOARCH="${system#*/}"
	"$tmp/go-licenses" save ./cmd/symkeep --ignore symkeep --force --save_path "$tmp/one" 2>"$tmp/log" || die "$system: $(cat "$tmp/log")"
	cp -Rf "$tmp/one/." "$tmp/all"
	go list -deps -f '{{with .Module}}{{if not .Main}}{{.Path}}@{{.Version}}{{end}}{{end}}' ./cmd/symkeep >>"$tmp/modules"
done
[ -s "$tmp/modules" ] || die "expected systems such as linux/amd64"

# For a module under the MPL, go-licenses copies all source files. The text says where to get those instead.
(cd "$tmp/all" && find . -type f) | cut -c 3- | grep -iE '/((un)?licen[cs]e|copying|notice)[^/]*$' >"$tmp/files"

cat <<END
symkeep contains the runtime and the standard library of Go, and unchanged code of the modules below. Some are linked only on some systems.
The command "go mod download -json MODULE@VERSION" gets the source code of a module, under the license that this file gives for it.

END
for module in $(sort -u "$tmp/modules"); do
	grep -q "^${module%@*}/" "$tmp/files" || die "go-licenses saved no license file for $module: find its license, or remove the dependency"
	echo "$module"
	# go-licenses saves only one license of a folder, but some modules have a second one, or a separate copyright notice.
	from=$(go list -m -f '{{.Dir}}' "${module%@*}")
	for file in "$from"/LICENSE* "$from"/COPYRIGHT*; do
		if [ -f "$file" ] && ! grep -qE "^${module%@*}/(.*/)?${file##*/}$" "$tmp/files"; then
			cp -f "$file" "$tmp/all/${module%@*}"
			echo "${module%@*}/${file##*/}" >>"$tmp/files"
		fi
	done
done

# Some distributions move these files out of GOROOT. The Go project's module x/sys has the same texts.
go_files=$GOROOT
[ -f "$GOROOT/LICENSE" ] && [ -f "$GOROOT/PATENTS" ] || go_files=$(go list -m -f '{{.Dir}}' golang.org/x/sys)
for file in LICENSE PATENTS; do section "$(go env GOVERSION)/$file" "$go_files/$file"; done
section "idiomorph, in the web interface" internal/webui/static/idiomorph-LICENSE.txt
sort "$tmp/files" | while read -r file; do section "$file" "$tmp/all/$file"; done
