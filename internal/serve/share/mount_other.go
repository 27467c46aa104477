//go:build !linux && !windows

package share

func isMountPoint(dir string) bool { return isDeviceRoot(dir) }
