package addrmaptest

import (
	"testing"

	"symkeep/internal/crash/addrmap"
)

func TestDifference(t *testing.T) {
	const unreadable = "_ZN1A4loadILm1EEEN2IfIXsr3HasIXT_EE5valueEvE4typeEv"
	frame := func(function, file string, line uint32) []addrmap.Inline {
		return []addrmap.Inline{{Function: function, File: file, Line: line}}
	}
	for _, tt := range []struct {
		ours, theirs []addrmap.Inline
		want         string
	}{
		{frame("f(int)", `C:\a.c`, 1), frame("_Z1fi.part.0.cold", `C:/a.c`, 1), ""},
		{frame("ns::f", "", 0), frame("f", "a.c", 0), ""},
		{frame("A<B::C>::load<D::E>", "a.c", 1), frame(unreadable, "a.c", 1), ""},
		{frame("A::store<1>", "a.c", 1), frame(unreadable, "a.c", 1), "function"},
		{frame("f(long)", "a.c", 1), frame("_Z1fi", "a.c", 1), "function"},
		{frame("", "", 0), frame("f", "", 0), "unnamed"},
		{frame("f", "b.c", 1), frame("f", "a.c", 1), "file"},
		{frame("f", "a.c", 2), frame("f", "a.c", 1), "line"},
		{frame("f", "a.c", 1), append(frame("f", "a.c", 1), frame("g", "a.c", 9)...), "inline chain"},
	} {
		if got := difference(tt.ours, tt.theirs, nil); got != tt.want {
			t.Errorf("difference(%v, %v) = %q, want %q", tt.ours, tt.theirs, got, tt.want)
		}
	}
}
