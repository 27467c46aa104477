#!/bin/bash
# test.sh runs the tests for the Makefile, which builds SYMKEEP_BIN first.
#
#   test.sh quick               the tests without the tag slow, in groups that run side by side
#   test.sh full                every test with the race detector, one package at a time
#   test.sh torture COMMAND...  a torture run, repeated once if it only exceeded time limits
#
# The events of `go test -json` are stored in tmp/test, one file for each group.
set -euo pipefail
cd "$(dirname "$0")/.."
events=$PWD/tmp/test

# By default the race detector sleeps a second at exit, and remaps its shadow memory for each buffer above 64 KiB.
export GORACE="atexit_sleep_ms=0 clear_shadow_mmap_threshold=16777216 suppressions=\"$PWD/node/testdata/races.txt\""

# The quick run uses the race detector only for these packages, whose goroutines share memory.
concurrent='^symkeep/(node/.+|symhttp|replication|agent|internal/(auth/nodeauth|notify|serve/deliver|store/(blobstore|diskcache)|testenv/memnet))(/|$)'

# Of those, the detector skips these, whose tests spend their time in the catalog.
sequential='^symkeep/node/(retention|statistics)$'

# The package node simulates whole clusters, which takes four times as long with the detector. So only this test of it uses it.
clusters='^TestThreeNodes$'

# These packages start first, so that no processor waits for one of them at the end.
longest='node symhttp replication raftfsm cmd/symkeep internal/validate internal/store/cab'

# list sets the packages of the groups concurrent and others, the longest first. If Go cannot list them, the script ends.
list() {
	local all
	# shellcheck disable=SC2046,SC2086 # lists of words
	all=$(go list -f '{{if or .TestGoFiles .XTestGoFiles}}{{.ImportPath}}{{end}}' $(printf './%s ' $longest) ./...)
	raced=$(grep -E "$concurrent" <<<"$all" | grep -Ev "$sequential")
	others=$(grep -Fxv -e "$raced" -e symkeep/e2e <<<"$all")
}

# run GROUP ARG... runs go test with the arguments, and prints a line for each package. make lint runs go vet.
# The linker is a quarter faster without its garbage collector. The tests themselves run with it.
run() {
	GOGC=off GOMEMLIMIT=1GiB "$gotestsum" --jsonfile "$events/$1.json" --format-icons text --format-hide-empty-pkg --hide-summary all -- \
		-vet=off -count 1 -exec 'env -u GOGC -u GOMEMLIMIT' "${@:2}"
}

# group NAME runs one group of the quick run. The time limit only detects a hang.
# shellcheck disable=SC2086 # lists of packages
group() {
	case $1 in
	e2e) [ "$(go env GOOS)" != linux ] || run e2e -timeout 30m -parallel 4 ./e2e ;;
	concurrent) CGO_ENABLED=$race run concurrent -timeout 30m -parallel 4 -race="$race" $raced ;;
	clusters) CGO_ENABLED=$race run clusters -timeout 30m -parallel 4 -race="$race" -run "$clusters" ./node ;;
	others)
		renice -n 5 -p $$ >/dev/null || true # so that this group ends last
		run others -timeout 30m -parallel 4 -skip "$clusters" $others
		;;
	esac
}

prepare() {
	rm -rf "$events"
	mkdir -p "$events"
	go tool -modfile scripts/tools.mod gotestsum --version >/dev/null # builds it into the cache
	gotestsum=$(go tool -modfile scripts/tools.mod -n gotestsum)
}

# summary prints the ten slowest tests, then the skipped and the failed tests with their output.
summary() {
	printf '\n=== Slowest\n'
	grep -hv '"Test":"[^"]*/' "$events"/*.json | "$gotestsum" tool slowest --num 10 # without subtests
	"$gotestsum" --format none --raw-command -- cat "$events"/*.json
}

status=0
case ${1:-} in
quick)
	prepare
	list
	race=1
	CGO_ENABLED=1 go build -race runtime/cgo 2>/dev/null || race=0
	export events gotestsum race clusters raced others
	export -f run group
	# Two groups run at a time. The last one has many short packages, which keep all processors busy to the end.
	# shellcheck disable=SC2016 # expanded by the inner shell
	printf '%s\n' e2e clusters concurrent others | xargs -n 1 -P 2 bash -c 'group "$1" || exit 1' bash || status=1
	summary || status=1
	[ $race = 1 ] || echo "The tests ran without the race detector, because it needs a C compiler."
	echo "The slow tests did not run. \`make test-full\` runs them."
	;;
full)
	prepare
	export CGO_ENABLED=1
	run all -timeout 2h -race -tags slow -p 1 -parallel 4 ./... || status=1
	(cd e2e/kubernetes && run kubernetes -race ./...) || status=1
	summary || status=1
	;;
torture)
	"${@:2}" || status=$?
	if [ $status = 3 ]; then
		echo "test.sh: torture exceeded a time limit, which a busy machine can cause. It runs once more." >&2
		exec "${@:2}"
	fi
	;;
*)
	sed -n '2,/^set/s/^# \{0,1\}//p' "$0" >&2
	status=2
	;;
esac
exit $status
