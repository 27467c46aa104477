package lazyre

import "testing"

func TestCompilesOnce(t *testing.T) {
	digits := New(`\d+`)
	first := digits()
	if got := first.FindString("frame 47"); got != "47" {
		t.Errorf("found %q, want 47", got)
	}
	if digits() != first {
		t.Error("the second call compiled the expression again")
	}
}

func TestInvalidExpressionPanicsWithoutUse(t *testing.T) {
	defer func() {
		if recover() == nil {
			t.Error("CompileAll accepted an open parenthesis")
		}
	}()
	New(`(`)
	CompileAll()
}
