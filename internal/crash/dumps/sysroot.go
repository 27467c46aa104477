package dumps

import (
	"cmp"
	"context"
	"io"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"syscall"

	"symkeep/internal/api"
	"symkeep/internal/crash/addrmap/build"
	"symkeep/internal/files/extract"
	"symkeep/internal/symid"
	"symkeep/internal/sys/lazyre"
	"symkeep/internal/sys/localpath"
	"symkeep/internal/sys/lru"
	"symkeep/internal/validate"
)

// A Sysroot reads unwind rules and exported names from the files of the machine that crashed, and caches them. It is not safe for concurrent use.
type Sysroot struct {
	Dir     string // has copies of the files. If it is empty, they are at their own paths
	tables  lru.Map[string, *ruleTable]
	exports lru.Map[string, *exportTable]

	installed lru.Map[string, bool] // whether a system directory contains the module

	// If the files are from an archive, these replace Dir.
	extracted *extract.Dir
	members   map[symid.IndexKey][]extract.File
}

// cacheKey returns the path and the ids of a module.
func cacheKey(m api.CrashModule) string {
	key := m.Path
	for _, k := range m.Keys {
		key += "\n" + k.Q
	}
	return key
}

// HasRead reports whether an earlier call of AddRules has searched the file of a module, so that the next call is cheap.
func (s *Sysroot) HasRead(m api.CrashModule) bool {
	_, ok := s.tables.Peek(cacheKey(m))
	return ok
}

// AddRules adds the unwind rules of a module to a crash, if the folder has a file with the id of that module. It reports whether
// it has. A dump may name any path, also one on a file server that hangs, so AddRules returns when ctx ends.
func (s *Sysroot) AddRules(ctx context.Context, c *api.Crash, module int) bool {
	m, offsets := &c.Modules[module], codeOffsets(c, module)
	if len(offsets) == 0 || ctx.Err() != nil {
		return false
	}
	key := cacheKey(*m)
	table, ok := s.tables.Get(key)
	if !ok {
		table = readImage(ctx, s.Paths(m.Path, imageKeys(*m)), *m, readRuleTable)
		cost := int64(len(key)) + cmp.Or(table, &ruleTable{}).bytes
		s.tables.Trim(max(0, maxTableBytes-cost))
		s.tables.Put(key, table, cost)
	}
	m.Rules = table.rulesFrom(m.Base, offsets)
	return len(m.Rules) > 0
}

// readImage returns the table that read makes of the first image of m among some files, or nil.
func readImage[T ruleTable | exportTable | bool](ctx context.Context, paths []string, m api.CrashModule, read func(build.Input) *T) *T {
	found := make(chan *T, 1)
	go func() { // nothing can interrupt a read, so this ends with the process at the latest
		var table *T
		for i := 0; i < len(paths) && table == nil; i++ {
			table = readFile(paths[i], m, read)
		}
		found <- table
	}()
	select {
	case table := <-found:
		return table
	case <-ctx.Done():
		return nil
	}
}

// localPath matches an absolute path with slashes, and has its part after the drive. It does not match the path of a file server
// or a device of Windows, because opening it would contact a machine that the dump names.
var localPath = lazyre.New(`^(?:[A-Za-z]:)?(/[^/?].*)$`)

// Paths returns the places on this machine where the image with some keys may be, which a dump names. The caller must check the ID of
// the file that it finds. Distributions have moved /lib to /usr/lib, and Windows ignores case.
func (s *Sysroot) Paths(named string, keys []symid.Key) (all []string) {
	if s.extracted != nil {
		for _, member := range s.membersWith(keys) {
			all = append(all, member.Local)
		}
		return all
	}
	slashed := strings.TrimPrefix(strings.ReplaceAll(named, `\`, "/"), "//?/")
	places := []string{"/" + path.Base(slashed)}
	if match := localPath().FindStringSubmatch(slashed); match != nil {
		own := path.Clean(match[1])
		places = []string{own, "/usr" + own, strings.TrimPrefix(own, "/usr"), places[0]}
		if s.Dir == "" && filepath.IsAbs(slashed) {
			return []string{filepath.Clean(slashed), places[1], places[2]}
		}
	}
	all = s.systemPaths(named)
	if s.Dir == "" {
		return all
	}
	for _, place := range places {
		for _, spelled := range []string{place, strings.ToLower(place)} {
			if joined := filepath.Join(s.Dir, path.Clean("/"+spelled)); !slices.Contains(all, joined) {
				all = append(all, joined)
			}
		}
	}
	return all
}

// readFile calls read for the file at path. It returns nil unless that is a regular file with the id of m.
func readFile[T ruleTable | exportTable | bool](path string, m api.CrashModule, read func(build.Input) *T) *T {
	if info, err := os.Stat(path); err != nil || !localpath.IsFile(info) { // opening a device may have effects
		return nil
	}
	f, err := os.OpenFile(path, os.O_RDONLY|syscall.O_NONBLOCK, 0) // it may have become a pipe
	if err != nil {
		return nil
	}
	defer f.Close()
	info, err := f.Stat()
	if err != nil || !localpath.IsFile(info) || info.Size() == 0 { // most files of /proc have no size
		return nil
	}
	image := build.Input{File: io.NewSectionReader(f, 0, info.Size())}
	id, err := validate.Identify(image.File, info.Size(), m.Name)
	key, ok := imageKey(id, m)
	if err != nil || !ok {
		return nil
	}
	if key.Kind == symid.KindMachO {
		image.UUID = symid.GUID([]byte(key.ID))
	}
	return read(image)
}

// imageKeys returns the keys of a module's image.
func imageKeys(m api.CrashModule) (keys []symid.Key) {
	for _, k := range m.Keys {
		if q, err := symid.ParseQuery(k.Q); err == nil && k.Role == api.KeyImage {
			keys = append(keys, q.Keys...)
		}
	}
	return keys
}

// imageKey returns the key under which a file is the image of m. Different builds for Windows may have the same key, so the file must
// also name the PDB of m, if both name one.
func imageKey(id validate.Identity, m api.CrashModule) (found symid.Key, ok bool) {
	for _, wanted := range m.Keys {
		q, err := symid.ParseQuery(wanted.Q)
		if err != nil || len(q.Keys) == 0 {
			continue
		}
		k := q.Keys[0]
		if k.Kind == symid.KindPDB && namesOtherPDB(id, k) {
			return found, false
		}
		for _, have := range id.Keys {
			if wanted.Role == api.KeyImage && have.Key.Index() == k.Index() {
				found, ok = k, true
			}
		}
	}
	return found, ok
}

func namesOtherPDB(id validate.Identity, pdb symid.Key) bool {
	refs := slices.DeleteFunc(slices.Clone(id.Refs), func(r validate.Ref) bool { return r.Kind != validate.RefPDB })
	return len(refs) > 0 && !slices.ContainsFunc(refs, func(r validate.Ref) bool { return strings.HasPrefix(pdb.ID, string(r.Debug.GUID[:])) })
}
