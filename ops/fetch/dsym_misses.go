package fetch

import (
	"cmp"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"symkeep/internal/api"
	"symkeep/internal/symid"
)

// FORMAT.md describes these files.
const (
	missesDir = ".misses"
	sweptFile = ".swept"

	missLifetime = 10 * time.Minute
)

// A missList remembers the UUIDs for which some servers have no dSYM. Each is an empty file, so processes need no lock. Errors only
// make lookups slower.
type missList struct {
	dir    string
	reader string // identifies the servers and credentials, because another token may see more products
}

func (c *dsymCache) missesOf(clients []*api.Client) missList {
	var readers []string
	for _, client := range clients {
		readers = append(readers, client.Fingerprint())
	}
	slices.Sort(readers)
	return missList{filepath.Join(c.root, missesDir), shortHash(strings.Join(readers, " "))}
}

func (m missList) path(uuid symid.GUID) string {
	return filepath.Join(m.dir, m.reader+"-"+appleUUID(uuid))
}

func (m missList) has(uuid symid.GUID) bool { return isRecent(m.path(uuid)) }

func (m missList) forget(uuid symid.GUID) { _ = os.Remove(m.path(uuid)) }

// add records a miss with the time at which its request began. It also deletes expired misses, once per missLifetime.
func (m missList) add(uuid symid.GUID, begun time.Time) {
	_ = cmp.Or(os.MkdirAll(m.dir, 0o700), touch(m.path(uuid), begun))
	swept := filepath.Join(m.dir, sweptFile)
	if isRecent(swept) || touch(swept, time.Now()) != nil {
		return
	}
	files, _ := os.ReadDir(m.dir)
	for _, f := range files {
		if path := filepath.Join(m.dir, f.Name()); !isRecent(path) {
			_ = os.Remove(path)
		}
	}
}

// touch sets the time explicitly, because a network file system has its own clock.
func touch(path string, at time.Time) error {
	return cmp.Or(os.WriteFile(path, nil, 0o600), os.Chtimes(path, at, at))
}

// isRecent is false for a time in the future, which means that the clock was set back.
func isRecent(path string) bool {
	info, err := os.Stat(path)
	if err != nil {
		return false
	}
	age := time.Since(info.ModTime())
	return age >= 0 && age < missLifetime
}
