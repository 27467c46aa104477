#!/bin/bash
# test.sh runs the tests for the Makefile, which builds SYMKEEP_BIN first.
#
#   test.sh quick              the tests without the tag slow, in groups that run side by side; RACE=1 adds the race detector
#   test.sh full [STEP...]     every test, in the steps packages, e2e, kubernetes, timed and torture
#   test.sh release [STEP...]  every test with the race detector, one package at a time, in the steps race and torture
#   test.sh check full|release [STEP...]
#                              only checks that this machine can run those steps
#
# The events of `go test -json` are stored in tmp/test, tmp/test-full or tmp/test-release, one file for each group.
# steps.sh explains how a full or release run resumes.
set -euo pipefail
cd "$(dirname "$0")/.."
# shellcheck source=scripts/steps.sh
. scripts/steps.sh
# shellcheck source=scripts/detector.sh
. scripts/detector.sh
unset SYMKEEP_TEST_BUSY

# By default the race detector sleeps a second at exit, and remaps its shadow memory for each buffer above 64 KiB.
export GORACE="atexit_sleep_ms=0 clear_shadow_mmap_threshold=16777216 suppressions=\"$PWD/node/testdata/races.txt\""

# RACE=1 and the full run use the race detector for these packages, whose goroutines share memory.
concurrent='^symkeep/(node/.+|symhttp|replication|agent|internal/(auth/nodeauth|notify|serve/deliver|store/(blobstore|bucket/download|diskcache)|testenv/memnet))(/|$)'

# Of those, the detector skips these, whose tests spend their time in the catalog.
sequential='^symkeep/node/internal/packages(/(retention|statistics|releases))?$'

# These simulate days of backups, so only the full run uses the detector for them.
backups=$'symkeep/node/internal/bucketbackup\nsymkeep/node/offline'

# The package node simulates whole clusters, which takes four times as long with the detector. So RACE=1 uses it only for
# this test, and for the test that second_cluster chooses.
clusters='^TestThreeNodes$'

# These tests in the bucketbackup package only reach their full length without the race detector.
simulations='^Test(BucketFailingRequests|BucketMonths)$'

# These packages start first, so that no processor waits for one of them at the end.
longest='node node/internal/bucketbackup node/internal/packages symhttp replication raftfsm cmd/symkeep internal/validate internal/store/cab'

# second_cluster prints the name of another test that starts a cluster. The hash of the commit chooses it, so all tests get their turn,
# and a second run repeats the first.
second_cluster() {
	local hash tests
	hash=$(git rev-parse HEAD 2>/dev/null) || hash=0
	# shellcheck disable=SC2207 # names of tests
	tests=($(cd node && go list -f '{{join .TestGoFiles "\n"}}' |
		xargs awk -F '[ (]' '/^func / { name = $2 } /start([A-Za-z]*Cluster|Secure)\(/ && name ~ /^Test/ { print name }' | grep -Ev "$clusters" | LC_ALL=C sort -u))
	echo "${tests[0x${hash:0:7} % ${#tests[@]}]}"
}

# list [TAG] sets all to the packages that have tests, the longest first, and raced to the concurrent ones. If Go cannot list them,
# the script ends.
list() {
	# shellcheck disable=SC2046,SC2086 # lists of words
	all=$(go list -tags "${1:-}" -f '{{if or .TestGoFiles .XTestGoFiles}}{{.ImportPath}}{{end}}' $(printf './%s ' $longest) ./...)
	raced=$(grep -E "$concurrent" <<<"$all" | grep -Ev "$sequential" | grep -Fxv "$backups")
}

