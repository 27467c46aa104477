package symbolicate

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"symkeep/internal/api"
	"symkeep/internal/auth/access"
	"symkeep/internal/catalog"
	"symkeep/internal/crash/addrmap"
	"symkeep/internal/errmsg"
	"symkeep/internal/peerapi"
	"symkeep/internal/render"
	"symkeep/internal/serve/ranking"
	"symkeep/internal/symid"
	"symkeep/internal/upstream"
	"symkeep/internal/validate"
	"symkeep/node/internal/child"
)

// A file is a debug file, an image or a Breakpad file that the cluster serves.
type file struct {
	peerapi.IndexFile
	role   api.KeyRole
	key    symid.Key         // the first key of the request
	stored catalog.Candidate // zero if the file is from an upstream
}

func (f file) name() string { return cmp.Or(f.stored.Name, upstream.FileName(f.key)) }

// A part is a file of a module, with its index.
type part struct {
	file
	job     peerapi.IndexJob
	index   *index
	rebuilt bool
}

// problem says why the index lacks something that the file should have, or is empty.
func (p *part) problem() string {
	if damaged := p.index.Info().Damaged; damaged > 0 {
		return fmt.Sprintf("%s has %s, so function names, line numbers or inlined calls may be missing: inspect the file with `symkeep check`",
			p.name(), render.Count(damaged, "corrupt part"))
	}
	if len(p.job.Link) > 0 && p.job.DWZ.Digest.IsZero() {
		return fmt.Sprintf("some function names for %s are in a separate dwz file: push the file with build ID %x", p.name(), p.job.Link)
	}
	return ""
}

// A search finds and opens the files of one module. It stops as soon as the module has what the caller needs, because a miss may have
// to wait for the leader or an upstream.
type search struct {
	*Module
	unwind bool
	found  map[api.KeyRole]bool
	doubt  error // why a better file may exist
}

// Open returns a module with names and unwind rules, and waits for its indexes. The caller closes it. If the error wraps
// catalog.ErrUnavailable, this node cannot know the symbols of the module now. If it wraps catalog.ErrInvalid, a key is malformed.
func (s *Service) Open(ctx context.Context, keys []api.ModuleKey) (*Module, error) {
	m, err := parseKeys(keys)
	if err != nil {
		return nil, err
	}
	return search{Module: &Module{s: s, keys: m}, unwind: true}.run(ctx)
}

// OpenVariant is Open with one of several debug files that have the module's ID. The caller must be allowed to read that file.
func (s *Service) OpenVariant(ctx context.Context, keys []api.ModuleKey, debug catalog.Candidate) (*Module, error) {
	m, err := parseKeys(keys)
	if err != nil {
		return nil, err
	}
	debug.Rank = validate.RankFull // variants have lower ranks, and an upstream's file must not replace them for that
	return search{Module: &Module{s: s, keys: m, variant: debug}, unwind: true}.run(ctx)
}

// OpenByID is Open for the name of a debug file and its debug id, as Breakpad has them. The module may lack unwind rules.
func (s *Service) OpenByID(ctx context.Context, name string, id symid.DebugID) (*Module, error) {
	if name = symid.BaseName(name); symid.CheckName(name) != nil {
		name = "_" // ELF and Mach-O files are found without a name
	}
	return search{Module: &Module{s: s, keys: keysOfDebugID(name, id)}}.run(ctx)
}

func (q search) run(ctx context.Context) (*Module, error) {
	q.found = map[api.KeyRole]bool{}
	if q.doubt = q.keys.addByDebugID(ctx, q.s.cfg.Locator); errors.Is(q.doubt, errAmbiguous) {
		q.problem = errmsg.Line(q.doubt)
		return q.Module, nil
	}
	q.addFiles(ctx)
	switch {
	case q.doubt == nil:
	case q.lacksNames() || ctx.Err() != nil:
		q.Close()
		return nil, unavailable(q.doubt)
	default: // only unwind rules may be missing, and every frame says how it was found
		q.problem = cmp.Or(q.problem, errmsg.Line(q.doubt))
	}
	if q.problem == "" && q.HasLines() && q.parts[0].index.Info().LacksSplit { // an image beside the debug file needs no dwp file
		q.problem = fmt.Sprintf("the inlining info for %s is in .dwo files, so a frame may show a line number from an inlined function: "+
			"push it with its .dwp file, or compile without -gsplit-dwarf", q.parts[0].name())
	}
	return q.Module, nil
}

