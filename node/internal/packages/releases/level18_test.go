package releases

import (
	"strings"
	"testing"

	"symkeep/internal/catalog"
	"symkeep/raftfsm"
)

// TestLevel18IsAppliedAsReleased deletes the last push of each history. The row must be the one that a node of that release writes, which
// leaves out a push from another checkout if the release has rebuilt all its binaries.
func TestLevel18IsAppliedAsReleased(t *testing.T) {
	const tagged = " tag=v1 HEAD=aaaaaaa, "
	for _, level := range []int{18, 19} {
		w := newWorldWithPins(t, level)
		for history, wasMember := range map[string]bool{
			"1 good a" + tagged + "1 good a HEAD=bbbbbbb":                                  false,
			"1 good a" + tagged + "1 good a commit=bbbbbbb":                                false,
			"1 failed a" + tagged + "1 good a HEAD=bbbbbbb":                                false,
			"1 good x" + tagged + "1 deleted a HEAD=aaaaaaa, 1 good a HEAD=bbbbbbb":        false,
			"1 good a build=57" + tagged + "1 good a build=58 HEAD=bbbbbbb":                false,
			"1 good x" + tagged + "1 open a HEAD=aaaaaaa, 1 good a HEAD=bbbbbbb":           true,
			"1 good a" + tagged + "1 good a b HEAD=bbbbbbb":                                true,
			"1 good a edition=pro" + tagged + "1 good a edition=free HEAD=bbbbbbb":         true,
			"1 good a" + tagged + "1 good a HEAD=bbbbbbb, 1 good a HEAD=aaaaaaa edition=x": true,
		} {
			var last catalog.PackageID
			for text := range strings.SplitSeq(history, ", ") {
				last = w.push(history, text)
			}
			w.Apply(raftfsm.DeletePackage{Package: last})
			row, err := w.FSM.Package(last)
			if want := wasMember || level > 18; row.StaysInRelease != want || err != nil {
				t.Errorf("level %d, %s: stays in the release: %t, %v, want %t", level, history, row.StaysInRelease, err, want)
			}
		}
	}
}
