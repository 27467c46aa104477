package validation

import (
	"context"
	"slices"

	"symkeep/internal/catalog"
	"symkeep/internal/render"
	"symkeep/internal/symid"
	"symkeep/internal/validate"
	"symkeep/node/internal/child"
)

// excuseFiles applies the exemptions that the child process cannot know, because they depend on the product.
func (v *Validator) excuseFiles(ctx context.Context, p catalog.Package, files []child.File, report *validate.Report) error {
	waived, err := v.waivedPaths(ctx, p, files, report.Files)
	if err != nil {
		return err
	}
	for i := range min(len(files), len(report.Files)) {
		validate.Excuse(report.Files[i].Findings, p.Product, waived[files[i].Path])
		nameInAdvice(report.Files[i].Findings, p.Product, symid.BaseName(files[i].Path))
	}
	return nil
}

// nameInAdvice completes the commands that findings suggest, so that they can be pasted.
func nameInAdvice(findings []catalog.Finding, product, file string) {
	for i, f := range findings {
		if parts := f.Parts("").Accepting(render.AcceptArguments(product, file)); parts.Accept != "" {
			findings[i].SetParts(parts)
		}
	}
}

func (v *Validator) waivedPaths(ctx context.Context, p catalog.Package, files []child.File, reports []catalog.FileReport) (map[string]bool, error) {
	lacksLines := func(r catalog.FileReport) bool { return validate.LacksLines(r.Findings) }
	if v.cfg.WaiversOf == nil || !slices.ContainsFunc(reports, lacksLines) {
		return nil, nil
	}
	waivers, err := v.cfg.WaiversOf(ctx, p.Product)
	if waivers == nil {
		return nil, err
	}
	var rows []catalog.File
	for i, r := range reports[:min(len(files), len(reports))] {
		if files[i].Source != "" {
			continue
		}
		row := catalog.File{Path: files[i].Path, SHA256: files[i].SHA256, Kind: r.Kind, Arch: r.Arch, IDs: r.IDs, Quality: r.Quality, Findings: r.Findings}
		for _, k := range r.Keys {
			row.Keys = append(row.Keys, k.Key)
		}
		rows = append(rows, row)
	}
	return waivers(p, rows)
}
