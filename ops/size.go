package ops

import "symkeep/internal/sys/bytesize"

// A SizeFlag is the value of a flag with a size. For a flag with a default, point Bytes at the variable that holds it. Otherwise Bytes
// is nil until the flag is set.
type SizeFlag struct{ Bytes *int64 }

// String returns the exact size in the largest unit.
func (f *SizeFlag) String() string {
	if f.Bytes == nil {
		return ""
	}
	return bytesize.Format(*f.Bytes)
}

// Set implements pflag.Value.
func (f *SizeFlag) Set(s string) error {
	n, err := bytesize.Parse(s)
	if err != nil {
		return err
	}
	if f.Bytes == nil {
		f.Bytes = new(int64)
	}
	*f.Bytes = n
	return nil
}

// Type implements pflag.Value.
func (f *SizeFlag) Type() string { return "SIZE" }
