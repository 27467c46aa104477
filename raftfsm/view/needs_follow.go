package view

import (
	"bytes"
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

// A deletionTracer computes the same Needs as a full scan, but reads only the rows related to the packages that are about to be
// deleted ("doomed").
type deletionTracer struct {
	*Needs
	views   Views
	sources *sourceSets
	read    map[*goodPackage]bool           // packages whose source files are known
	covers  map[[2]*goodPackage]bool        // results of hasSourcesOf
	lengths map[symid.Kind][]uint16         // of the keys in the catalog
	keys    map[symid.IndexKey]doomedKey    // that readers may lose
	images  map[symid.Module]symid.IndexKey // doomed PE images, by their PDB
	related map[symid.IndexKey]bool         // keys of the modules that are at risk
	dwz     [][]byte                        // build ids, in hex, of files at risk that may be dwz files
}

// A doomedKey holds the attributes of a doomed file that cannot be derived from its key.
type doomedKey struct {
	pdb      symid.DebugID // that a PE image names
	mayBeDWZ bool
}

func newDeletionTracer(views Views, n *Needs) *deletionTracer {
	return &deletionTracer{Needs: n, views: views, sources: newSourceSets(), read: map[*goodPackage]bool{}, covers: map[[2]*goodPackage]bool{},
		keys: map[symid.IndexKey]doomedKey{}, images: map[symid.Module]symid.IndexKey{}, related: map[symid.IndexKey]bool{}}
}

// packageOf returns a good package, or nil.
func (f *deletionTracer) packageOf(tx *bolt.Tx, id []byte) *goodPackage {
	if p := f.byID[catalog.PackageID(id)]; p != nil {
		return p
	}
	if v := tx.Bucket(schema.BucketVisible).Get(id); v != nil {
		return f.addPackage(tx, catalog.PackageID(id), v)
	}
	return nil
}

// addDoomed records the lookup keys in the row of a file that is to be deleted.
func (f *deletionTracer) addDoomed(tx *bolt.Tx, k, v []byte) {
	p := f.packageOf(tx, k[:schema.PackageLen])
	summary, ok := summarize(k, v)
	if p == nil || !ok {
		return
	}
	row := schema.DecodeFile(v)
	if row.Report == nil {
		return
	}
	const ofProgram = hasPublic | hasLines
	facts := doomedKey{mayBeDWZ: len(row.Report.Keys) == 1 && summary.quality&ofProgram != ofProgram}
	if summary.pdb != 0 {
		_, id, _ := schema.PeekReport(v)
		facts.pdb, _ = symid.ParseDebugID(string(id)) // summarize has parsed it
	}
	for _, key := range row.Report.Keys {
		index := key.Key.Index()
		if key.Key.Kind == symid.KindPE {
			f.images[summary.pdb] = index
		}
		if !f.hasKeptCopy(tx, p, summary, schema.CandidateKey{Rank: key.Rank, Digest: row.Digest, Pkg: p.id, No: int(summary.no)}.Encode(index)) {
			f.keys[index] = facts
		}
	}
}

// hasKeptCopy reports whether a remaining package serves the file in one of p's candidate rows to the same readers. If so,
// deleting p loses nothing, and the other packages with that file need not be read. It tries newer packages first.
func (f *deletionTracer) hasKeptCopy(tx *bolt.Tx, p *goodPackage, file fileSummary, row []byte) bool {
	same, c := row[:len(row)-schema.PackageLen-4], table.Open(tx, schema.BucketCandidates)
	for _, step := range []func() (k, v []byte){c.Next, c.Prev} {
		c.Seek(row)
		for k, v := step(); bytes.HasPrefix(k, same); k, v = step() {
			q := f.packageOf(tx, candidatePackage(k))
			if q == nil || q.doomed || q.product != p.product {
				continue
			}
			otherScope := q.limit != p.limit && q.limit != ""
			moreRestricted := schema.IsGuest(tx, k) && !schema.IsGuest(tx, row)
			if otherScope || moreRestricted {
				continue
			}
			kept, ok := f.offerOf(tx, k, v)
			if !ok || kept.quality&file.quality != file.quality {
				continue
			}
			if file.quality&hasSources == 0 || f.hasSourcesOf(tx, q, p) {
				return true
			}
		}
	}
	return false
}

// hasSourcesOf reports whether q has all source files of its programs, or at least the paths that p has.
func (f *deletionTracer) hasSourcesOf(tx *bolt.Tx, q, p *goodPackage) bool {
	pair := [2]*goodPackage{q, p}
	if _, known := f.covers[pair]; !known {
		f.loadSources(tx, p)
		f.loadSources(tx, q)
		f.covers[pair] = p.sources == nil || q.hasAllSources() || containsAllPaths(q.sources, p.sources)
	}
	return f.covers[pair]
}

// containsAllPaths reports whether set, which may be nil, contains every path in subset.
func containsAllPaths(set, subset *sourceSet) bool {
	if set == nil {
		return false
	}
	paths := map[uint64]bool{}
	set.addTo(paths)
	foundNew := subset.addTo(paths)
	return !foundNew
}

// loadSources sets p.sources and p.lacksSources the first time it is called for a package.
func (f *deletionTracer) loadSources(tx *bolt.Tx, p *goodPackage) {
	if f.read[p] {
		return
	}
	f.read[p] = true
	c := table.Open(tx, schema.BucketFiles)
	for k, v := c.Seek([]byte(p.id)); bytes.HasPrefix(k, []byte(p.id)); k, v = c.Next() {
		if kind, _ := schema.PeekPlatform(v); string(kind) == string(catalog.KindSource) {
			f.sources.add(p, schema.PeekSource(v))
		}
	}
	f.sources.endPackage()
	prefix, c := binary.BigEndian.AppendUint64([]byte(p.id), p.token), table.Open(tx, schema.BucketFindings)
	for k, v := c.Seek(prefix); bytes.HasPrefix(k, prefix) && !p.lacksSources; k, v = c.Next() {
		p.lacksSources = bytes.HasPrefix(v, noSourceRow)
	}
}

// offerOf reads a candidate row, and its package and file. It returns false if the row is not served.
func (f *deletionTracer) offerOf(tx *bolt.Tx, k, v []byte) (offer, bool) {
	file := k[len(k)-schema.PackageLen-4:]
	p := f.packageOf(tx, candidatePackage(k))
	if p == nil || p.token != binary.BigEndian.Uint64(v) {
		return offer{}, false
	}
	summary, ok := summarize(file, tx.Bucket(schema.BucketFiles).Get(file))
	return newOffer(summary, p, k[len(k)-schema.CandidateTail:], v), ok
}

// eachKey calls visit with the offers for each of some keys, in the order of the catalog.
func (f *deletionTracer) eachKey(ctx context.Context, keys []symid.IndexKey, visit func(*bolt.Tx, symid.Key, []offer)) (err error) {
	slices.SortFunc(keys, func(a, b symid.IndexKey) int { return cmp.Or(len(a)-len(b), cmp.Compare(a, b)) })
	for i := 0; i < len(keys) && err == nil; i++ {
		err = f.views.read(func(tx *bolt.Tx) error {
			var offers []offer
			prefix, c := schema.KeyPrefix(keys[i]), table.Open(tx, schema.BucketCandidates)
			for k, v := c.Seek(prefix); bytes.HasPrefix(k, prefix); k, v = c.Next() {
				if o, ok := f.offerOf(tx, k, v); ok {
					offers = append(offers, o)
				}
			}
			if key, err := symid.ParseIndexKey(keys[i]); err == nil && len(offers) > 0 {
				visit(tx, key, offers)
			}
			return ctx.Err()
		})
	}
	return err
}

// findNeeds finds the keys that are at risk, then the packages that want their modules, and then connects both.
func (f *deletionTracer) findNeeds(ctx context.Context) error {
	var atRisk []symid.IndexKey
	err := f.eachKey(ctx, slices.Collect(maps.Keys(f.keys)), func(tx *bolt.Tx, key symid.Key, offers []offer) {
		before := len(f.atRisk)
		f.addRisks(tx, key, offers)
		if len(f.atRisk) > before {
			atRisk = append(atRisk, key.Index())
			f.addRelated(tx, key)
		}
	})
	if err != nil {
		return err
	}
	if err := f.eachKey(ctx, slices.Collect(maps.Keys(f.related)), f.addWants); err != nil {
		return err
	}
	if err := f.addLinks(ctx); err != nil {
		return err
	}
	if len(atRisk) == 0 {
		return nil
	}
	holders, err := f.wantDependencies(ctx, f.views)
	if err != nil {
		return err
	}
	f.sortWants()
	if err := f.eachKey(ctx, atRisk, f.addRisks); err != nil {
		return err
	}
	err = f.shareDependencies(ctx, f.views, holders)
	slices.SortFunc(f.packages, func(a, b *goodPackage) int { return cmp.Compare(a.id, b.id) })
	f.sortNeeds()
	return err
}

// addRisks completes the offers, and calls Needs.addRisks.
func (f *deletionTracer) addRisks(tx *bolt.Tx, key symid.Key, offers []offer) {
	sources := slices.ContainsFunc(offers, func(o offer) bool { return o.pkg.doomed && o.quality&hasSources != 0 })
	c := table.Open(tx, schema.BucketFindings)
	for i, o := range offers {
		if sources && o.quality&hasSources != 0 {
			f.loadSources(tx, o.pkg)
		}
		prefix := schema.FindingPrefix(o.pkg.id, o.pkg.token, int(o.no))
		for k, v := c.Seek(prefix); bytes.HasPrefix(k, prefix); k, v = c.Next() {
			if bytes.HasPrefix(v, altLinkRow) && !isLinkServed(tx, schema.DecodeFinding(v)) {
				offers[i].quality &^= hasLines | hasTypes
			}
		}
	}
	f.Needs.addRisks(tx, key, offers)
}

// addRelated adds the keys of all files that may belong to the module of a key.
func (f *deletionTracer) addRelated(tx *bolt.Tx, key symid.Key) {
	if f.lengths == nil {
		f.lengths = keyLengths(tx)
	}
	facts, starts := f.keys[key.Index()], key.ModuleStarts()
	if !facts.pdb.GUID.IsZero() {
		starts = append(starts, symid.PDBKey("", facts.pdb).ModuleStarts()...)
	}
	if facts.mayBeDWZ && key.Kind == symid.KindBuildID && key.Artifact == symid.Debuginfo {
		f.dwz = append(f.dwz, []byte(symid.BuildID(key.ID).String()))
	}
	var prefixes [][]byte
	for _, start := range starts {
		for _, n := range f.lengths[start.Kind] {
			if int(n) > len(start.ID)+1 {
				prefix := binary.BigEndian.AppendUint16(nil, n)
				prefix = append(prefix, byte(start.Kind))
				prefixes = append(prefixes, append(prefix, start.ID...))
			}
		}
	}
	hasImage := false
	for related := range keysWith(tx, prefixes) {
		f.related[related] = true
		hasImage = hasImage || symid.Kind(related[0]) == symid.KindBuildID
	}
	if key.Kind == symid.KindPDB {
		f.addOldImages(tx, key, hasImage)
	}
}

// addOldImages adds the PE images of a PDB that were validated by early symkeep versions. These images have no key with the PDB's
// ID, so they can only be found by name or through a doomed copy.
func (f *deletionTracer) addOldImages(tx *bolt.Tx, pdb symid.Key, hasImage bool) {
	if image, ok := f.images[pdb.AppendModules(nil, false)[0]]; ok {
		f.related[image], hasImage = true, true
	}
	c := table.Open(tx, schema.BucketNames)
	for _, extension := range []string{".exe", ".dll", ".sys"} {
		name := symid.SymStem(pdb.Name) + extension
		for k, _ := c.Seek(schema.NamePrefix(name)); !hasImage && bytes.HasPrefix(k, schema.NamePrefix(name)); k, _ = c.Next() {
			key := schema.DecodeName(k, len(name)).Key()
			hasImage = symid.Kind(key[0]) == symid.KindBuildID
			if !hasImage { // from this package on, images have that key
				f.related[key] = true
			}
		}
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

// addLinks adds the links to dwz files that are at risk. No index has them, so it searches the findings.
func (f *deletionTracer) addLinks(ctx context.Context) error {
	if len(f.dwz) == 0 {
		return nil
	}
	return f.views.eachStep(ctx, schema.BucketFindings, func(c *table.Cursor, k, v []byte) ([]byte, []byte) {
		if bytes.HasPrefix(v, altLinkRow) && slices.ContainsFunc(f.dwz, func(id []byte) bool { return bytes.Contains(v, id) }) {
			if p := f.packageOf(c.Tx(), k[:schema.PackageLen]); p != nil && p.token == binary.BigEndian.Uint64(k[schema.PackageLen:]) {
				f.addLink(p, schema.DecodeFinding(v))
			}
		}
		return c.Next()
	})
}