func (q *search) addFiles(ctx context.Context) {
	if keys := q.keys.stored(api.KeyDebug); q.variant.Package != "" && len(keys) > 0 {
		q.add(ctx, api.KeyDebug, file{peerapi.IndexFile{Digest: q.variant.Digest}, api.KeyDebug, keys[0], q.variant}, nil)
	}
	if q.lacksNames() {
		q.addStored(ctx, api.KeyDebug)
	}
	if q.lacksNames() || q.lacksRules() {
		image := q.addStored(ctx, api.KeyImage)
		if image.Package != "" && len(q.keys[api.KeyDebug]) == 0 {
			q.doubt = cmp.Or(q.doubt, q.s.addByImage(ctx, q.keys, image))
			q.addStored(ctx, api.KeyDebug)
		}
	}
	if q.lacksNames() || q.lacksRules() {
		q.addStored(ctx, api.KeySym)
	}
	if q.lacksNames() {
		q.addForeign(ctx, api.KeyDebug)
	}
	if q.lacksNames() && !q.has(api.KeyDebug) {
		q.addForeign(ctx, api.KeySym)
	}
	if q.lacksRules() || len(q.parts) == 0 {
		q.addForeign(ctx, api.KeyImage)
	}
	if q.lacksNames() && len(q.keys[api.KeyDebug]) == 0 {
		q.addPDBOfForeignImage(ctx)
	}
}

// addPDBOfForeignImage adds the PDB that an image of an upstream names. A dump of the kernel has only the ids of images.
func (q *search) addPDBOfForeignImage(ctx context.Context) {
	i := slices.IndexFunc(q.parts, func(p *part) bool { return p.role == api.KeyImage && p.Upstream != nil })
	if i < 0 {
		return
	}
	path, err := read(ctx, q.s, q.parts[i], func(x *index) (string, error) { return x.PDB() })
	q.doubt = cmp.Or(q.doubt, err)
	if l, err := symid.ParseLookup(path); err == nil && len(l.Keys) > 0 {
		q.keys.addLookup(api.KeyDebug, l)
		q.addStored(ctx, api.KeyDebug)
		q.addForeign(ctx, api.KeyDebug)
	}
}

func (q *search) lacksNames() bool { return !q.HasLines() }
func (q *search) lacksRules() bool { return q.unwind && !q.has(api.KeyImage) && !q.has(api.KeySym) }

func (q *search) has(role api.KeyRole) bool {
	return slices.ContainsFunc(q.parts, func(p *part) bool { return p.role == role })
}

// addStored adds the file that the packages have for a role, and returns it.
func (q *search) addStored(ctx context.Context, role api.KeyRole) catalog.Candidate {
	f, err := q.s.findStored(ctx, role, q.keys.stored(role))
	if err == nil && role == api.KeyImage && q.s.isOtherBuild(ctx, q.keys, f.stored) {
		q.found[role] = true // so no upstream is asked
		f, err = q.s.findStored(ctx, role, moduleKeys{api.KeyDebug: q.keys[api.KeyDebug]}.stored(role))
	}
	if err == nil && role == api.KeyImage && q.isOtherFormat(ctx, f.stored) {
		return catalog.Candidate{}
	}
	q.add(ctx, role, f, err)
	return f.stored
}

// isOtherFormat reports whether an image is a Mach-O file although the module's debug file is an ELF file. Dart gives the same code the
// same ID in both formats, but other addresses.
func (q *search) isOtherFormat(ctx context.Context, image catalog.Candidate) bool {
	hasKind := func(c catalog.Candidate, kind catalog.FileKind) bool {
		f, err := q.s.views(ctx).File(c.Package, c.File)
		return err == nil && f.Kind == kind
	}
	isELF := func(p *part) bool {
		return p.key.Kind == symid.KindBuildID && len(p.key.ID) == len(symid.GUID{}) && hasKind(p.stored, catalog.KindELF)
	}
	return slices.ContainsFunc(q.parts, isELF) && hasKind(image, catalog.KindMachO)
}

