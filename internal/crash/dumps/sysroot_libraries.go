package dumps

import (
	"context"
	"path/filepath"
	"strings"

	"slices"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/internal/crash/addrmap/build"
	"symkeep/internal/files/extract"
)

// libraryDirectories lists where Linux distributions and Android install their libraries.
var libraryDirectories = []string{
	"/usr/lib/x86_64-linux-gnu", "/usr/lib/aarch64-linux-gnu", "/usr/lib/i386-linux-gnu", "/usr/lib64", "/usr/lib32", "/usr/lib",
	"/lib/x86_64-linux-gnu", "/lib/aarch64-linux-gnu", "/lib/i386-linux-gnu", "/lib64", "/lib32", "/lib",
	"/system/lib64", "/system/lib", "/apex/com.android.runtime/lib64/bionic", "/apex/com.android.runtime/lib/bionic",
}

// MarkSystemLibraries sets Vendor for each library that the crash names without a directory, if a system directory contains a file
// with the same name and build ID. With a container image, it does so for its system files. Like AddRules, it returns when ctx ends.
func (s *Sysroot) MarkSystemLibraries(ctx context.Context, c *api.Crash) {
	const maxCacheBytes = 1 << 20
	for i, m := range c.Modules {
		if s.extracted != nil {
			isSystemFile := func(f extract.File) bool { return catalog.IsSystemFile(f.Path) }
			c.Modules[i].Vendor = m.Vendor || slices.ContainsFunc(s.membersWith(imageKeys(m)), isSystemFile)
			continue
		}
		paths := s.systemPaths(m.Path)
		if m.Vendor || len(m.Keys) == 0 || len(paths) == 0 || ctx.Err() != nil {
			continue
		}
		key := cacheKey(m)
		installed, cached := s.installed.Get(key)
		if !cached {
			found := readImage(ctx, paths, m, func(build.Input) *bool { return new(true) })
			installed = found != nil
			s.installed.Trim(maxCacheBytes)
			s.installed.Put(key, installed, int64(len(key)))
		}
		c.Modules[i].Vendor = installed
	}
}

// systemPaths returns the possible paths of an ELF library that a dump names without a directory. It returns nil for other names.
func (s *Sysroot) systemPaths(name string) []string {
	if strings.ContainsAny(name, `/\:`) || !strings.Contains(name, ".so") {
		return nil
	}
	var paths []string
	for _, dir := range libraryDirectories {
		paths = append(paths, filepath.Join(s.Dir, dir, name))
	}
	return paths
}
