package raftfsm

import (
	"bytes"
	"crypto/sha256"
	"slices"

	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/internal/render/remedy"
	"symkeep/raftfsm/schema"
)

func (c AddUpstream) apply(s *state) (any, error) {
	if err := c.Upstream.Validate(); err != nil {
		return nil, err
	}
	all := slices.Clone(s.head.Upstreams)
	switch i := s.upstreamIndex(c.Upstream.Name); {
	case i < 0 && len(all) >= catalog.MaxUpstreams:
		return nil, errmsg.New(catalog.ErrConflict, remedy.Say("remove one first"), "the limit of %d upstreams has been reached", len(all))
	case i < 0:
		all = append(all, c.Upstream)
	case c.Replace:
		all[i] = c.Upstream
	case !bytes.Equal(schema.MustJSON(all[i]), schema.MustJSON(c.Upstream)):
		return nil, errmsg.New(catalog.ErrConflict, remedy.Say("add --replace to overwrite them"),
			"upstream %s already exists with different settings", c.Upstream.Name)
	}
	s.putUpstreams(all)
	return nil, nil
}

func (c RemoveUpstream) apply(s *state) (any, error) {
	i := s.upstreamIndex(c.Name)
	if i < 0 {
		return nil, errmsg.New(catalog.ErrNotFound, remedy.ListUpstreams.With(), "there is no upstream named %.64q", c.Name)
	}
	s.putUpstreams(slices.Delete(slices.Clone(s.head.Upstreams), i, i+1))
	return nil, nil
}

func (s *state) upstreamIndex(name string) int {
	return slices.IndexFunc(s.head.Upstreams, func(u catalog.Upstream) bool { return u.Name == name })
}

func (s *state) putUpstreams(all []catalog.Upstream) {
	s.head.Upstreams = all
	s.put(schema.BucketMeta, schema.KeyUpstreams, schema.MustJSON(all))
	s.emit(Event{Type: SettingsChanged})
}

func (c ChangePublicNames) apply(s *state) (any, error) {
	if err := c.check(s); err != nil {
		return nil, err
	}
	c.write(s)
	return nil, nil
}

func (c ChangePublicNames) check(s *state) error {
	if names := s.head.PublicNames.Without(c.Remove).With(c.Add); len(names) > catalog.MaxPublicNames {
		return errmsg.Errorf(catalog.ErrConflict, "there would be %d public names, but the limit is %d", len(names), catalog.MaxPublicNames)
	}
	return nil
}

func (c ChangePublicNames) write(s *state) {
	names := s.head.PublicNames.Without(c.Remove).With(c.Add)
	if len(c.Remove) > 0 { // a restore must not make them public again
		s.backUpSoon()
	}
	s.head.PublicNames = names
	s.put(schema.BucketMeta, schema.KeyPublicNames, schema.MustJSON(names))
	s.emit(Event{Type: SettingsChanged})
}

// markPrivate records the private names of a file.
func (s *state) markPrivate(f *schema.FileRow) {
	if s.legacy.lacksPrivateNames {
		return
	}
	for _, name := range schema.PrivateNames(s.tx, f, s.isSystemFile) {
		if key := schema.PrivateKey(name); s.get(schema.BucketPrivate, key) == nil {
			s.put(schema.BucketPrivate, key, []byte{1})
		}
	}
}

// isSystemFile reports whether a file belongs to the distribution in a container image, and therefore makes no name private.
func (s *state) isSystemFile(f *schema.FileRow) bool {
	return !s.legacy.hidesSystemNames && catalog.IsKnownSystemFile(f.Path)
}

// markBinary records the name of a binary, so that it stays private after its package is gone.
func (s *state) markBinary(r *schema.PackageRow, f *schema.FileRow) {
	if s.legacy.lacksBinaryNames || r.Product == catalog.SystemProduct || s.isSystemFile(f) {
		return
	}
	for _, stem := range schema.BinaryStems(f) {
		isMarked := s.get(schema.BucketPrivate, schema.PrivateKey(stem)) != nil || s.get(schema.BucketPrivate, schema.BinaryKey(stem)) != nil
		if !isMarked {
			s.put(schema.BucketPrivate, schema.BinaryKey(stem), []byte{1})
		}
	}
}

// markPurged records a file of a package that somebody has purged, so that no upstream brings it back.
func (s *state) markPurged(r *schema.PackageRow, f *schema.FileRow) {
	if s.legacy.lacksPurgeMarks || !r.PurgedOnRequest() {
		return
	}
	s.putPurgeMark(schema.PurgedBlobKey(f.Digest), r.PurgedFor)
	for _, k := range schema.PurgedKeys(r, f) {
		s.putPurgeMark(schema.PurgedKeyKey(sha256.Sum256([]byte(k))), r.PurgedFor)
	}
}

// putPurgeMark blocks a file for the readers of some products, or for all readers if products is empty. It never narrows a block.
func (s *state) putPurgeMark(key []byte, products catalog.Limit) {
	block := schema.DecodePurgeBlock(s.get(schema.BucketPrivate, key))
	block.Add(products)
	s.put(schema.BucketPrivate, key, block.Encode())
}