# divide sets the packages of the full run. others is the remainder, so each package is in a step.
divide() {
	list slow
	raced=symkeep/node$'\n'$backups$'\n'$raced
	e2e=$(grep -E '^symkeep/e2e(/|$)' <<<"$all")
	timed=$(grep -Fxv "$e2e" <<<"$all" | while read -r package; do
		if grep -qE 'fulltest\.(TooSlow|Timed)' ".${package#symkeep}"/*_test.go; then echo "$package"; fi
	done)
	others=$(grep -Fxv -e "$raced" -e "$e2e" -e "$timed" <<<"$all")
}

# run GROUP ARG... runs go test with the arguments, and prints a line for each package. make lint runs go vet.
# The linker is a quarter faster without its garbage collector. The tests themselves run with it.
run() {
	again_if_detector_crashes "$events/$1.json" \
		env GOGC=off GOMEMLIMIT=1GiB "$gotestsum" --jsonfile "$events/$1.json" --format-icons text --format-hide-empty-pkg --hide-summary all -- \
		-vet=off -count 1 -exec 'env -u GOGC -u GOMEMLIMIT' "${@:2}"
}

# group NAME runs one group of the quick run. The time limit only detects a hang.
# shellcheck disable=SC2086 # lists of packages
group() {
	case $1 in
	e2e) [ "$(go env GOOS)" != linux ] || run e2e -tags "$browser" -timeout 30m -parallel 4 ./e2e ;;
	concurrent) CGO_ENABLED=1 run concurrent -timeout 30m -parallel 4 -race $raced ;;
	clusters) CGO_ENABLED=1 run clusters -timeout 30m -parallel 4 -race -run "$clusters|^$second\$" ./node ;;
	others)
		renice -n 5 -p $$ >/dev/null || true # so that this group ends last
		run others -timeout 30m -parallel 4 -skip "$skipped" $others
		;;
	esac
}

# step NAME runs one step of the full run or the release run. The time limits only detect a hang.
# shellcheck disable=SC2086 # lists of packages
step() {
	local status=0 slow=(-tags slow -timeout 2h -parallel 4)
	case $1 in
	packages) # A pipeline runs both groups at once, and unlike a background job it ends at Ctrl-C.
		{
			SYMKEEP_TEST_BUSY=1 CGO_ENABLED=1 run concurrent "${slow[@]}" -race -skip "$simulations" $raced >&3 |
				SYMKEEP_TEST_BUSY=1 run others "${slow[@]}" $others
		} 3>&1 || status=1
		run simulations "${slow[@]}" -run "$simulations" ./node/internal/bucketbackup || status=1
		;;
	e2e) run e2e "${slow[@]}" -p 1 $e2e || status=1 ;;
	kubernetes) (cd e2e/kubernetes && run kubernetes "${slow[@]}" -exec 'env -u GOGC -u GOMEMLIMIT ../../scripts/kubernetes-exec.sh' .) || status=1 ;;
	timed) run timed "${slow[@]}" -p 1 $timed || status=1 ;;
	race)
		CGO_ENABLED=1 run all "${slow[@]}" -race -p 1 ./... || status=1
		(cd e2e/kubernetes && CGO_ENABLED=1 run kubernetes -race ./...) || status=1
		;;
	torture) torture && torture -directory -half-dead=false || status=1 ;;
	esac
	return $status
}

# torture [FLAG...] runs the torture test. Its data and logs are kept only if it fails.
torture() {
	local status=0 dir=tmp/torture-${SEED:-1}
	local command=(tmp/torture -race -nodes "${NODES:-3}" -seed "${SEED:-1}" -duration 3m -dir "$dir" "$@")
	go build -o tmp/torture ./e2e/torture || return
	[ $# != 0 ] || : >"$events/torture.log"
	"${command[@]}" | tee -ia "$events/torture.log" || status=$?
	if [ $status = 3 ]; then
		echo "test.sh: torture exceeded a time limit, which a busy machine can cause. It runs once more." >&2
		status=0
		"${command[@]}" | tee -ia "$events/torture.log" || status=$?
	fi
	if [ $status = 0 ]; then
		rm -rf --one-file-system "$dir"
	fi
	return $status
}

# steps_of SUITE prints the steps of the full run or the release run.
steps_of() {
	case $1 in
	full) echo packages e2e kubernetes timed torture ;;
	release) echo race torture ;;
	*) die "unknown suite $1, expected full or release" ;;
	esac
}

# check_machine SUITE CHOSEN exits if this machine cannot run the steps. need.sh checks the third-party tools.
check_machine() {
	local known tool
	known=$(steps_of "$1")
	check_steps "$1" "$known" "$2"
	[ "$(uname)" = Linux ] || die "make test-$1 runs only on Linux: use \`make test\`"
	for tool in go flock sha256sum unshare; do
		command -v $tool >/dev/null || die "make test-$1 needs $tool: install it"
	done
	if [ "$(id -u)" = 0 ]; then
		unshare --net --mount true || die "make test-$1 must be able to create namespaces: in a container, add the capability SYS_ADMIN"
	elif [[ " ${2:-$known} " = *" torture "* ]]; then
		die "the torture step needs root: run \`make test-$1\` as root, or choose other steps with STEP"
	else
		echo "test.sh: warning: the tests that need root will be skipped" >&2
	fi
	command -v micromamba >/dev/null || echo "test.sh: warning: without micromamba, tests that need tools from conda-forge may be skipped" >&2
	check_disks
}

build_gotestsum() {
	# Unlike `go tool`, `go build` honors -trimpath, so it reuses the compiled standard library.
	gotestsum=$PWD/tmp/gotestsum
	go build -modfile scripts/tools.mod -ldflags '-s -w' -o "$gotestsum" gotest.tools/gotestsum
}

# summary DIR... prints the ten slowest tests, then the skipped and the failed tests with their output.
summary() {
	local dir file files=()
	for dir; do
		for file in "$dir"/*.json; do
			[ ! -e "$file" ] || files+=("$file")
		done
	done
	[ ${#files[@]} != 0 ] || return 0
	printf '\n=== Slowest\n'
	grep -hv '"Test":"[^"]*/' "${files[@]}" | "$gotestsum" tool slowest --num 10 # without subtests
	"$gotestsum" --format none --raw-command -- cat "${files[@]}"
}

# quick runs the tests without the slow tag, and sets status.
quick() {
	events=$PWD/tmp/test
	rm -rf "$events"
	mkdir -p "$events"
	build_gotestsum
	list
	others=$(grep -Fxv symkeep/e2e <<<"$all")
	local groups=(e2e others) skipped='^$' second='' browser=''

	case ${RACE:-0} in
	0) ;;
	1)
		CGO_ENABLED=1 go build -race runtime/cgo || { echo "test.sh: the race detector needs a C compiler: install one, or omit RACE=1" >&2; exit 1; }
		groups=(e2e clusters concurrent others)
		others=$(grep -Fxv "$raced" <<<"$others")
		skipped=$clusters
		second=$(second_cluster)
		;;
	*) echo "test.sh: RACE must be 0 or 1, not $RACE" >&2; exit 2 ;;
	esac

	# The library that controls Chromium is slow to compile, so leave it out where the browser test would be skipped anyway.
	if [ -n "${CI:-}" ] || command -v chromium chromium-browser google-chrome >/dev/null; then
		browser=browser
	fi

	export events gotestsum clusters second skipped raced others browser
	export -f run group again_if_detector_crashes only_detector_crashed
	# Two groups run at a time. The last one has many short packages, which keep all CPUs busy to the end.
	# shellcheck disable=SC2016 # expanded by the inner shell
	printf '%s\n' "${groups[@]}" | xargs -n 1 -P 2 bash -c 'group "$1" || exit 1' bash || status=1
	summary "$events" || status=1

	if [ -n "$second" ]; then
		echo "The second cluster test with the race detector was $second."
	else
		echo "The race detector was off. \`make test RACE=1\` turns it on."
	fi
	[ -n "$browser" ] || echo "The browser test did not run, because Chromium is not installed."
	echo "The slow tests did not run. \`make test-full\` runs them."
}

status=0
case ${1:-} in
quick) quick ;;
check) check_machine "${2:-}" "${*:3}" ;;
full | release)
	build_gotestsum
	divide
	run_steps "$1" "$(steps_of "$1")" "${*:2}"
	;;
*)
	sed -n '2,/^set/s/^# \{0,1\}//p' "$0" >&2
	status=2
	;;
esac
exit $status
