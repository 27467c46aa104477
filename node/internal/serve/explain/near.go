package explain

import (
	"encoding/binary"
	"slices"
	"strings"
	"time"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/internal/symid"
	"symkeep/raftfsm/schema"
	"symkeep/raftfsm/view"
)

// names returns the names of the requested file, in the form that the index of the catalog uses.
func (q *question) names() []string {
	var names []string
	seen := map[string]bool{"": true, "_": true}
	add := func(base string) {
		if name := schema.IndexName(base); !seen[name] {
			seen[name] = true
			names = append(names, name)
		}
	}
	add(q.name)
	for _, k := range q.query.Keys {
		add(k.Name)
	}
	return names
}

// findWaiting searches packages without a verdict for files with the requested names. One search covers all questions.
func (f *finder) findWaiting(all []*question) error {
	wanted := map[string][]*question{}
	for _, q := range all {
		if q.out.Answer == api.AnswerServed || q.lacking != nil {
			continue
		}
		for _, name := range q.names() {
			wanted[name] = append(wanted[name], q)
			if sym := schema.IndexName(symid.SymStem(name) + ".sym"); q.asksFor(symid.KindBreakpad) {
				wanted[sym] = append(wanted[sym], q)
			}
		}
	}
	names := map[string]bool{}
	for name := range wanted {
		names[name] = true
	}
	if len(names) == 0 {
		return nil
	}
	found, err := f.fsm.Waiting(names, waitingLimit*len(all))
	for _, w := range found {
		for _, q := range wanted[schema.IndexName(symid.BaseName(w.Path))] {
			f.addWaiting(q, w)
		}
	}
	return err
}

func (q *question) asksFor(kind symid.Kind) bool {
	for _, k := range q.query.Keys {
		if k.Kind == kind {
			return true
		}
	}
	return false
}

// interruptedAfter is how long after the last renewal of its lease a push counts as interrupted. Agents renew the lease
// every 20 seconds.
const interruptedAfter = time.Minute

func (f *finder) addWaiting(q *question, w view.Waiting) {
	if len(q.out.Waiting) == waitingLimit {
		return
	}
	p := w.Package
	file := api.WaitingFile{Path: w.Path, Package: p.ID, State: p.State, Product: p.Product, Version: p.Version}
	answer := answerOf(p, 0)
	if p.State == catalog.StateOpen {
		left := int64(p.Lease) - int64(f.fsm.ClusterTime())
		file.ExpiresAt = f.timeIn(max(left, 0))
		if catalog.PackageLease-time.Duration(left)*time.Millisecond > interruptedAfter {
			answer = api.AnswerInterrupted
		}
	}
	q.out.Waiting, q.waitingAnswers = append(q.out.Waiting, file), append(q.waitingAnswers, answer)
	if len(q.out.Found) == 0 && rankOf(answer) < rankOf(q.out.Answer) {
		q.out.Answer = answer
	}
}

// findSimilar adds keys of the catalog that are similar to the requested ones, the most similar first.
func (f *finder) findSimilar(q *question) error {
	if q.out.Answer == api.AnswerServed || q.lacking != nil {
		return nil
	}
	near := &similarKeys{f: f, q: q, seen: map[symid.IndexKey]bool{}}
	for _, k := range q.keys {
		near.seen[k.Index()] = true
	}
	if i := slices.IndexFunc(q.query.IDs, func(id symid.BareID) bool { return id.Kind == symid.KindPDB }); i >= 0 {
		if err := near.addLoneProgram(q.query.IDs[i].ID); err != nil {
			return err
		}
	}
	for _, k := range q.query.Keys {
		if err := near.addSameID(k); err != nil {
			return err
		}
	}
	for _, k := range q.query.Lookup.Keys { // the image, if its Breakpad text is requested by code id
		if err := near.add(api.OtherForm, k); err != nil {
			return err
		}
	}
	for _, id := range q.query.IDs {
		if len(id.ID) == 20 && (id.Kind == symid.KindPDB || id.Kind == symid.KindBreakpad) {
			if err := near.addByIDPrefix(api.OtherAge, id.Kind, id.ID[:16]); err != nil {
				return err
			}
		}
	}
	for _, name := range q.names() {
		if err := near.addSameName(name); err != nil {
			return err
		}
	}
	return nil
}

// similarKeys adds similar keys to a question, each of them once.
type similarKeys struct {
	f    *finder
	q    *question
	seen map[symid.IndexKey]bool
}

// addSameID adds other keys with the same id.
func (s *similarKeys) addSameID(k symid.Key) error {
	switch k.Kind {
	case symid.KindBuildID, symid.KindMachO:
		other := k
		other.Artifact = symid.Executable + symid.Debuginfo - k.Artifact
		if err := s.add(api.OtherArtifact, other); err != nil {
			return err
		}
		return s.addSameBuildID(k)
	case symid.KindPDB, symid.KindBreakpad:
		return s.addSameGUID(k)
	case symid.KindStore:
		if plain, ok := symid.Uncompressed(k); ok {
			return s.add(api.OtherForm, plain)
		}
	case symid.KindPE:
		return s.addByIDPrefix(api.OtherName, symid.KindPE, k.ID)
	}
	return nil
}

