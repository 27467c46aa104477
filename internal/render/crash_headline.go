package render

import (
	"cmp"
	"slices"
	"strings"

	"symkeep/internal/api"
)

// A Headline says what went wrong in a crash, and where. Unknown parts are empty.
type Headline struct {
	Version string // such as "till 2.2.0"
	What    string // the cause, or else the reason that the system gives
	Where   string // such as "in price, till.cc:8"
	Doubt   string // why the cause may be wrong
}

func newHeadline(s api.Stacks, reason string) Headline {
	cause := s.Info.Cause
	h := Headline{What: cause.String(), Where: where(s), Doubt: cause.Guess}
	if cause.Kind == "" {
		h.What = joinSet(" ", reason, h.What)
	}
	if s.Build.Package != "" || s.Build.Candidates != nil {
		h.Version = s.Build.Name()
	}
	return h
}

// Title returns a text such as `till 2.2.0: uncaught std::out_of_range "map::at"`.
func (h Headline) Title() string { return joinSet(": ", h.Version, h.What) }

// where returns the first call of the signature, or the functions of a recursion.
func where(s api.Stacks) string {
	sig := s.Signature
	if len(sig.Frames) == 0 || sig.Thread < 0 || sig.Thread >= len(s.Threads) {
		return ""
	}
	thread := s.Threads[sig.Thread]
	i := slices.IndexFunc(thread.Frames, func(f api.Frame) bool { return f.Frame == sig.Frame })
	if i < 0 {
		return ""
	}
	f := thread.Frames[i]
	text := "in " + joinSet(", ", cmp.Or(f.Export, sig.Frames[0]), sig.Place)
	if sig.Overflow {
		text = "in " + strings.Join(sig.Frames, ", ")
	}
	if len(s.Threads) > 1 && thread.Name != api.LastException && (s.Info.Thread == nil || *s.Info.Thread != sig.Thread) {
		text += ", " + threadTitle(sig.Thread, thread)
	}
	if !f.Certain() {
		text += " [guess]"
	}
	return text
}
