//go:build !linux

package volume

func disksOf(string) []string { return nil }

// MissingMount returns "", because only Linux declares its mounts in /etc/fstab.
func MissingMount(string) string { return "" }
