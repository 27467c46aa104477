package importer

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/internal/files/exported"
	"symkeep/internal/files/symstore"
	"symkeep/internal/symid"
)

// importExportedPackage verifies and pushes a package exported by `symkeep fetch`, given the path of its manifest, and restores its
// pin. Source files must be in the same package as their debug file, so all files that were exported are imported together, or none.
func (p *pass) importExportedPackage(ctx context.Context, manifest string) error {
	dir := filepath.Dir(manifest)
	c, err := readContents(manifest)
	if err != nil {
		p.out.problem(fmt.Errorf("%s: %w", manifest, err))
		p.unreadable = dir + string(filepath.Separator)
		return nil
	}
	b, err := p.exportedBatch(ctx, c)
	if err != nil {
		return err
	}
	var digests []catalog.Digest
	for _, from := range c.Files {
		local := filepath.Join(dir, filepath.FromSlash(from.Local))
		p.exportedFiles[hash(symid.Lower(local))] = true
		if from.Missing != "" {
			p.out.leaveOut(b, from.Path, "it could not be exported: "+from.Missing)
			continue
		}
		f := p.inspect(symstore.Item{Path: from.Path, Place: symstore.Place{Path: local}}, nil)
		f.source = from.Source
		b.files = append(b.files, f)
		digests = append(digests, from.SHA256)
	}
	p.read[b.series()] = b.labels[catalog.LabelTransactionHash]
	changed, stable := p.memory.changed(b.seriesInStore(), slices.Clone(b.files))
	if !stable || len(changed) == 0 {
		return nil
	}
	for i, f := range b.files {
		if ctx.Err() != nil {
			return context.Cause(ctx)
		}
		if f.err != nil || f.sha256() != digests[i] {
			p.out.leaveOutAll(b, len(b.files), f.local+" is missing, unreadable or changed: run `symkeep fetch` again, or remove it from "+exported.ContentsName)
			return nil
		}
	}
	p.out.sawExport()
	err = p.deliverExported(ctx, b, c)
	if c.Dependency != "" && errors.Is(err, api.ErrRefused) { // the token may cover only the exported product
		p.out.leaveOutAll(b, len(b.files), c.Dependency+", but "+errmsg.Line(err))
		return nil
	}
	return err
}

func (p *pass) deliverExported(ctx context.Context, b *batch, c exported.Contents) error {
	if err := p.deliverTransaction(withJob(ctx, c.Job), b); err != nil {
		return err
	}
	if err := p.restoreLostFiles(ctx, b); err != nil {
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
