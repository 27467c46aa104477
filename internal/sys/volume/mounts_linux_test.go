package volume

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

func TestMissingMount(t *testing.T) {
	point := filepath.Join(t.TempDir(), "my nas")
	if err := os.Mkdir(point, 0o700); err != nil {
		t.Fatal(err)
	}
	entry := "nas:/export " + strings.ReplaceAll(point, " ", `\040`) + "/ nfs "
	for _, tt := range []struct{ fstab, path, want string }{
		{entry + "nofail 0 0", point, point},
		{"/dev/sda1 / ext4 defaults\n" + entry, point + "/symkeep", point},
		{entry, point + "2", ""},
		{"#" + entry, point, ""},
		{entry + "rw,bind", point, ""},
		{"proc /proc proc defaults", "/proc/self", ""},
	} {
		if got := missingMount(tt.fstab, tt.path); got != tt.want {
			t.Errorf("missingMount(%q, %q) = %q, want %q", tt.fstab, tt.path, got, tt.want)
		}
	}
}

func TestMayShareDisk(t *testing.T) {
	if !MayShareDisk(t.TempDir(), t.TempDir()) || MayShareDisk(t.TempDir(), "/proc") {
		t.Error("want one disk for two temporary directories, and another for /proc")
	}
}

// The tree follows Documentation/ABI/stable/sysfs-block in the kernel.
func TestDisksBelow(t *testing.T) {
	sys := resolve(t.TempDir())
	for _, dir := range []string{"sda/sda1/partition", "sda/sda2/partition", "sdb/slaves", "dm-0/slaves"} {
		if err := os.MkdirAll(filepath.Join(sys, dir), 0o700); err != nil {
			t.Fatal(err)
		}
	}
	for _, part := range []string{"sda/sda2", "sdb"} {
		if err := os.Symlink("../../"+part, filepath.Join(sys, "dm-0/slaves", filepath.Base(part))); err != nil {
			t.Fatal(err)
		}
	}
	for device, want := range map[string][]string{"sda/sda1": {sys + "/sda"}, "dm-0": {sys + "/sda", sys + "/sdb"}, "none": nil} {
		if got := disksBelow(filepath.Join(sys, device)); !slices.Equal(got, want) {
			t.Errorf("disksBelow(%s) = %q, want %q", device, got, want)
		}
	}
}
