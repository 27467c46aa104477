package lookup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path"
	"slices"
	"strings"

	"symkeep/internal/api"
	"symkeep/internal/auth/access"
	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/internal/symid"
	"symkeep/raftfsm/view"
)

// maxMetadata limits the number of files in one answer.
const maxMetadata = 1000

// Metadata returns the ELF files of good packages that a debuginfod client searches: by build id (key "buildid"), by path
// ("file") or by a pattern for the path ("glob"), in which no wildcard matches a slash. If a file came in an archive, its path
// inside the archive has to match completely. The other paths begin at some build folder, so only their end has to match. Any
// other key or value is an error that wraps catalog.ErrInvalid. Source: debuginfod(8), "/metadata".
func (l *Locator) Metadata(ctx context.Context, key, value string) (api.Metadata, error) {
	m := api.Metadata{Results: []api.MetadataFile{}, Complete: l.lease.acquire(ctx) == nil && l.conditions.Compared() == nil}
	views := l.fsm.Within(access.ScopeOf(ctx))
	var keys []symid.IndexKey
	switch key {
	case "buildid":
		id, err := symid.ParseBuildID(value)
		if err != nil {
			return m, errmsg.Errorf(catalog.ErrInvalid, "metadata: %v", err)
		}
		for _, a := range []symid.Artifact{symid.Executable, symid.Debuginfo} {
			keys = append(keys, symid.BuildIDKey(id, a, "").Index())
		}
		value = "" // any path
	case "file", "glob":
		if key == "file" {
			value = escapeWildcards.Replace(value)
		} else {
			value = fromFnmatch.Replace(value)
		}
		base := path.Base(value)
		if _, err := path.Match(value, ""); err != nil || value == "" || base == "/" || len(base) > symid.MaxName {
			return m, errmsg.Errorf(catalog.ErrInvalid, "metadata: %s %.200q: expected a path", key, value)
		}
		var whole bool
		var err error
		if keys, whole, err = views.BuildIDs(base, maxMetadata); err != nil {
			return m, err
		}
		m.Complete = m.Complete && whole
	default:
		return m, errmsg.Errorf(catalog.ErrInvalid, "metadata: key %.40q: expected file, glob or buildid", key)
	}
	for _, k := range keys {
		if ctx.Err() != nil {
			m.Complete = false
			break
		}
		if err := addMetadata(views, &m, k, value); err != nil {
			return m, err
		}
	}
	slices.SortFunc(m.Results, func(a, b api.MetadataFile) int {
		return cmp.Or(cmp.Compare(a.File, b.File), cmp.Compare(a.Archive, b.Archive), cmp.Compare(a.BuildID, b.BuildID), cmp.Compare(b.Type, a.Type))
	})
	return m, nil
}

// escapeWildcards escapes the special characters of a pattern.
var escapeWildcards = strings.NewReplacer(`\`, `\\`, `*`, `\*`, `?`, `\?`, `[`, `\[`)

// fromFnmatch converts the negation in patterns of fnmatch(3), [!...], to the form of path.Match, [^...].
var fromFnmatch = strings.NewReplacer(`\[`, `\[`, `[!`, `[^`)

// addMetadata adds the files that have a key and a matching path. If several packages have a file with the same path, it
// adds one of them.
func addMetadata(views view.Views, m *api.Metadata, key symid.IndexKey, want string) error {
	k, err := symid.ParseIndexKey(key)
	if err != nil {
		return err
	}
	found, err := views.Lookup(key)
	if err != nil {
		return err
	}
	kind := "executable"
	if k.Artifact == symid.Debuginfo {
		kind = "debuginfo"
	}
	known := map[string]bool{}
	for _, c := range found {
		f, err := views.File(c.Package, c.File)
		if errors.Is(err, catalog.ErrNotFound) {
			continue // deleted since the lookup
		}
		if err != nil {
			return err
		}
		if known[f.Path] || !pathMatches(want, f.Path) {
			continue
		}
		known[f.Path] = true
		if len(m.Results) == maxMetadata {
			m.Complete = false
			return nil
		}
		r := api.MetadataFile{Type: kind, BuildID: fmt.Sprintf("%x", k.ID), Package: c.Package}
		if r.Archive, r.File = catalog.SplitArchive(f.Path); r.Archive != "" {
			r.Archive = "/" + r.Archive
		}
		r.File = "/" + r.File
		m.Results = append(m.Results, r)
	}
	return nil
}

// pathMatches reports whether the path of a file matches a pattern, see Metadata. An empty pattern matches all.
func pathMatches(pattern, file string) bool {
	archive, inside := catalog.SplitArchive(file)
	if archive != "" {
		ok, _ := path.Match(pattern, "/"+inside)
		return ok || pattern == ""
	}
	pattern = strings.Trim(pattern, "/")
	elems := strings.Split(file, "/")
	end := strings.Join(elems[max(0, len(elems)-strings.Count(pattern, "/")-1):], "/")
	ok, _ := path.Match(pattern, end)
	return ok || pattern == ""
}
