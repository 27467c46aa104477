# shellcheck shell=bash
# detector.sh works around a bug in Go: the race detector can crash if two timers in a synctest bubble expire on different
# CPUs at once (https://go.dev/issue/78156). One CPU would avoid that, but would also shrink the worker pools under test.

# only_detector_crashed EVENTS succeeds if crashes of the race detector are the only failures in a file from `go test -json`.
only_detector_crashed() {
	local crashed failed
	crashed=$(grep 'ThreadSanitizer: CHECK failed' "$1" | grep -o '"Package":"[^"]*"' | sort -u)
	failed=$(grep '"Action":"fail"' "$1" | grep -o '"Package":"[^"]*"' | sort) # a failed test repeats its package
	[ -n "$crashed" ] && [ "$failed" = "$crashed" ] && ! grep -q 'WARNING: DATA RACE' "$1"
}

# again_if_detector_crashes EVENTS COMMAND... runs a command that writes EVENTS, and repeats it once after such a crash.
again_if_detector_crashes() {
	local status=0
	"${@:2}" || status=$?
	if [ $status = 0 ] || ! only_detector_crashed "$1"; then
		return $status
	fi
	echo "test.sh: the race detector itself crashed, and no test failed. The tests run once more." >&2
	"${@:2}"
}
