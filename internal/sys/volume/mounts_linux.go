package volume

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/prometheus/procfs"
	"golang.org/x/sys/unix"
)

// disksOf returns names for the disks and pools that store a directory, as far as the kernel shows them.
func disksOf(path string) []string {
	device, err := fileSystemOf(path)
	if err != nil {
		return nil
	}
	// Each subvolume of Btrfs and each dataset of ZFS has a device number that belongs to no disk.
	switch mount := mountOf(resolve(path)); mount.FSType {
	case "btrfs":
		return append(disksBelow("/sys/class/block/"+filepath.Base(mount.Source)), mount.Source)
	case "zfs":
		pool, _, _ := strings.Cut(mount.Source, "/")
		return []string{pool}
	}
	return disksBelow(fmt.Sprintf("/sys/dev/block/%d:%d", unix.Major(device), unix.Minor(device)))
}

// disksBelow follows a block device in sysfs through partitions, RAID, LVM and encryption down to whole disks.
func disksBelow(device string) (disks []string) {
	device, err := filepath.EvalSymlinks(device)
	if err != nil {
		return nil
	}
	if _, err := os.Stat(filepath.Join(device, "partition")); err == nil {
		device = filepath.Dir(device)
	}
	parts, _ := os.ReadDir(filepath.Join(device, "slaves")) // a plain disk has none
	if len(parts) == 0 {
		return []string{device}
	}
	for _, part := range parts {
		disks = append(disks, disksBelow(filepath.Join(device, "slaves", part.Name()))...)
	}
	return disks
}

// mountOf returns the innermost mount that contains a path, or the zero value if the mounts are unknown.
func mountOf(path string) (found procfs.MountInfo) {
	mounts, _ := procfs.GetMounts()
	for _, m := range mounts {
		if contains(unescape(m.MountPoint), path) && len(m.MountPoint) >= len(found.MountPoint) {
			found = *m
		}
	}
	return found
}

// MissingMount returns the mount point at or above an absolute path that /etc/fstab declares, but at which nothing is mounted. It
// returns "" if there is none.
func MissingMount(path string) string {
	fstab, _ := os.ReadFile("/etc/fstab") // containers have none
	return missingMount(string(fstab), resolve(path))
}

// missingMount reads the format of fstab(5). It compares devices, because systemd's ReadWritePaths makes a mount of any directory.
func missingMount(fstab, path string) string {
	for line := range strings.Lines(fstab) {
		fields := strings.Fields(line)
		if len(fields) < 3 || strings.HasPrefix(fields[0], "#") {
			continue
		}
		point := filepath.Clean(unescape(fields[1]))
		isBind := len(fields) > 3 && slices.ContainsFunc(strings.Split(fields[3], ","), func(o string) bool { return o == "bind" || o == "rbind" })
		if point != "/" && !isBind && contains(point, path) && !Differ(point, filepath.Dir(point)) {
			return point
		}
	}
	return ""
}

func contains(dir, path string) bool {
	return strings.HasPrefix(path+"/", strings.TrimSuffix(dir, "/")+"/")
}

func unescape(mountPoint string) string { return strings.ReplaceAll(mountPoint, `\040`, " ") }

// resolve follows the links in a path, if it exists.
func resolve(path string) string {
	if resolved, err := filepath.EvalSymlinks(path); err == nil {
		return resolved
	}
	return path
}
