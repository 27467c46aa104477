package share

import "golang.org/x/sys/unix"

// isMountPoint also recognizes bind mounts, on Linux 5.8 and later.
func isMountPoint(dir string) bool {
	var st unix.Statx_t
	if err := unix.Statx(unix.AT_FDCWD, dir, 0, 0, &st); err == nil && st.Attributes_mask&unix.STATX_ATTR_MOUNT_ROOT != 0 {
		return st.Attributes&unix.STATX_ATTR_MOUNT_ROOT != 0
	}
	return isDeviceRoot(dir)
}
