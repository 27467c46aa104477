package explain

import (
	"context"
	"errors"
	"slices"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/internal/render/remedy"
	"symkeep/internal/symid"
	"symkeep/internal/upstream"
	"symkeep/internal/validate"
	"symkeep/internal/validate/exempt"
)

// UseWaivers makes e apply the accepted gaps of products. waiversOf returns nil for a product without any. Call it before the first query.
func UseWaivers(e *Explainer, waiversOf func(ctx context.Context, product string) (exempt.Waivers, error)) {
	e.waiversOf = waiversOf
}

// noteExemption records why the binary that an answer is about needs no debug information. That binary is the file with the key, or else
// the most similar one. Files in the system product count only if no other product has a similar file, because users who push all
// libraries of a machine may include their own.
func (f *finder) noteExemption(ctx context.Context, q *question) (err error) {
	if len(q.out.Found) > 0 {
		served := slices.IndexFunc(q.out.Found, func(file api.FoundFile) bool { return file.Served })
		q.out.Exempt, err = f.exemptionOf(ctx, q.out.Found[max(served, 0)].Candidate)
		return err
	}
	if len(q.out.Near) == 0 {
		return nil
	}
	nearest := slices.IndexFunc(q.out.Near, func(m api.NearMiss) bool { return m.Product != catalog.SystemProduct })
	files, err := f.fsm.LookupAll(q.nearKeys[max(nearest, 0)].Index(), 1)
	if err == nil && len(files) > 0 {
		q.nearName = files[0].Name
		q.out.Exempt, err = f.exemptionOf(ctx, files[0])
	}
	return err
}

func (f *finder) exemptionOf(ctx context.Context, c catalog.Candidate) (catalog.Exemption, error) {
	p, packageErr := f.fsm.Package(c.Package)
	file, fileErr := f.fsm.File(c.Package, c.File)
	err := errors.Join(packageErr, fileErr)
	if errors.Is(err, catalog.ErrNotFound) { // removed since the lookup
		return catalog.NotExempt, nil
	}
	if err != nil {
		return catalog.NotExempt, err
	}
	return f.exemptionOfFile(ctx, p, file)
}

// Exemption returns the reason why a binary in a package needs no debug information, if there is one. The file needs no key.
func (e *Explainer) Exemption(ctx context.Context, p catalog.Package, file catalog.File) (catalog.Exemption, error) {
	f := &finder{Explainer: e, waivers: map[string]exempt.Waivers{}}
	return f.exemptionOfFile(ctx, p, file)
}

func (f *finder) exemptionOfFile(ctx context.Context, p catalog.Package, file catalog.File) (_ catalog.Exemption, err error) {
	b := exempt.Binary{Product: p.Product, System: catalog.IsSystemFile(file.Path)}
	if validate.LacksLines(file.Findings) {
		b.Runtime = validate.RuntimeKind(file.Path, false, file.Findings)
		b.Waived, err = f.isWaived(ctx, p, file)
	}
	return exempt.Of(b), err
}

func (f *finder) isWaived(ctx context.Context, p catalog.Package, file catalog.File) (bool, error) {
	waivers, known := f.waivers[p.Product]
	if !known && f.waiversOf != nil {
		var err error
		if waivers, err = f.waiversOf(ctx, p.Product); err != nil {
			return false, err
		}
		f.waivers[p.Product] = waivers
	}
	if waivers == nil {
		return false, nil
	}
	paths, err := waivers(p, []catalog.File{file})
	return paths[file.Path], err
}

// adviseOnLoneBinary adapts the advice about a binary that was pushed without the requested debug file, because its user may not have one.
func (q *question) adviseOnLoneBinary() {
	wantsDebugFile := q.wantsDebuginfo() || q.asksFor(symid.KindPDB)
	if !wantsDebugFile || q.out.Answer != api.AnswerNeverSeen || len(q.out.Near) == 0 || q.out.Behind != "" {
		return
	}
	binary := q.out.Near[0]
	if binary.Relation != api.OtherArtifact || binary.State != catalog.StateGood {
		return
	}
	switch q.out.Exempt {
	case catalog.NotExempt:
		accept := remedy.AcceptBinary.With(commandWord(binary.Product, "PRODUCT") + " " + commandWord(q.nearName, "FILE"))
		q.out.Advise(remedy.Join("; ", q.out.Advice, accept))
	case catalog.ExemptWaiver:
		q.out.Advise(remedy.Say("no action is needed, because the product has accepted this gap"))
	default:
		q.out.Advise(remedy.Say("no action is needed, because the binary needs no debug information"))
		isForFile := func(a upstream.Answer) bool { return a.Skip != catalog.SkipKind && a.Skip != catalog.SkipOnly }
		if !slices.ContainsFunc(q.out.Upstreams, isForFile) {
			q.out.Advise(remedy.Say("the binary needs no debug information"))
			q.mayBeVendors = true
		}
	}
}
