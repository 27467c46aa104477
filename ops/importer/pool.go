package importer

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"

	"symkeep/internal/catalog"
	"symkeep/internal/files/container"
	"symkeep/internal/files/extract"
	"symkeep/internal/files/pool"
	"symkeep/internal/render"
	"symkeep/internal/validate"
)

// A pool is a directory of debs or rpms, or of other packages that are treated like them. The files that one source package has built for
// one architecture form a series. Debs that arrive later, such as the debug package, become the next package of that series.

// A poolFile is a deb or an rpm.
type poolFile struct {
	*file
	pool.Package
}

// pathInPackage returns the directory of its members in a package. It doesn't depend on the file's place or name in the pool, so a
// moved or copied file is not imported again.
func (f poolFile) pathInPackage() string { return f.Fingerprint + "/" + f.FileName }

// poolMemory is the series under which --follow remembers debs and rpms, before it knows their real one.
const poolMemory = "pool"

// importPool imports the debs and rpms that the walks have found.
func (s *share) importPool(ctx context.Context) error {
	builds := map[string][]poolFile{}
	for _, f := range s.poolFiles {
		if ctx.Err() != nil {
			return context.Cause(ctx)
		}
		if described, ok := s.describe(ctx, f); ok {
			build := buildOf(s.poolLabels(described.Package))
			builds[build] = append(builds[build], described)
		}
	}
	g, gctx := errgroup.WithContext(ctx)
	g.SetLimit(s.parallel)
	for _, build := range slices.Sorted(maps.Keys(builds)) {
		if gctx.Err() == nil {
			g.Go(func() error { return s.importBuild(gctx, builds[build]) })
		}
	}
	return cmp.Or(g.Wait(), context.Cause(ctx))
}

// describe reads the metadata of a deb or an rpm, or reports why it cannot.
func (s *share) describe(ctx context.Context, f *file) (_ poolFile, ok bool) {
	described, err := poolFile{file: f}, f.err
	if err == nil {
		described.Package, err = pool.Read(ctx, f.local)
	}
	if err != nil && ctx.Err() == nil {
		s.leaveOut(f, err)
		s.memory.finish(poolMemory, []*file{f})
	}
	return described, err == nil
}

// leaveOut reports a deb or an rpm that cannot be read. --follow tries a corrupt one again when it changes.
func (s *share) leaveOut(f *file, why error) {
	s.out.leaveOutPoolFile(f.path, why)
	f.unreadable = !container.Faulty(why)
}

func (s *share) poolLabels(p pool.Package) map[string]string {
	return map[string]string{catalog.LabelFolder: line(s.root), catalog.LabelSourcePackage: p.Source + " " + p.Version, labelArch: p.Arch}
}

// importBuild pushes the debs or rpms of one series that the cluster does not have.
func (s *share) importBuild(ctx context.Context, files []poolFile) error {
	b, err := s.poolBatch(ctx, files[0].Package)
	if err != nil {
		return err
	}
	dir := extract.New("", nil)
	defer dir.Close()
	var built time.Time
	var originals []*file
	expanded := map[string]bool{} // a pool may have several copies of a file
	for _, f := range files {
		originals = append(originals, f.file)
		if expanded[f.pathInPackage()] || s.skipsWhole(b, f) {
			continue
		}
		members, err := expandPoolFile(ctx, dir, f)
		if fatal := fatalStagingError(ctx, f.file, err); fatal != nil {
			return fatal
		}
		if err != nil {
			s.leaveOut(f.file, err)
			continue
		}
		expanded[f.pathInPackage()] = true
		b.files = append(b.files, members...)
		if f.Built.After(built) {
			built = f.Built
		}
	}
	if !built.IsZero() {
		b.labels[catalog.LabelTransactionDate] = built.Format(time.DateTime)
	}
	b.labels[catalog.LabelFileCount] = strconv.Itoa(len(b.files))
	if onlyLackIDs(ctx, b.files) {
		s.out.note(b, "", "skipped "+render.Count(len(b.files), "file")+" without a build ID, which no debugger can request")
	} else if err := s.deliver(ctx, b); err != nil {
		return err
	}
	s.out.finishedBuild(b)
	s.memory.finish(poolMemory, originals)
	return nil
}

// onlyLackIDs reports whether all files are intact but have no ID, as is usual for firmware. A package of them would fail in every run.
func onlyLackIDs(ctx context.Context, files []*file) bool {
	isOtherError := func(x catalog.Finding) bool {
		return x.Severity == catalog.Error && x.Reason() != catalog.ReasonNothingServed
	}
	for _, f := range files {
		if !f.lacksID || f.err != nil {
			return false
		}
		found, err := findingsOf(ctx, f)
		if err != nil || !validate.NotServed(found) || slices.ContainsFunc(found, isOtherError) {
			return false
		}
	}
	return len(files) > 0
}

// poolBatch returns an empty batch for the series of a deb or an rpm.
func (s *share) poolBatch(ctx context.Context, p pool.Package) (*batch, error) {
	b := &batch{product: cmp.Or(s.givenProduct, p.Source), version: cmp.Or(s.givenVersion, p.Version), labels: s.poolLabels(p), unpacked: true}
	b.ledger = newLedger(&s.servers)
	imported, err := s.imported()
	if err != nil {
		return nil, err
	}
	for _, r := range imported.builds[buildOf(b.labels)] {
		if r.product == b.product || s.isBelowRoot(r.folder) {
			if err := b.ledger.add(ctx, r); err != nil {
				return nil, err
			}
		}
	}
	return b, nil
}

// skipsWhole reports, without unpacking a deb or an rpm, that a package has all its members or had them until it was deleted.
func (s *share) skipsWhole(b *batch, f poolFile) bool {
	r := b.ledger.archives[f.Fingerprint]
	if r == nil && s.wasPurgedAsLoose(f) {
		s.out.deleted()
		return true
	}
	if r == nil || !r.isAccepted() || r.state == catalog.StateStuck {
		return false
	}
	if r.isDeleted() {
		s.out.deleted()
	}
	return true
}

// expandPoolFile returns the members of a deb or an rpm that debuggers can use.
func expandPoolFile(ctx context.Context, dir *extract.Dir, f poolFile) ([]*file, error) {
	in, err := os.Open(f.local)
	if err != nil {
		return nil, err
	}
	defer in.Close()
	members, err := membersOf(ctx, dir, f.file, f.pathInPackage(), in)
	if errors.Is(err, validate.ErrNoSymbols) {
		return nil, nil
	}
	return members, err
}

// labelArch has the architecture of a deb or an rpm. Pushes use the same label.
const labelArch = "arch"

// buildOf identifies the source package, version and architecture in the labels of a package. It returns "" for other packages.
func buildOf(labels map[string]string) string {
	if labels[catalog.LabelSourcePackage] == "" || labels[catalog.LabelFolder] == "" {
		return ""
	}
	return labels[catalog.LabelSourcePackage] + " for " + labels[labelArch]
}

// fingerprintOf returns the fingerprint at the beginning of the path of a member.
func fingerprintOf(member string) string {
	fingerprint, _, _ := strings.Cut(member, "/")
	return fingerprint
}
