package importer

import (
	"context"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"symkeep/internal/catalog"
	"symkeep/internal/files/exported"
	"symkeep/internal/files/symstore"
	"symkeep/internal/symid"
)

// exportedPackage imports a package that `symkeep fetch` wrote. list is the path of its contents. A source file is served only
// beside its debug file, so the package is imported whole or not at all.
func (p *pass) exportedPackage(ctx context.Context, list string) error {
	dir := filepath.Dir(list)
	c, err := readContents(list)
	if err != nil {
		p.out.problem(fmt.Errorf("%s: %w", list, err))
		p.unreadable = dir + string(filepath.Separator)
		return nil
	}
	b := exportedBatch(c)
	for _, from := range c.Files {
		local := filepath.Join(dir, filepath.FromSlash(from.Local))
		f := p.inspect(symstore.Item{Path: from.Path, Place: symstore.Place{Path: local}}, nil)
		f.source = from.Source
		b.files, p.exportedFiles[hash(symid.Lower(local))] = append(b.files, f), true
	}
	p.read[b.series()] = b.labels[catalog.LabelTransactionHash]
	if changed, stable := p.memory.changed(b.series(), slices.Clone(b.files)); !stable || len(changed) == 0 {
		return nil
	}
	for i, f := range b.files {
		if ctx.Err() != nil {
			return context.Cause(ctx)
		}
		if f.err != nil || f.sha256() != c.Files[i].SHA256 {
			p.out.leaveOutAll(b, len(b.files), f.local+" is missing, unreadable or changed: run `symkeep fetch` again, or remove it from "+exported.ContentsName)
			return nil
		}
	}
	p.out.sawExport()
	if err := p.deliverTransaction(withJob(ctx, c.Job), b); err != nil {
		return err
	}
	return p.restoreMetadata(ctx, b, c)
}

func readContents(list string) (exported.Contents, error) {
	f, err := os.Open(list)
	if err != nil {
		return exported.Contents{}, err
	}
	defer f.Close()
	return exported.Read(f)
}

// isExported reports whether a file on this machine belongs to an exported package that the walk has passed, or is
// an unfinished download.
func (p *pass) isExported(local string) bool {
	return p.exportedFiles[hash(symid.Lower(local))] || filepath.Base(filepath.Dir(local)) == exported.PartialDir ||
		p.unreadable != "" && strings.HasPrefix(local, p.unreadable)
}

// exportedBatch returns the batch of a package, without files. It counts as a transaction, so later runs recognize it, and
// retention uses the date of the build.
func exportedBatch(c exported.Contents) *batch {
	id := string(c.Package)
	labels := map[string]string{catalog.LabelTransaction: id, catalog.LabelTransactionHash: id, catalog.LabelTransactionDate: c.Built.UTC().Format(time.DateTime)}
	maps.Copy(labels, c.Labels)
	delete(labels, catalog.LabelFolder)
	return &batch{transaction: id, exported: true, product: c.Product, version: c.Version, comment: c.Comment, labels: labels}
}