// addForeign adds the file that the upstreams have for a role. As for debuggers, it must be certain that no package has one,
// other than a debug file without DWARF.
func (q *search) addForeign(ctx context.Context, role api.KeyRole) {
	for _, l := range q.keys[role] {
		if !q.found[role] && q.doubt == nil {
			f, err := q.s.findForeign(ctx, role, l, anyUpstream)
			q.add(ctx, role, f, err)
		}
	}
}

// add opens the index of a file, which is the result of a search with an error.
func (q *search) add(ctx context.Context, role api.KeyRole, f file, err error) {
	if err != nil {
		if !errors.Is(err, catalog.ErrNotFound) {
			q.doubt = cmp.Or(q.doubt, err)
		}
		return
	}
	q.found[role] = f.stored.Package == "" || !validate.LacksDWARF(f.key, f.stored.Rank)
	if f.stored.Package != "" {
		q.s.cfg.Used(f.stored.Package)
		if better, ok := q.s.findBetter(ctx, f); ok {
			q.add(ctx, role, better, nil)
			return
		}
	}
	if i := slices.IndexFunc(q.parts, func(p *part) bool { return p.Digest == f.Digest }); i >= 0 { // an image with debug information
		q.parts[i].role = api.KeyImage
		return
	}
	switch p, err := q.s.openPart(ctx, f); {
	case err == nil:
		q.addPart(p)
		q.problem = cmp.Or(q.problem, p.problem())
	case isRefusal(err):
		q.problem = cmp.Or(q.problem, f.name()+" cannot be indexed: "+errmsg.Line(err))
	default:
		q.doubt = cmp.Or(q.doubt, fmt.Errorf("%s: %w", f.name(), err))
	}
}

// findStored returns the file that the packages have for the first key that has one. The error wraps catalog.ErrNotFound if it is
// certain that there is none.
func (s *Service) findStored(ctx context.Context, role api.KeyRole, keys []symid.Key) (file, error) {
	if len(keys) == 0 {
		return file{}, catalog.ErrNotFound
	}
	c, err := s.cfg.Locator.Locate(ctx, keys)
	if err != nil {
		return file{}, err
	}
	return file{peerapi.IndexFile{Digest: c.Digest}, role, keys[0], c}, nil
}

// Relays for the requests to upstreams.
var anyUpstream, ownOnly = upstream.Relay{}, upstream.Relay{OwnOnly: true}

// findForeign is findStored for the upstreams.
func (s *Service) findForeign(ctx context.Context, role api.KeyRole, l symid.Lookup, relay upstream.Relay) (file, error) {
	k, ok := upstream.KeyOf(l)
	if !ok {
		return file{}, catalog.ErrNotFound
	}
	found, err := s.fetch(ctx, k, relay)
	if found == nil {
		return file{}, cmp.Or(err, catalog.ErrNotFound)
	}
	return file{IndexFile: peerapi.IndexFile{Digest: found.Digest, Upstream: &k}, role: role, key: l.Keys[0]}, nil
}

// findBetter returns the file that debuggers get from an own upstream instead of a stripped file of a package. It skips ELF files,
// for which addForeign asks all upstreams.
func (s *Service) findBetter(ctx context.Context, local file) (file, bool) {
	k, ok := upstream.KeyOf(symid.Lookup{Keys: []symid.Key{local.key}})
	relay, stripped := ranking.SearchBetter(access.ScopeOf(ctx), k, local.stored.Rank)
	if !ok || !stripped || !relay.OwnOnly {
		return file{}, false
	}
	found, _ := s.fetch(ctx, k, relay) // after an error, the local file is used
	if found == nil || !ranking.Prefers(ctx, s.cfg.Upstreams, k, found, local.stored.Rank) {
		return file{}, false
	}
	return file{IndexFile: peerapi.IndexFile{Digest: found.Digest, Upstream: &k}, role: local.role, key: local.key}, true
}

