package view

import (
	"cmp"
	"context"
	"encoding/binary"
	"maps"
	"slices"

	bolt "go.etcd.io/bbolt"

	"symkeep/internal/catalog"
	"symkeep/internal/symid"
	"symkeep/raftfsm/internal/table"
	"symkeep/raftfsm/schema"
)

// A TraceMode says what a trace assumes about the doomed packages.
type TraceMode int

// Values of TraceMode.
const (
	// TraceCandidates assumes that some may stay, so their products continue to own their IDs.
	TraceCandidates TraceMode = iota
	// TraceDeletion assumes that all are deleted.
	TraceDeletion
	// TraceTrash is like TraceDeletion, but all packages in the trash count as doomed providers, because they can be restored.
	TraceTrash
)

// A tracer computes Needs. It reads only the rows that are related to the doomed files.
type tracer struct {
	*Needs
	views  Views
	pins   *Pins
	mode   TraceMode
	doomed map[catalog.PackageID]bool
	closed bool            // readers have limits, or need tokens
	limits []catalog.Limit // of readers

	keys     map[symid.IndexKey]bool // that readers may lose; true if the file may be a dwz file
	risks    []*risk                 // in the order of their keys
	related  map[symid.IndexKey]bool // keys of the modules that are at risk
	wants    map[symid.Module][]want
	linked   map[symid.Module][]symid.Module // for each dwz file at risk, the modules that use it
	versions placeholders

	risksDWZ, risksPDB bool // a file at risk may be of this kind

	// Caches.
	sources     *sourceSets
	sourcesRead map[*tracedPackage]bool
	covers      map[[2]*tracedPackage]bool // results of hasSourcesOf
	copies      map[copyGroup]*tracedPackage
	lengths     map[symid.Kind][]uint16 // of the keys in the catalog
}

// A want says that a package has a file of a module, links to one, or ships one.
type want struct {
	pkg   *tracedPackage
	ships string // as in Need
}

// Trace finds out what other packages would lose if some packages were deleted. Its time depends on their files, and not on all files
// in the catalog. It uses several short transactions, so it may miss concurrent changes: see Affected and ReliesOn.
func (views Views) Trace(ctx context.Context, doomed []catalog.PackageID, mode TraceMode) (*Needs, error) {
	return views.Pins(views.head().Settings).Trace(ctx, doomed, mode)
}

// Trace is Views.Trace with these pins, which decide what packages inherit.
func (ps *Pins) Trace(ctx context.Context, doomed []catalog.PackageID, mode TraceMode) (*Needs, error) {
	views := ps.views
	t, err := newTracer(ps, doomed, mode)
	if err != nil {
		return nil, err
	}
	for _, id := range doomed {
		if err := views.eachFile(ctx, id, t.addDoomed); err != nil {
			return nil, err
		}
	}
	if err := t.eachKey(ctx, slices.Collect(maps.Keys(t.keys)), t.addRisks); err != nil {
		return nil, err
	}
	if err := t.findWants(ctx); err != nil {
		return nil, err
	}
	t.connect()
	if err := t.shareDependencies(ctx); err != nil {
		return nil, err
	}
	slices.SortFunc(t.packages, func(a, b *tracedPackage) int { return cmp.Compare(a.id, b.id) })
	return t.Needs, nil
}

func newTracer(pins *Pins, doomed []catalog.PackageID, mode TraceMode) (*tracer, error) {
	views := pins.views
	limits, err := views.ReaderLimits(catalog.RoleReader, catalog.RolePusher, catalog.RolePushOnly)
	t := &tracer{
		Needs: &Needs{byID: map[catalog.PackageID]*tracedPackage{}, atRisk: map[symid.Module][]*risk{}, saved: map[catalog.PackageID]Need{}},
		views: views, pins: pins, mode: mode, doomed: map[catalog.PackageID]bool{},
		limits: limits, closed: len(limits) > 0 || views.head().Settings.Access.Debuggers,
		keys: map[symid.IndexKey]bool{}, related: map[symid.IndexKey]bool{},
		wants: map[symid.Module][]want{}, linked: map[symid.Module][]symid.Module{}, versions: placeholders{},
		sources: newSourceSets(), sourcesRead: map[*tracedPackage]bool{},
		covers: map[[2]*tracedPackage]bool{}, copies: map[copyGroup]*tracedPackage{},
	}
	for _, id := range doomed {
		t.doomed[id] = true
	}
	return t, err
}

