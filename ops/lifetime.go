package ops

import (
	"time"

	"github.com/spf13/pflag"

	"symkeep/internal/api"
	"symkeep/internal/render"
)

// A lifetime is the value of a flag such as 90d. Zero means without end.
type lifetime struct{ time.Duration }

// Set implements pflag.Value.
func (l *lifetime) Set(text string) (err error) {
	l.Duration, err = api.ParseLifetime(text)
	return err
}

// String implements pflag.Value.
func (l *lifetime) String() string {
	if l.Duration == 0 {
		return ""
	}
	return render.Duration(l.Duration)
}

// Type implements pflag.Value.
func (l *lifetime) Type() string { return "duration" }

// LifetimeFlag adds a flag for a token lifetime, such as 90d. Its value is 0 if it is not set, or set to "never".
func LifetimeFlag(f *pflag.FlagSet, name, usage string) *time.Duration {
	var l lifetime
	f.Var(&l, name, usage)
	return &l.Duration
}
