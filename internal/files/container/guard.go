package container

import "io"

// guard calls a third-party parser, and converts a panic into a corrupt archive error. Member callbacks must run outside call, so that our
// own bugs are not reported as corruption.
func guard[T any](call func() (T, error)) (result T, err error) {
	defer func() {
		if p := recover(); p != nil {
			err = damaged("the decoder failed with %q", p)
		}
	}()
	return call()
}

// guarded wraps a third-party reader that may panic.
type guarded struct{ r io.Reader }

// Read implements io.Reader. If the wrapped reader panics, it returns a corrupt archive error instead.
func (g guarded) Read(p []byte) (int, error) {
	return guard(func() (int, error) { return g.r.Read(p) })
}

// truncatedError returns the error for a container that is shorter than its header says.
func (w *walk) truncatedError(expected uint64) error {
	return damaged("%s: truncated: found %d bytes, expected %d", w.name, w.size, expected)
}