// findAnywhere is findStored and then findForeign.
func (s *Service) findAnywhere(ctx context.Context, l symid.Lookup, relay upstream.Relay) (file, error) {
	f, err := s.findStored(ctx, api.KeyDebug, l.Keys)
	if errors.Is(err, catalog.ErrNotFound) {
		return s.findForeign(ctx, api.KeyDebug, l, relay)
	}
	return f, err
}

// fetch returns the file that the upstreams have for a key, or nil. It waits for a running download until ctx ends. An upstream that
// is down has no files, as for debuggers.
func (s *Service) fetch(ctx context.Context, k symid.Key, relay upstream.Relay) (*upstream.File, error) {
	find := s.cfg.Upstreams.FinderWithin(access.ScopeOf(ctx), k)
	if find == nil {
		return nil, nil
	}
	for ctx.Err() == nil {
		until := time.Now().Add(upstream.ShortHold)
		deadline, ok := ctx.Deadline()
		if ok && deadline.Before(until) {
			until = deadline
		}
		switch result := find("", upstream.Wait{Until: until, Patience: upstream.Patience, Relay: relay}); {
		case result.File != nil:
			return result.File, nil
		case result.Unknown() && ok && !time.Now().Before(deadline): // the last wait was too short for an answer
			<-ctx.Done()
		case result.Unknown():
			return nil, fmt.Errorf("%s: timed out before any node could query the upstreams", upstream.FileName(k))
		case !result.Pending():
			return nil, nil
		}
	}
	return nil, fmt.Errorf("%s is still being downloaded from an upstream: %w", upstream.FileName(k), ctx.Err())
}

// openPart opens the index of a file, together with its dwz and dwp files. The caller releases the index.
func (s *Service) openPart(ctx context.Context, f file) (*part, error) {
	p := &part{file: f, job: peerapi.IndexJob{Version: addrmap.Version, File: f.IndexFile}}
	switch {
	case f.key.Kind == symid.KindMachO:
		p.job.Slice = symid.GUID([]byte(f.key.ID))
	case f.key.Kind == symid.KindBuildID && f.role == api.KeyDebug:
		p.job.DWP = s.findDWP(ctx, symid.BuildID(f.key.ID))
	}
	for link := s.cache.linkOf(f.Digest); ; { // only the child can tell that a new file has a link
		err := s.addDWZ(ctx, &p.job, link)
		if err == nil {
			p.index, err = s.obtain(ctx, p.job)
		}
		refusal, refused := errors.AsType[*child.IndexRefusal](err)
		if !refused || refusal.Link == nil || link != "" {
			return p, err
		}
		link = symid.BuildID(refusal.Link)
	}
}

// findDWP returns the package of split DWARF for a build id, or the zero value. It reads only the local catalog, because the file is
// usually in the package of the debug file, and most modules have none.
func (s *Service) findDWP(ctx context.Context, id symid.BuildID) peerapi.IndexFile {
	keys := slices.DeleteFunc(s.keysWithID(ctx, symid.StoreKey("", id.String())), func(k symid.Key) bool { return !strings.HasSuffix(k.Name, ".dwp") })
	c, _, _ := s.cfg.Catalog.FindWithin(access.ScopeOf(ctx), keys)
	return peerapi.IndexFile{Digest: c.Digest}
}

// addDWZ adds the link to a dwz file to a job, and the file if the cluster has it.
func (s *Service) addDWZ(ctx context.Context, j *peerapi.IndexJob, link symid.BuildID) error {
	if link == "" {
		return nil
	}
	f, err := s.findAnywhere(ctx, symid.Lookup{Keys: []symid.Key{symid.BuildIDKey(link, symid.Debuginfo, "")}}, anyUpstream)
	j.Link, j.DWZ = []byte(link), f.IndexFile
	if errors.Is(err, catalog.ErrNotFound) {
		return nil
	}
	return err
}

// unavailable returns an error that makes the client try again, and that no caller can take for a miss.
func unavailable(err error) error {
	if errors.Is(err, catalog.ErrUnavailable) && !errors.Is(err, catalog.ErrNotFound) {
		return err
	}
	return errmsg.Errorf(catalog.ErrUnavailable, "%v", err)
}
