//go:build linux && slow

package main

import (
	"math/rand/v2"
	"regexp"
	"testing"

	"symkeep/internal/api"
)

func TestJudgeStacks(t *testing.T) {
	f, l := newFile(rand.New(rand.NewPCG(1, 1))), newLedger()
	l.add(&pkg{files: []*file{f}, acks: []span{{10, 20}}})
	cr := crash{f, 0x2000, func() []*file { return []*file{f} }}
	names := regexp.MustCompile(`f\w{8}_\w+`).FindAllString(string(f.bytes()), 2)
	for _, tt := range []struct {
		function, behind string
		at               int64
		right            bool
	}{
		{function: names[0], at: 30, right: true},
		{function: names[1], at: 30},
		{at: 30},
		{at: 30, behind: "no leader", right: true},
		{at: 15, right: true},
	} {
		frames := []api.Frame{{Place: api.Place{Function: tt.function}}}
		stacks := api.Stacks{Threads: []api.Stack{{Frames: frames}}, Modules: []api.StackModule{{}}, Behind: tt.behind}
		if _, err := l.judgeStacks(cr, stacks, span{tt.at, tt.at + 1}); (err == nil) != tt.right {
			t.Errorf("judgeStacks(%+v) = %v", tt, err)
		}
	}
}
