package lint_test

import (
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

// Events of go test -json.
const (
	detectorCrash = `{"Action":"output","Package":"a","Test":"TestA","Output":"ThreadSanitizer: CHECK failed: tsan_rtl.cpp:346\n"}` + "\n" +
		`{"Action":"fail","Package":"a","Elapsed":1}` + "\n"
	failedTest    = `{"Action":"fail","Package":"a","Test":"TestB","Elapsed":1}` + "\n"
	failedPackage = `{"Action":"fail","Package":"b","Elapsed":1}` + "\n"
	dataRace      = `{"Action":"output","Package":"a","Test":"TestB","Output":"WARNING: DATA RACE\n"}` + "\n"
)

// twoAttempts runs tests that report the events in $2 at first, and then those in $3. Without events, they pass.
const twoAttempts = `
set -euo pipefail
. "$1"
attempts=("$2" "$3")
tests() {
	printf x
	printf %s "${attempts[0]}" >events
	attempts=("${attempts[@]:1}")
	[ ! -s events ]
}
again_if_detector_crashes events tests
`

// TestDetectorCrash expects that the second attempt after a crash of the race detector hides no other failure.
func TestDetectorCrash(t *testing.T) {
	script, err := filepath.Abs("../../../scripts/detector.sh")
	if err != nil {
		t.Fatal(err)
	}
	for _, tt := range []struct {
		name, first, second string
		attempts            int
		passes              bool
	}{
		{"no failure", "", "", 1, true},
		{"one crash", detectorCrash, "", 2, true},
		{"two crashes", detectorCrash, detectorCrash, 2, false},
		{"no crash", failedPackage, "", 1, false},
		{"crash and failed test", failedTest + detectorCrash, "", 1, false},
		{"crash and failed package", detectorCrash + failedPackage, "", 1, false},
		{"crash and data race", dataRace + detectorCrash, "", 1, false},
	} {
		cmd := exec.Command("bash", "-c", twoAttempts, "bash", script, tt.first, tt.second)
		cmd.Dir = t.TempDir()
		output, err := cmd.Output()
		if attempts := strings.Count(string(output), "x"); attempts != tt.attempts || (err == nil) != tt.passes {
			t.Errorf("%s: %d attempts, error %v; want %d attempts, passes %t", tt.name, attempts, err, tt.attempts, tt.passes)
		}
	}
}
