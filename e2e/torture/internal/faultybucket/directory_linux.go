package faultybucket

import (
	"context"
	"errors"
	"fmt"
	"os"
	"time"

	"symkeep/e2e/rig"
	"symkeep/internal/catalog"
	"symkeep/internal/store/bucket"
)

// A Directory is a backup directory that all nodes share.
type Directory struct{ mount *rig.Mount }

// MountDirectory mounts an empty directory below dir.
func MountDirectory(dir string) (*Directory, error) {
	m, err := rig.NewMount(dir)
	return &Directory{m}, err
}

// URL returns the value of --backup-dir.
func (d *Directory) URL() string { return d.mount.Point }

// Faults returns the ways in which the mount can fail.
func (d *Directory) Faults() []Fault {
	sicken := func(s rig.Sickness) func() error {
		return func() error { return d.mount.Sicken(s) }
	}
	heal := sicken(rig.Sickness{})
	return []Fault{
		{"slow", sicken(rig.Sickness{SlowSync: 700 * time.Millisecond}), heal},
		{"failing syncs", sicken(rig.Sickness{FailSync: true}), heal},
		{"failing writes", sicken(rig.Sickness{FailWrite: true}), heal},
		{"hanging", d.mount.Hang, d.mount.Resume},
		{"empty", d.hide, d.show},
	}
}

// hide makes the mount look like an empty mount point. A real unmount wouldn't reach the nodes, which have their own mount namespaces.
func (d *Directory) hide() error {
	return errors.Join(os.Rename(d.mount.Backing, d.hidden()), os.Mkdir(d.mount.Backing, 0o755))
}

// show ends hide. It fails if a node has written to the empty directory.
func (d *Directory) show() error {
	if err := os.Remove(d.mount.Backing); err != nil {
		return fmt.Errorf("the empty mount point was changed: %w", err)
	}
	return os.Rename(d.hidden(), d.mount.Backing)
}

func (d *Directory) hidden() string { return d.mount.Backing + ".hidden" }

// Contents is as in Bucket, but excuses nothing.
func (d *Directory) Contents(ctx context.Context) (map[catalog.Digest]bool, error) {
	u, err := bucket.Parse(d.mount.Backing)
	if err != nil {
		return nil, err
	}
	b, err := bucket.Open(u, bucket.Access{})
	if err != nil {
		return nil, err
	}
	defer b.Close()
	return contents(ctx, b, func(string) bool { return false })
}

// Close unmounts the directory.
func (d *Directory) Close() {
	_ = d.mount.Unmount() // the file system's process also does that when this one ends
}
