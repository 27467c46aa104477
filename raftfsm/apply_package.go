package raftfsm

import (
	"bytes"
	"fmt"
	"slices"

	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/internal/render/remedy"
	"symkeep/internal/symid"
	"symkeep/raftfsm/schema"
)

func (c OpenPackage) apply(s *state) (any, error) {
	if id := s.get(schema.BucketIdempotent, []byte(c.IdempotencyKey)); id != nil {
		r, err := s.row(catalog.PackageID(id))
		if err != nil {
			panic(fmt.Sprintf("raftfsm: log index %d: idempotency key %q: %v", s.index, c.IdempotencyKey, err))
		}
		return r.Package, nil
	}
	if err := c.check(s); err != nil {
		return nil, err
	}
	if _, err := s.row(c.ID); err == nil {
		return nil, errmsg.Errorf(catalog.ErrConflict, "package %s was opened with a different idempotency key", c.ID)
	}
	r := &schema.PackageRow{Package: catalog.Package{
		ID: c.ID, IdempotencyKey: c.IdempotencyKey, Product: c.Product, Version: c.Version, Labels: c.Labels,
		Comment: c.Comment, State: catalog.StateOpen, OpenedIndex: s.index, OpenedAt: c.At,
		Lease: s.head.Clock + catalog.ClusterTime(c.LeaseMillis), Policy: catalog.PolicyOf(c.Policy).Ref(), Origin: c.Origin,
		Sources: c.Sources, Incoming: c.Incoming, CommitTags: c.CommitTags,
	}}
	s.putPackage(r)
	s.emitPackage(PackageOpened, r.ID)
	return r.Package, nil
}

func (c OpenPackage) check(s *state) error {
	if err := checkPackageID(c.ID); err != nil {
		return err
	}
	if err := checkLease(c.ID, c.LeaseMillis); err != nil {
		return err
	}
	if n := len(c.IdempotencyKey); n == 0 || n > MaxIdempotencyKey {
		return errmsg.Errorf(catalog.ErrInvalid, "package %s: the idempotency key is %d bytes long, expected 1 to %d", c.ID, n, MaxIdempotencyKey)
	}
	if c.Product == "" || c.Version == "" {
		return errmsg.Errorf(catalog.ErrInvalid, "package %s: both a product and a version are required, got product %q and version %q", c.ID, c.Product, c.Version)
	}
	if err := catalog.PolicyOf(c.Policy).Validate(); err != nil {
		return fmt.Errorf("package %s: %w", c.ID, err)
	}
	if c.Origin != nil {
		if err := c.Origin.Validate(); err != nil {
			return fmt.Errorf("package %s: %w", c.ID, err)
		}
	}
	if err := c.Sources.Validate(); err != nil {
		return fmt.Errorf("package %s: %w", c.ID, err)
	}
	if err := catalog.CheckOtherTags(c.Labels[catalog.LabelTag], c.OtherTags); err != nil {
		return fmt.Errorf("package %s: %w", c.ID, err)
	}
	labels := catalog.CountLabels(c.Labels)
	if s.legacy.countsImportLabels {
		labels = len(c.Labels)
	}
	if labels > catalog.MaxLabels {
		return errmsg.Errorf(catalog.ErrInvalid, "package %s has %d labels; the limit is %d", c.ID, len(c.Labels), catalog.MaxLabels)
	}
	return c.checkTexts()
}

func (c OpenPackage) checkTexts() error {
	texts := []struct {
		what, text string
		limit      int
	}{
		{"product", c.Product, catalog.MaxText},
		{"version", c.Version, catalog.MaxText},
		{"comment", c.Comment, catalog.MaxComment},
	}
	names := []string{}
	for k := range c.Labels {
		names = append(names, k)
	}
	slices.Sort(names) // the first bad one is named, the same on every node
	for _, k := range names {
		texts = append(texts, struct {
			what, text string
			limit      int
		}{"label name", k, catalog.MaxText}, struct {
			what, text string
			limit      int
		}{"label " + k, c.Labels[k], catalog.MaxText})
	}
	for _, t := range texts {
		if err := catalog.CheckText(t.what, t.text, t.limit); err != nil {
			return err
		}
	}
	if len(names) > 0 && names[0] == "" {
		return errmsg.Errorf(catalog.ErrInvalid, "package %s: a label has no name", c.ID)
	}
	return nil
}

