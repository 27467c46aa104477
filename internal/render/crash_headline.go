package render

import (
	"cmp"
	"slices"
	"strings"

	"symkeep/internal/api"
	"symkeep/internal/sys/lazyre"
)

// A Headline says what went wrong in a crash, and where. Unknown parts are empty.
type Headline struct {
	Version string // such as "till 2.2.0"
	What    string // the cause, or else the reason that the system gives
	Where   string // such as "in price, till.cc:8"
	Doubt   string // why the cause may be wrong
}

// newHeadline summarizes a symbolicated crash. The version is set only if the build was identified.
func newHeadline(s api.Stacks) Headline {
	h := Headline{What: describeCause(s.Info), Where: describeLocation(s), Doubt: s.Info.Cause.Guess}
	if s.Info.IsDelayed() {
		h.Doubt = joinSet("; ", h.Doubt, api.DelayedFault)
	}
	if s.Build.Package != "" || s.Build.Candidates != nil {
		h.Version = s.Build.Name()
	}
	return h
}

// Title returns a text such as `till 2.2.0: uncaught std::out_of_range "map::at"`.
func (h Headline) Title() string { return joinSet(": ", h.Version, h.What) }

// describeCause returns the diagnosed cause of a crash, or the signal or exception if the cause is unknown.
func describeCause(info api.CrashInfo) string {
	cause := info.Cause
	switch {
	case cause.Kind == "" && strings.HasSuffix(info.Type, "SI_TKILL"): // the address is only that of raise
		return joinSet(" ", info.Type, cause.String())
	case cause.Kind == "":
		return joinSet(" ", crashReason(info), cause.String())
	case cause.Kind == api.CauseInvalidAccess:
		details := api.Cause{Message: cause.Message, Guess: cause.Guess}
		return joinSet(" ", "invalid memory access", describeAccess(info), details.String())
	}
	return cause.String()
}

// describeAccess says what kind of memory an invalid access touched, as far as the system reports it.
func describeAccess(info api.CrashInfo) string {
	switch {
	case isProtectionFault(info):
		return "through a wild pointer"
	case info.Address == nil || !accessFault().MatchString(info.Type): // a signal handler has ended the program
		return ""
	case unmappedFault().MatchString(info.Type):
		return "through a wild pointer to " + info.Address.String()
	}
	return "at " + info.Address.String()
}

var (
	accessFault   = lazyre.New(`SEGV_|ACCESS|segfault|Sanitizer`)
	unmappedFault = lazyre.New(`SEGV_MAPERR|KERN_INVALID_ADDRESS`)
)

// isProtectionFault recognizes the x86 fault for which the kernel has no address, and reports 0 instead.
func isProtectionFault(info api.CrashInfo) bool {
	isZero := info.Address == nil || *info.Address == 0
	return isZero && (strings.HasSuffix(info.Type, "SI_KERNEL") || strings.HasSuffix(info.Type, "GPFLT"))
}

// crashReason returns a text such as "SIGSEGV / SEGV_MAPERR at 0x8".
func crashReason(info api.CrashInfo) string {
	reason := info.Type
	if reason != "" && info.Address != nil && !isProtectionFault(info) && !info.IsDelayed() {
		reason += " at " + info.Address.String()
	}
	if info.Cause.Signal != "" {
		reason += ", from the handler for " + info.Cause.Signal
	}
	return reason
}

// describeLocation returns text such as "in price, till.cc:8" for the top frame of the crash signature. For a stack overflow, it
// lists the recursive functions. It adds the thread if that is not the crashing one, and marks uncertain locations.
func describeLocation(s api.Stacks) string {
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
	isCrashingThread := s.Info.Thread != nil && *s.Info.Thread == sig.Thread
	if len(s.Threads) > 1 && !isCrashingThread && thread.Name != api.LastException {
		text += ", " + threadTitle(sig.Thread, thread)
	}
	// The signature may blame a blocked thread, although the headline shows the crashing thread's own assertion or panic.
	blamesOtherThread := sig.Cause == api.CauseHang && s.Info.Cause.Kind != api.CauseHang
	if !f.Certain() || blamesOtherThread || s.Info.IsDelayed() || sig.ThreadGuessed {
		text += " [guess]"
	}
	return text
}