// addDoomed records those keys in a doomed file's row that readers may lose.
func (t *tracer) addDoomed(tx *bolt.Tx, k, v []byte) {
	p := t.packageOf(tx, k[:schema.PackageLen])
	summary, ok := summarize(k, v)
	if !p.doomed || !ok {
		return
	}
	row := schema.DecodeFile(v)
	if row.Report == nil {
		return
	}
	const ofProgram = hasPublic | hasLines
	mayBeDWZ := len(row.Report.Keys) == 1 && summary.quality&ofProgram != ofProgram
	for _, key := range row.Report.Keys {
		index := key.Key.Index()
		_, known := t.keys[index]
		candidate := schema.CandidateKey{Rank: key.Rank, Digest: row.Digest, Pkg: p.id, No: int(summary.no)}
		if known || !t.hasKeptCopy(tx, p, summary.quality, index, candidate) {
			t.keys[index] = t.keys[index] || mayBeDWZ
		}
	}
}

// addRelated adds the keys of all files that may belong to the same module as an offer for a key.
func (t *tracer) addRelated(tx *bolt.Tx, key symid.Key, o offer) {
	t.addRelatedKeys(tx, key)
	if o.pdb != 0 && key.Kind == symid.KindPE {
		_, text, _ := schema.PeekReport(tx.Bucket(schema.BucketFiles).Get(schema.FileKey(o.pkg.id, int(o.no))))
		id, _ := symid.ParseDebugID(string(text)) // summarize has parsed it
		t.addRelatedKeys(tx, symid.PDBKey("", id))
	}
	isDebugFile := key.Kind == symid.KindBuildID && key.Artifact == symid.Debuginfo
	t.risksDWZ = t.risksDWZ || (isDebugFile && t.keys[key.Index()])
	t.risksPDB = t.risksPDB || o.isPE || key.Kind != symid.KindBuildID
}

func (t *tracer) addRelatedKeys(tx *bolt.Tx, key symid.Key) {
	if t.lengths == nil {
		t.lengths = keyLengths(tx)
	}
	var prefixes [][]byte
	for _, start := range key.ModuleStarts() {
		for _, n := range t.lengths[start.Kind] {
			if int(n) > len(start.ID)+1 {
				prefix := binary.BigEndian.AppendUint16(nil, n)
				prefix = append(prefix, byte(start.Kind))
				prefixes = append(prefixes, append(prefix, start.ID...))
			}
		}
	}
	for related := range keysWith(tx, prefixes) {
		t.related[related] = true
	}
}

// keyLengths returns the lengths that the keys of each kind have. A search for the start of an id needs them.
func keyLengths(tx *bolt.Tx) map[symid.Kind][]uint16 {
	lengths, c := map[symid.Kind][]uint16{}, table.Open(tx, schema.BucketCandidates)
	for k, _ := c.First(); k != nil; k, _ = c.Seek([]byte{k[0], k[1], k[2] + 1}) {
		lengths[symid.Kind(k[2])] = append(lengths[symid.Kind(k[2])], binary.BigEndian.Uint16(k))
	}
	return lengths
}

// findWants finds the packages that want the modules at risk.
func (t *tracer) findWants(ctx context.Context) error {
	if len(t.risks) == 0 {
		return nil
	}
	if err := t.addLinks(ctx); err != nil {
		return err
	}
	if err := t.eachKey(ctx, slices.Collect(maps.Keys(t.related)), t.addWants); err != nil {
		return err
	}
	return t.addDependencies(ctx)
}

func (t *tracer) addWants(_ *bolt.Tx, key symid.Key, offers []offer) {
	var room [4]symid.Module
	for _, o := range offers {
		for _, m := range key.AppendAssigned(o.appendModules(room[:0], key)) {
			t.addWant(m, want{pkg: o.pkg})
		}
	}
}

func (t *tracer) addWant(m symid.Module, w want) {
	if t.isAtRisk(m) {
		t.wants[m] = append(t.wants[m], w)
	}
}

func (t *tracer) isAtRisk(m symid.Module) bool { return len(t.atRisk[m]) > 0 }

// connect adds each risk to the needs of the packages that want its modules. Files with few providers come first, because those
// providers may have other needed files too.
func (t *tracer) connect() {
	slices.SortStableFunc(t.risks, func(a, b *risk) int { return len(a.providers) - len(b.providers) })
	for _, r := range t.risks {
		for _, p := range r.providers {
			p.provides = r
		}
		for _, m := range r.modules {
			for _, w := range t.wants[m] {
				w.pkg.needs = w.appendNeed(w.pkg.needs, r)
			}
			for _, user := range t.linked[m] {
				for _, w := range t.wants[user] {
					w.pkg.indirect = w.appendNeed(w.pkg.indirect, r)
				}
			}
		}
	}
}

// appendNeed appends a risk to a list of needs, unless it does not affect the package or is already its last element.
func (w want) appendNeed(needs []need, r *risk) []need {
	isListed := len(needs) > 0 && needs[len(needs)-1].risk == r
	if isListed || w.pkg.provides == r || r.reader.Excludes(w.pkg.product) {
		return needs
	}
	return append(needs, need{risk: r, ships: w.ships})
}