// addSameBuildID adds the Breakpad text of an image, and build ids that are a shorter or a padded form of the requested one.
func (s *similarKeys) addSameBuildID(k symid.Key) error {
	guid := []byte(k.ID)
	if k.Kind == symid.KindBuildID {
		id := symid.BuildID(k.ID).DebugID(binary.LittleEndian)
		guid = id.GUID[:]
		if len(k.ID) >= 16 {
			if err := s.addOtherLengths(k.ID); err != nil {
				return err
			}
		}
	}
	return s.addByIDPrefix(api.OtherForm, symid.KindBreakpad, string(guid))
}

// addOtherLengths adds the build ids that agree with one of at least 16 bytes for as long as both last, apart from padding.
func (s *similarKeys) addOtherLengths(id string) error {
	keys, err := s.f.keysWithID(symid.KindBuildID, id[:16])
	if err != nil {
		return err
	}
	id = strings.TrimRight(id, "\x00")
	return s.addAll(api.OtherForm, slices.DeleteFunc(keys, func(k symid.Key) bool {
		other := strings.TrimRight(k.ID, "\x00")
		return !strings.HasPrefix(id, other) && !strings.HasPrefix(other, id)
	}))
}

// addSameGUID adds keys with the same GUID: with another name, another age or in another format. The debug id of an ELF file
// is derived from its build id, and the debug id of a Mach-O image is its UUID.
func (s *similarKeys) addSameGUID(k symid.Key) error {
	if compressed, ok := k.Compressed(); ok {
		if err := s.add(api.OtherForm, compressed); err != nil {
			return err
		}
	}
	if err := s.addLoneProgram(k.ID); err != nil {
		return err
	}
	guid := k.ID[:16]
	for _, kind := range []symid.Kind{k.Kind, symid.KindPDB + symid.KindBreakpad - k.Kind} {
		keys, err := s.f.keysWithID(kind, guid)
		if err != nil {
			return err
		}
		for _, other := range keys {
			if err := s.add(relation(k, other), other); err != nil {
				return err
			}
		}
	}
	if k.Kind == symid.KindPDB {
		return s.addByIDPrefix(api.OtherArtifact, symid.KindBuildID, guid) // the PE image of the same link
	}
	if err := s.addByIDPrefix(api.OtherForm, symid.KindBuildID, guid); err != nil {
		return err
	}
	swapped := symid.GUIDFromLE([]byte(guid)) // the conversion is its own inverse
	if err := s.addByIDPrefix(api.OtherForm, symid.KindBuildID, string(swapped[:])); err != nil {
		return err
	}
	return s.addByIDPrefix(api.OtherForm, symid.KindMachO, guid)
}

// relation says how two keys with the same GUID differ.
func relation(k, other symid.Key) api.Relation {
	switch {
	case k.ID[16:] != other.ID[16:]:
		return api.OtherAge
	case k.Kind != other.Kind:
		return api.OtherForm
	}
	return api.OtherName
}

// addByIDPrefix adds the keys of a kind whose id begins with prefix.
func (s *similarKeys) addByIDPrefix(r api.Relation, kind symid.Kind, prefix string) error {
	keys, err := s.f.keysWithID(kind, prefix)
	if err != nil {
		return err
	}
	return s.addAll(r, keys)
}

func (s *similarKeys) addAll(r api.Relation, keys []symid.Key) error {
	for _, k := range keys {
		if err := s.add(r, k); err != nil {
			return err
		}
	}
	return nil
}

// addSameName adds the newest keys with the same name and another id, first those of the requested kinds.
func (s *similarKeys) addSameName(name string) error {
	carriers, err := s.f.fsm.Carriers(name, 4*similarLimit)
	if err != nil {
		return err
	}
	for _, alike := range []bool{true, false} {
		for _, c := range carriers {
			k, err := symid.ParseIndexKey(c.Key)
			if err != nil || alike != s.q.asksFor(k.Kind) {
				continue
			}
			s.addFound(api.OtherID, k, c.Package)
		}
	}
	return nil
}

// add adds a key if any package has it.
func (s *similarKeys) add(r api.Relation, k symid.Key) error {
	if s.full() || s.seen[k.Index()] {
		return nil
	}
	candidates, err := s.f.fsm.LookupAll(k.Index(), 1)
	if err != nil || len(candidates) == 0 {
		return err
	}
	p, err := s.f.fsm.Package(candidates[0].Package)
	if err == nil {
		s.addFound(r, k, p)
	}
	return err
}

// addFound adds a key that a package has.
func (s *similarKeys) addFound(r api.Relation, k symid.Key, p catalog.Package) {
	if s.full() || s.seen[k.Index()] {
		return
	}
	s.seen[k.Index()] = true
	s.q.nearKeys = append(s.q.nearKeys, k)
	s.q.out.Near = append(s.q.out.Near, api.NearMiss{Relation: r, Key: shownPath(k), Package: p.ID, State: p.State, Product: p.Product, Version: p.Version})
}

// full reports whether the question needs no more keys. A note is the whole explanation.
func (s *similarKeys) full() bool { return len(s.q.out.Near) >= similarLimit || s.q.out.Note != "" }
