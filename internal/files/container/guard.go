package container

import "io"

// guard calls a library that parses foreign bytes, and turns its panic into an error. Visits must stay outside of call, so that a
// bug of ours is not taken for damage.
func guard[T any](call func() (T, error)) (result T, err error) {
	defer func() {
		if p := recover(); p != nil {
			err = damaged("the decoder failed with %q", p)
		}
	}()
	return call()
}

// guarded is a reader of a library that may panic.
type guarded struct{ r io.Reader }

func (g guarded) Read(p []byte) (int, error) {
	return guard(func() (int, error) { return g.r.Read(p) })
}

// cutShort returns the error for a container that is shorter than its header says.
func (w *walk) cutShort(wanted uint64) error {
	return damaged("%s: truncated: found %d bytes, expected %d", w.name, w.size, wanted)
}