func checkLease(id catalog.PackageID, millis int64) error {
	if millis < 1 || millis > schema.MaxLease {
		return errmsg.Errorf(catalog.ErrInvalid, "package %s: the lease is %d ms, expected 1 to %d", id, millis, int64(schema.MaxLease))
	}
	return nil
}

// openRow reads a package that still takes files.
func (s *state) openRow(id catalog.PackageID) (*schema.PackageRow, error) {
	r, err := s.row(id)
	switch {
	case err != nil:
		return nil, err
	case r.State != catalog.StateOpen:
		return nil, errmsg.Errorf(catalog.ErrConflict, "package %s is %s and no longer open for uploads", id, r.State)
	case s.head.Clock > r.Lease:
		return nil, errmsg.New(catalog.ErrConflict, remedy.Say("push it again"),
			"package %s: the upload lease expired %d ms ago", id, s.head.Clock-r.Lease)
	}
	return r, nil
}

func (c RenewLease) apply(s *state) (any, error) {
	r, err := s.openRow(c.Package)
	if err != nil {
		return nil, err
	}
	if err := checkLease(c.Package, c.LeaseMillis); err != nil {
		return nil, err
	}
	r.Lease = s.head.Clock + catalog.ClusterTime(c.LeaseMillis)
	s.putPackage(r)
	return nil, nil
}

func (c AddFiles) apply(s *state) (any, error) {
	r, err := s.openRow(c.Package)
	if err != nil {
		return nil, err
	}
	if err := c.check(s, r); err != nil {
		return nil, err
	}
	if err := s.limit(r, c.LimitedTo); err != nil {
		return nil, err
	}
	value := AddFilesValue{Lacking: []catalog.Digest{}}
	seen := map[catalog.Digest]bool{}
	for i, f := range c.Files {
		no := c.First + i
		var lacking bool
		if no < r.Files {
			lacking = s.head.Lacks(schema.BlobByDigest(s.tx, f.SHA256))
		} else {
			s.putFile(c.Package, no, &schema.FileRow{Digest: f.SHA256, Size: f.Size, FileFacts: schema.FileFacts{Path: f.Path, Source: f.Source}})
			s.put(schema.BucketRefs, schema.RefKey(f.SHA256, c.Package, no), nil)
			lacking = s.addReference(f.SHA256, f.Size)
			r.Bytes += f.Size
		}
		if lacking && !seen[f.SHA256] {
			value.Lacking = append(value.Lacking, f.SHA256)
		}
		seen[f.SHA256] = true
	}
	s.leaveRoomForReports(c.Files)
	wasBlank := r.IsBlank()
	if c.First+len(c.Files) > r.Files {
		r.NoBinary = c.NoBinary && (r.Files == 0 || r.NoBinary)
		r.Files = c.First + len(c.Files)
	}
	value.Files = r.Files
	s.putOpenPackage(r, wasBlank)
	return value, nil
}

func (c MarkIncoming) apply(s *state) (any, error) {
	r, err := s.openRow(c.Package)
	if err != nil {
		return nil, err
	}
	wasBlank := r.IsBlank()
	r.Incoming = c.Incoming
	s.putOpenPackage(r, wasBlank)
	return nil, nil
}

func (s *state) putOpenPackage(r *schema.PackageRow, wasBlank bool) {
	s.putPackage(r)
	if r.IsBlank() != wasBlank {
		s.emitPackage(PackageListed, r.ID)
	}
}

// check compares the rows listed already and looks at the new ones.
func (c AddFiles) check(s *state, r *schema.PackageRow) error {
	switch {
	case c.First < 0 || c.First > r.Files:
		return errmsg.Errorf(catalog.ErrConflict, "package %s: the request starts at file %d, but %d files have been added so far", c.Package, c.First, r.Files)
	case c.First+len(c.Files) > catalog.MaxFiles:
		return errmsg.Errorf(catalog.ErrInvalid, "package %s would have %d files; the limit is %d", c.Package, c.First+len(c.Files), catalog.MaxFiles)
	}
	for i, f := range c.Files {
		if err := c.checkFile(s, c.First+i, f); err != nil {
			return err
		}
		if no := c.First + i; no < r.Files {
			old := schema.FileByNo(s.tx, c.Package, no)
			if old.Digest != f.SHA256 || old.Size != f.Size || old.Path != f.Path || old.Source != f.Source {
				return errmsg.Errorf(catalog.ErrConflict, "package %s: file %d was already added as %q (sha256 %s), but this request lists it as %q (sha256 %s)",
					c.Package, no, old.Path, old.Digest, f.Path, f.SHA256)
			}
		}
	}
	return nil
}

