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

// importExportedPackage verifies and pushes a package exported by `symkeep fetch`, given the path of its manifest, and restores its
// pin. Source files must be in the same package as their debug file, so the package is imported completely or not at all.
func (p *pass) importExportedPackage(ctx context.Context, manifest string) error {
	dir := filepath.Dir(manifest)
	c, err := readContents(manifest)
	if err != nil {
		p.out.problem(fmt.Errorf("%s: %w", manifest, err))
		p.unreadable = dir + string(filepath.Separator)
		return nil
	}
	b := exportedBatch(c)
	for _, from := range c.Files {
		local := filepath.Join(dir, filepath.FromSlash(from.Local))
		f := p.inspect(symstore.Item{Path: from.Path, Place: symstore.Place{Path: local}}, nil)
		f.source = from.Source
		b.files = append(b.files, f)
		p.exportedFiles[hash(symid.Lower(local))] = true
	}
	p.read[b.series()] = b.labels[catalog.LabelTransactionHash]
	changed, stable := p.memory.changed(b.series(), slices.Clone(b.files))
	if !stable || len(changed) == 0 {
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

// readContents parses the manifest of an exported package.
func readContents(manifest string) (exported.Contents, error) {
	f, err := os.Open(manifest)
	if err != nil {
		return exported.Contents{}, err
	}
	defer f.Close()
	return exported.Read(f)
}

// isExported reports whether a local file belongs to an exported package that this pass has already seen, or is a partial download.
// Such files must not be imported individually.
func (p *pass) isExported(local string) bool {
	inManifest := p.exportedFiles[hash(symid.Lower(local))]
	isPartialDownload := filepath.Base(filepath.Dir(local)) == exported.PartialDir
	inUnreadableExport := p.unreadable != "" && strings.HasPrefix(local, p.unreadable)
	return inManifest || isPartialDownload || inUnreadableExport
}

// exportedBatch returns an empty batch with the metadata of an exported package. It is labeled like a SymStore transaction, so that
// later imports recognize it and retention uses the original build date.
func exportedBatch(c exported.Contents) *batch {
	id := string(c.Package)
	labels := map[string]string{catalog.LabelTransaction: id, catalog.LabelTransactionHash: id, catalog.LabelTransactionDate: c.Built.UTC().Format(time.DateTime)}
	maps.Copy(labels, c.Labels)
	delete(labels, catalog.LabelFolder)
	return &batch{transaction: id, exported: true, product: c.Product, version: c.Version, comment: c.Comment, labels: labels}
}
