#!/bin/sh
# bench.sh installs and builds what the benchmarks need, and runs them. `make bench` calls it with these variables:
#
#   BIN       the binary to measure
#   PARTS     the parts to run, separated by commas or spaces; empty for all
#   BASE      a commit to compare with in PAIRS repetitions, instead of running the parts
#   SEED      for the programs that the stacks part generates
#   SCALE     the size of the studio part's files and of the bucket part's backup, in percent
set -eu
cd "$(dirname "$0")/.."
parts=$(echo "$PARTS" | tr , ' ')

# runs PART... succeeds if one of its arguments is going to run.
runs() {
	[ -n "$parts" ] || return 0
	for part in $parts; do
		for name; do
			[ "$part" != "$name" ] || return 0
		done
	done
	return 1
}

run_bench() {
	go build -o tmp/bench-run ./e2e/bench
	"$PWD/tmp/bench-run" -bin "$BIN" "$@"
}

if [ -n "$BASE" ]; then
	scripts/need.sh debuggers
	base=$(scripts/build-commit.sh "$BASE")
	run_bench -base "$base/symkeep" -pairs "$PAIRS" -parts "$PARTS"
	exit
fi

needs=bench
if runs symbolicate; then needs="$needs debuggers samply"; fi
if runs crashes; then needs="$needs debuggers clients compilers node"; fi
if runs costs; then needs="$needs costs"; fi
if runs groups; then needs="$needs debuggers clients compilers stacktexts wine causes planted"; fi
if runs bucket bucket-memory; then needs="$needs node buckets"; fi
if runs stacks; then needs="$needs debuggers clients compilers m32 arm64 wine node truth"; fi
if runs push nightly farm; then needs="$needs debuggers node truth"; fi
if runs debuginfod; then needs="$needs debuggers cab"; fi
if runs studio; then needs="$needs debuggers compilers"; fi
# shellcheck disable=SC2086 # needs is a list
scripts/need.sh $needs

released=
if runs push nightly farm studio backlog; then released=$(scripts/build-commit.sh)/symkeep; fi

# The failover part is a Go test, and e2e/bench has all others.
others=
for part in $parts; do
	[ "$part" = failover ] || others=${others:+$others,}$part
done
if [ -z "$parts" ] || [ -n "$others" ]; then
	run_bench -released "$released" -parts "$others" -seed "$SEED" -scale "$SCALE"
fi
if runs failover; then
	SYMKEEP_E2E_LONG=1 SYMKEEP_BIN=$BIN \
		go test -tags slow -count 1 -parallel 1 -timeout 2h -v ./e2e -run 'Test(Failover|NodeLoss|WipedFollower)$'
fi
