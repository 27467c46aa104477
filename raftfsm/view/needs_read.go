package view

import (
	"bytes"
	"cmp"
	"context"
	"encoding/binary"
	"runtime"
	"slices"

	bolt "go.etcd.io/bbolt"

	"symkeep/internal/catalog"
	"symkeep/internal/symid"
	"symkeep/raftfsm/internal/table"
	"symkeep/raftfsm/schema"
)

// This file reads the rows that Needs uses. It decodes JSON only for a few findings, because a catalog has millions of rows.

// qualities is a set of catalog.Quality.
type qualities uint8

const (
	hasPublic qualities = 1 << iota
	hasLines
	hasTypes
	hasSources
)

// qualityNames has the text of each bit of qualities.
var qualityNames = [][]byte{[]byte(catalog.QualityPublic), []byte(catalog.QualityLines), []byte(catalog.QualityTypes), []byte(catalog.QualitySources)}

// parseQualities reads the list that schema.PeekReport returns.
func parseQualities(list []byte) (q qualities) {
	for bit, name := range qualityNames {
		if bytes.Contains(list, name) {
			q |= 1 << bit
		}
	}
	return q
}

// A fileSummary has the facts about a file that its candidate rows lack.
type fileSummary struct {
	no      int32
	quality qualities
	isPE    bool
	pdb     symid.Module // of the PDB that a PE image names, or 0
}

// file returns the summary of a file, or nil for a source file.
func (p *goodPackage) file(no int) *fileSummary {
	if i, found := slices.BinarySearchFunc(p.files, no, func(f fileSummary, no int) int { return cmp.Compare(int(f.no), no) }); found {
		return &p.files[i]
	}
	return nil
}

// An offer is a file of a good package that has a key.
type offer struct {
	fileSummary
	pkg          *goodPackage
	rank         int
	name, digest []byte // valid only during the transaction
}

func (o offer) appendModules(to []symid.Module, key symid.Key) []symid.Module {
	if o.pdb != 0 && key.Kind == symid.KindPE {
		to = append(to, o.pdb)
	}
	return key.AppendModules(to, o.isPE)
}

func (o offer) candidate() catalog.Candidate {
	return catalog.Candidate{Package: o.pkg.id, File: int(o.no), Name: string(o.name), Digest: catalog.Digest(o.digest), Rank: o.rank}
}

func (n *Needs) readPackages(ctx context.Context, views Views) error {
	return views.eachStep(ctx, schema.BucketVisible, func(c *table.Cursor, k, v []byte) ([]byte, []byte) {
		n.addPackage(c.Tx(), catalog.PackageID(k), v)
		return c.Next()
	})
}

// addPackage adds a package with its row in the bucket of visible packages.
func (n *Needs) addPackage(tx *bolt.Tx, id catalog.PackageID, v []byte) *goodPackage {
	p := &goodPackage{id: id, product: schema.ProductOf(tx, id), token: binary.BigEndian.Uint64(v), verdict: binary.BigEndian.Uint64(v[8:]),
		limit: string(v[16:]), doomed: n.doomed(id)}
	n.packages, n.byID[id] = append(n.packages, p), p
	return p
}

func (n *Needs) readFiles(ctx context.Context, views Views) error {
	sources := newSourceSets()
	defer sources.endPackage()
	return views.eachRow(ctx, schema.BucketFiles, func(k, v []byte) {
		p := n.byID[catalog.PackageID(k[:schema.PackageLen])]
		if p == nil {
			return
		}
		if f, ok := summarize(k, v); ok {
			p.files = append(p.files, f)
		} else {
			sources.add(p, schema.PeekSource(v))
		}
	})
}

// summarize reads a file row. It returns false for a source file.
func summarize(k, v []byte) (fileSummary, bool) {
	kind, debugID, quality := schema.PeekReport(v)
	f := fileSummary{no: int32(schema.FileNo(k)), quality: parseQualities(quality), isPE: string(kind) == string(catalog.KindPE)}
	if f.isPE && len(debugID) > 0 {
		if id, err := symid.ParseDebugID(string(debugID)); err == nil {
			f.pdb = id.Module()
		}
	}
	return f, string(kind) != string(catalog.KindSource)
}

// The rows of findings begin with their code.
var altLinkRow, noSourceRow = []byte(`{"code":"` + catalog.CodeAltLink), []byte(`{"code":"` + catalog.CodeNoSource)

