//go:build !linux

package deliver

// giveWay does nothing here.
func giveWay() {}