func (c AddFiles) checkFile(s *state, no int, f FileEntry) error {
	if err := catalog.CheckPath(f.Path); err != nil {
		return errmsg.Errorf(catalog.ErrInvalid, "package %s: file %d: %v", c.Package, no, err)
	}
	if f.Source != "" {
		if err := symid.CheckSource(f.Source); err != nil {
			return errmsg.Errorf(catalog.ErrInvalid, "package %s: file %d %q: %v", c.Package, no, f.Path, err)
		}
	}
	if f.SHA256.IsZero() || f.Size < 0 || f.Size > catalog.MaxFileBytes {
		return errmsg.Errorf(catalog.ErrInvalid, "package %s: file %d %q has sha256 %s and %d bytes, expected a nonzero hash and 0 to %d bytes",
			c.Package, no, f.Path, f.SHA256, f.Size, catalog.MaxFileBytes)
	}
	if b := schema.BlobByDigest(s.tx, f.SHA256); b != nil && b.IsPacked() && b.RawSize != f.Size {
		return errmsg.Errorf(catalog.ErrInvalid, "package %s: file %d %q is listed with %d bytes, but the stored blob %s has %d",
			c.Package, no, f.Path, f.Size, f.SHA256, b.RawSize)
	}
	return nil
}

func (c CommitPackage) apply(s *state) (any, error) {
	r, err := s.row(c.Package)
	if err != nil {
		return nil, err
	}
	quorum := catalog.WriteQuorum(s.head.Settings.Replicas, len(s.head.Members))
	value := CommitValue{Package: c.Package, State: r.State, Quorum: quorum}
	if r.CommittedIndex > 0 {
		return value, nil
	}
	if r, err = s.openRow(c.Package); err != nil {
		return value, err
	}
	if c.Files != r.Files || c.Files == 0 {
		return value, errmsg.Errorf(catalog.ErrConflict, "package %s has %d files and the commit request specifies %d; the numbers must match and be at least 1",
			c.Package, r.Files, c.Files)
	}
	if value.Short, err = s.short(r, quorum); err != nil {
		return value, err
	}
	r.State, r.CommittedIndex, r.CommittedAt, r.Lease = catalog.StateCommitted, s.index, c.At, 0
	r.NoBinary, r.Incoming = false, false
	s.putPackage(r)
	s.emitPackage(PackageCommitted, r.ID)
	value.State = r.State
	return value, nil
}

// short lists the blobs of a package with fewer than quorum live holders; the
// error says how many.
func (s *state) short(r *schema.PackageRow, quorum int) ([]catalog.Digest, error) {
	var short []catalog.Digest
	seen := map[catalog.Digest]bool{}
	prefix := []byte(r.ID)
	c := s.tx.Bucket(schema.BucketFiles).Cursor()
	for k, v := c.Seek(prefix); k != nil && bytes.HasPrefix(k, prefix); k, v = c.Next() {
		d, size := schema.FileHead(v)
		b := schema.BlobByDigest(s.tx, d)
		if b.IsPacked() && b.RawSize != size {
			return nil, errmsg.Errorf(catalog.ErrInvalid, "package %s: file %d is listed with %d bytes, but the stored blob %s has %d",
				r.ID, schema.FileNo(k), size, d, b.RawSize)
		}
		if s.head.LiveHolders(b) < quorum && !seen[d] {
			seen[d] = true
			if len(short) < MaxShort {
				short = append(short, d)
			}
		}
	}
	if len(seen) > 0 {
		return short, errmsg.Errorf(catalog.ErrUnavailable, "package %s: %d blobs have fewer than %d verified replicas, for example %s",
			r.ID, len(seen), quorum, short[0])
	}
	return nil, nil
}