// readFindings adds the links to dwz files, and marks the packages that lack source files.
func (n *Needs) readFindings(ctx context.Context, views Views) error {
	return views.eachStep(ctx, schema.BucketFindings, func(c *table.Cursor, k, v []byte) ([]byte, []byte) {
		switch p := n.byID[catalog.PackageID(k[:schema.PackageLen])]; {
		case p == nil || p.token != binary.BigEndian.Uint64(k[schema.PackageLen:]):
		case bytes.HasPrefix(v, noSourceRow):
			p.lacksSources = true
		case bytes.HasPrefix(v, altLinkRow):
			link := schema.DecodeFinding(v)
			n.addLink(p, link)
			if f := p.file(int(binary.BigEndian.Uint32(k[schema.PackageLen+8:])) - 1); f != nil && !isLinkServed(c.Tx(), link) {
				f.quality &^= hasLines | hasTypes
			}
		}
		return c.Next()
	})
}

// addLink adds the link from a file to its dwz file.
func (n *Needs) addLink(p *goodPackage, link catalog.Finding) {
	for _, key := range link.NeededKeys() {
		for _, m := range key.AppendModules(nil, false) {
			n.wants = append(n.wants, want{m, p})
		}
	}
}

// isLinkServed reports whether a package serves a dwz file. Otherwise debuggers cannot use the file that links to it.
func isLinkServed(tx *bolt.Tx, link catalog.Finding) bool {
	return slices.ContainsFunc(link.NeededKeys(), func(key symid.Key) bool { return len(Candidates(tx, key.Index())) > 0 })
}

// eachKey calls visit with the offers for each key, except for the keys of source files.
func (n *Needs) eachKey(ctx context.Context, views Views, visit func(*bolt.Tx, symid.Key, []offer)) error {
	var offers []offer
	return views.eachStep(ctx, schema.BucketCandidates, func(c *table.Cursor, k, v []byte) ([]byte, []byte) {
		if schema.OfSource(k) {
			return c.Seek([]byte{k[0], k[1], k[2] + 1}) // skips all source keys of this length
		}
		prefix := k[:len(k)-schema.CandidateTail]
		for offers = offers[:0]; bytes.HasPrefix(k, prefix); k, v = c.Next() {
			if o, ok := n.offerOf(k[len(prefix):], v); ok {
				offers = append(offers, o)
			}
		}
		if key, err := symid.ParseIndexKey(symid.IndexKey(prefix[2:])); err == nil && len(offers) > 0 {
			visit(c.Tx(), key, offers)
		}
		return k, v
	})
}

// offerOf reads a candidate row, of whose key it gets the part after the index key. It returns false if the row is not served.
func (n *Needs) offerOf(tail, v []byte) (offer, bool) {
	file := tail[len(tail)-schema.PackageLen-4:]
	p := n.byID[catalog.PackageID(file[:schema.PackageLen])]
	if p == nil || p.token != binary.BigEndian.Uint64(v) {
		return offer{}, false
	}
	f := p.file(schema.FileNo(file))
	if f == nil {
		return offer{}, false // a source file, under its checksum
	}
	return newOffer(*f, p, tail, v), true
}

func newOffer(f fileSummary, p *goodPackage, tail, v []byte) offer {
	return offer{fileSummary: f, pkg: p, rank: int(^binary.BigEndian.Uint32(tail)), name: v[8:], digest: tail[4:36]}
}

// eachRow calls visit for all rows of a bucket.
func (views Views) eachRow(ctx context.Context, bucket []byte, visit func(k, v []byte)) error {
	return views.eachStep(ctx, bucket, func(c *table.Cursor, k, v []byte) ([]byte, []byte) {
		visit(k, v)
		return c.Next()
	})
}

// eachStep reads a bucket in several short transactions. step reads one or more rows, and returns the next row.
func (views Views) eachStep(ctx context.Context, bucket []byte, step func(c *table.Cursor, k, v []byte) (nextKey, nextValue []byte)) error {
	for from := []byte{}; from != nil; runtime.Gosched() {
		if err := ctx.Err(); err != nil {
			return err
		}
		err := views.read(func(tx *bolt.Tx) error {
			c := table.Open(tx, bucket)
			k, v := c.Seek(from)
			for steps := 0; k != nil && steps < listedRows; steps++ {
				k, v = step(c, k, v)
			}
			from = bytes.Clone(k)
			return nil
		})
		if err != nil {
			return err
		}
	}
	return nil
}
