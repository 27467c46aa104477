package releases

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/internal/render"
	"symkeep/internal/render/remedy"
	"symkeep/internal/symid"
	"symkeep/internal/sys/numbering"
	"symkeep/raftfsm/view"
)

// CheckRelease returns the gaps of a version. The error wraps catalog.ErrNotFound if no package has the version.
func (s *Service) CheckRelease(ctx context.Context, q api.ReleaseRequest) (api.Release, error) {
	if err := checkRequest(q); err != nil {
		return api.Release{}, errmsg.Errorf(catalog.ErrInvalid, "%v", err)
	}
	behind := s.behind(ctx)
	var selected *selection
	var pins versionPins
	err := s.withProducts(ctx, func(products map[string]*product) (err error) {
		if selected, err = s.selectVersions(products, q); err == nil {
			pins = s.pinsOf(&selected.version)
		}
		return err
	})
	if behind != "" && errors.Is(err, catalog.ErrNotFound) {
		err = errmsg.Errorf(catalog.ErrUnavailable, "the version was not found, but this node may be out of date: %s", behind)
	}
	if err != nil {
		return api.Release{}, err
	}
	q.Shipped = s.shippedFilesFor(&selected.version, q.Shipped)
	if err := s.matchShipment(ctx, selected, q); err != nil {
		return api.Release{}, err
	}
	known, err := s.recordsOf(ctx, q.Product)
	if err != nil {
		return api.Release{}, err
	}
	r, err := s.check(ctx, selected, q, known)
	if err != nil {
		return api.Release{}, err
	}
	r.Behind, r.Complete = cmp.Or(behind, r.Behind), len(r.Gaps) == 0 && behind == ""
	r.Pinned, r.Unpinned, r.PinnedRelease = pins.pinned, pins.unpinned, pins.isRelease
	if r.Inherited, err = s.inheritance(ctx, q.Product, selected.name); err != nil {
		return api.Release{}, err
	}
	isPlainCheck := len(q.Shipped) == 0 && len(q.Ignore) == 0 && q.Previous == ""
	if isPlainCheck && len(r.Gaps) > 0 {
		if r.Attention, err = s.attentionOf(ctx, q.Product, selected.name); err != nil {
			return api.Release{}, err
		}
	}
	if err := s.noteOtherCommits(ctx, &r, &selected.version); err != nil {
		return api.Release{}, err
	}
	listed := selected.pushes
	if !q.AllPackages {
		listed = listed[max(0, len(listed)-pageRows):]
	}
	r.TotalPackages, r.MorePackages = len(selected.pushes), len(listed) < len(selected.pushes)
	err = s.addPackages(&r, listed)
	return r, err
}

func (s *Service) addPackages(r *api.Release, pushes []*push) error {
	pins := s.pins()
	for _, e := range slices.Backward(pushes) {
		p, err := s.fsm.Package(e.id)
		if err == nil {
			p.Platforms, err = Platforms(s.fsm, p)
		}
		if err == nil {
			p, err = shown(p, pins)
			r.Packages = append(r.Packages, p)
		}
		if err != nil && !errors.Is(err, catalog.ErrNotFound) {
			return err
		}
	}
	return nil
}

func checkRequest(q api.ReleaseRequest) error {
	switch {
	case q.Product == "" || q.Version == "":
		return errors.New("both a product and a version are required")
	case catalog.VersionKey(q.Product, q.Previous) == catalog.VersionKey(q.Product, q.Version):
		return errmsg.New(nil, remedy.Say("specify a different previous version, or %s", api.NoPrevious), "cannot compare version %.80q with itself", q.Version)
	}
	parts := 0
	for _, f := range q.Shipped {
		parts += 1 + strings.Count(f.Arch, "+")
	}
	if parts > api.MaxShippedFiles {
		return fmt.Errorf("the request lists %d shipped binaries, but the limit is %d", parts, api.MaxShippedFiles)
	}
	return checkPatterns("ignore", q.Ignore)
}

// A checker finds the gaps of one version.
type checker struct {
	*release
	*report
	comparison
	shipment  shipment
	counts    *nameCounts       // of programs; see countSameName
	withLines map[string]string // path inside its archive of a program with lines, by PLATFORM/NAME
	unchanged []*program        // shipped programs whose symbols are in another version
	rejected  map[buildKey]bool // shipped programs that are the wrong build
	err       error             // the first error of the catalog

	fsm      view.Views    // what the request may look up by exact ID
	readable catalog.Limit // the products that the report may name, besides those of dependencies
}

// records are what the catalog stores about the gaps of a product.
type records struct {
	*gapHistory
	accepted acceptanceIndex
}

func (s *Service) recordsOf(ctx context.Context, product string) (records, error) {
	l, err := s.computeGapHistory(ctx, product, "")
	if err != nil {
		return records{}, err
	}
	accepted, err := s.acceptancesOf(ctx, product)
	return records{l, accepted}, err
}

func (s *Service) check(ctx context.Context, selected *selection, q api.ReleaseRequest, known records) (api.Release, error) {
	out := newReport(q, known.accepted)
	if q.Previous != "" {
		known.gapHistory = nil
	}
	if err := s.fillReport(ctx, selected, q, known.gapHistory, out); err != nil {
		return api.Release{}, err
	}
	return out.finish(), known.accepted.ancestry.err
}

func (s *Service) fillReport(ctx context.Context, selected *selection, q api.ReleaseRequest, l *gapHistory, out *report) error {
	switch err := s.findGaps(ctx, selected, q, l, out); {
	case errors.Is(err, errTooLarge):
		out.addGap(gap{kind: api.GapUnchecked, text: fmt.Sprintf("The %v.", err), next: remedy.Say("Give each build its own version when you push it.")}, "")
	case err != nil:
		return err
	}
	s.askUpstreams(withLookupScope(ctx, q.Product), out, !q.NoFetch)
	return nil
}

func (s *Service) findGaps(ctx context.Context, selected *selection, q api.ReleaseRequest, l *gapHistory, out *report) error {
	done, err := s.acquireCheckSlot(ctx)
	if err != nil {
		return err
	}
	defer done()
	if q.Product == catalog.SystemProduct && q.Previous == "" { // its versions are different systems
		selected = &selection{version: selected.version, shipment: selected.shipment}
	}
	all, err := s.loadAll(ctx, selected, l)
	if len(all) > 0 && len(q.Shipped) > 0 { // dependencies need protection even if a baseline is too large to check
		found, err := s.findDependencies(ctx, q, all[0], selected.shipment)
		if err != nil {
			return err
		}
		out.addDependencies(found, mayRecord(ctx, q.Product))
		out.noteOtherBuild(selected.shipment.otherBuild)
	}
	if err != nil {
		return err
	}
	c := s.newChecker(ctx, q.Product)
	c.release, c.report, c.shipment = all[0], out, selected.shipment
	c.listBaselines(all[1:])
	c.comparison = c.compareWith(all[1:], c.programs)
	c.ignoreByLabels()
	for _, g := range slices.Concat(c.builds, c.expected) {
		c.names[foldPattern(g.main.name)] = true
	}
	c.markPresent(c.programs)
	c.beginAssignment(c.programs)
	c.checkPackages()
	c.checkPrograms()
	c.checkCommits()
	c.checkSpellings(selected)
	c.checkDependencies(q)
	c.checkShipped(q)
	c.compare(all[1:])
	if len(c.builds) == 0 && len(out.Gaps) == 0 {
		c.addGap(gap{kind: api.GapNotPushed, awaited: true, text: "This version has no good package that contains a binary.", next: adviceOnEmptyVersion(out.Notes)}, "")
	}
	return c.err
}

func adviceOnEmptyVersion(notes []api.ReleaseGap) remedy.Remedy {
	for _, note := range notes {
		if note.Kind == api.GapDeleted {
			return adviceOnDeleted(note.Package)
		}
	}
	return remedy.Say("Push the build.")
}

func (c *checker) ignoreByLabels() {
	for _, p := range c.good {
		c.ignore(strings.Split(p.Labels[catalog.LabelIgnore], ","))
	}
}

// isExcludedPullRequest reports whether a package is a pull request build with the number of the checked version, but no part of it.
// A pinned release may use such a file, because its pin protects every file with the ID of a member.
func (c *checker) isExcludedPullRequest(p catalog.Package) bool {
	if !p.IsPullRequest() || c.release == nil || len(c.good) == 0 || c.version.release.IsPinned() {
		return false
	}
	own := c.good[0]
	sameVersion := p.Product == own.Product && catalog.VersionKey(p.Product, p.Version) == catalog.VersionKey(own.Product, own.Version)
	return sameVersion && !own.IsPullRequest()
}

// checkSpellings notes the names that are joined, and a previous version that may be this one under another name.
func (c *checker) checkSpellings(selected *selection) {
	v, names := selected.version, map[string]bool{}
	for _, e := range v.pushes {
		names[e.spelling] = true
	}
	if len(names) > 1 {
		c.addNote(gap{kind: api.GapSpelling, text: "Packages pushed as " + strings.Join(slices.Sorted(maps.Keys(names)), " and ") + " count as one version."}, "")
	}
	if len(selected.baselines) == 0 || v.Scheme == numbering.Unordered || v.Stage == numbering.Suffixed || v.Channel != "" {
		return
	}
	if previous := selected.baselines[0]; v.Compare(previous.Rank) == 0 {
		c.addNote(gap{kind: api.GapSpelling, text: v.spelling() + " and " + previous.spelling() +
			" count as two versions. If they are the same version, spell it the same way in all jobs."}, "")
	}
}

func (c *checker) checkPackages() {
	for _, f := range c.failures {
		if f.lacksOnly(c.accepted.waived(f.Version, f.all)) {
			continue
		}
		c.noteLinesGaps(f)
		g := gap{kind: api.GapFailed, pkg: f.ID, text: "The push failed.", next: c.adviceOnFailure(f.Package)}
		switch {
		case f.State == catalog.StateExpired:
			g.awaited = true
			g.text, g.next = "A push was interrupted.", remedy.Say("To close the gap, %s. %s", remedy.RerunOrIgnore.With(string(f.ID)), adviceToDiscard(f.ID))
		case f.State == catalog.StateStuck:
			g.text, g.next = "No node could validate the push.", remedy.Say("%s.", remedy.Retry.With(string(f.ID)))
		case c.canRetry(f.content):
			g.text, g.next = "The push failed without debug files that were pushed later.", remedy.Say("%s.", remedy.Retry.With(string(f.ID)))
		case f.hasOtherBuild:
			g.text, g.next = "The push failed with "+f.firstError()+"."+otherBuildText, c.adviceOnOtherBuild(f.ID)
		case f.firstErr != "":
			g.text = "The push failed with " + f.firstErr + "."
		}
		c.addPackageGap(g, f.missing)
	}
	stored := map[catalog.Digest]bool{}
	for _, p := range c.good {
		for i := range p.parts {
			stored[p.parts[i].digest] = true
		}
		first, lost, err := c.fsm.Lost(p.ID)
		c.err = cmp.Or(c.err, err)
		if lost > 0 {
			c.addPackageGap(gap{kind: api.GapLost, pkg: p.ID, text: "Some files in the package are no longer stored on any node, such as " + first + ".", next: remedy.Say("Push the build again.")}, p.programs())
		}
	}
	for _, p := range c.running {
		if len(p.parts) > 0 && !slices.ContainsFunc(p.parts, func(f part) bool { return !stored[f.digest] }) {
			continue // another push has brought the same files
		}
		next := remedy.Say("Wait for it to finish. If its job has already ended, %s.", remedy.RerunOrIgnore.With(string(p.ID)))
		if p.State == catalog.StateOpen {
			next = remedy.Join(" ", next, adviceToDiscard(p.ID))
		}
		c.addPackageGap(gap{kind: api.GapUnfinished, awaited: true, pkg: p.ID, text: "A push has no verdict yet.", next: next}, p.programs())
	}
}

func adviceToDiscard(id catalog.PackageID) remedy.Remedy {
	return remedy.Say("If the push is not needed, %s.", remedy.Discard.With(string(id)))
}

// adviceOnFailure explains how to fix or delete a failed package.
func (c *checker) adviceOnFailure(p catalog.Package) remedy.Remedy {
	id := string(p.ID)
	removal := remedy.Delete.With(id)
	if c.isPinned(p.ID) {
		removal = remedy.LeaveRelease.With(id, render.CommandLine(p.Product, p.Version))
	}
	return remedy.Say("%s, fix them, and push all its files again. If you do not need these files, %s.", remedy.SeeErrors.With(id), removal)
}

// isPinned reads the row of a package again, because cached contents may have an old pin.
func (c *checker) isPinned(id catalog.PackageID) bool {
	p, err := c.fsm.Package(id)
	if !errors.Is(err, catalog.ErrNotFound) { // it may have just expired
		c.err = cmp.Or(c.err, err)
	}
	pin, err := c.fsm.Pins(c.fsm.Settings()).Of(p)
	c.err = cmp.Or(c.err, err)
	return pin != ""
}

// noteLinesGaps tells onGap which programs of a failed package lack line information, because accepting those gaps can fix the next push.
func (c *checker) noteLinesGaps(f *failure) {
	for _, g := range f.missing {
		if c.onGap != nil && g.main.warned && g.debugPart() == nil {
			c.onGap(g.linesGap(), g.main.name)
		}
	}
}

// checkCommits notes the programs that are from another commit than the newest push of their repository.
func (c *checker) checkCommits() {
	newest := map[string]string{}
	for _, g := range slices.Backward(c.programs) {
		from := g.main.from
		repo, commit := from.Labels[catalog.LabelRepo], from.Labels[catalog.LabelCommit]
		newest[repo] = cmp.Or(newest[repo], commit)
		if !strings.HasPrefix(newest[repo], commit) && !strings.HasPrefix(commit, newest[repo]) {
			c.addNote(gap{kind: api.GapOtherBuild, platform: g.platform, pkg: from.ID,
				text: fmt.Sprintf("Built from commit %.10s, but a later push is from %.10s.", commit, newest[repo])}, g.main.name)
			for _, commit := range []string{newest[repo], commit} {
				if !slices.Contains(c.Commits, commit) {
					c.Commits = append(c.Commits, commit)
				}
			}
		}
	}
}

var debugFiles = map[catalog.FileKind]string{catalog.KindPE: "PDB", catalog.KindMachO: "dSYM"}

func (c *checker) checkPrograms() {
	c.withLines = map[string]string{}
	for _, g := range c.programs {
		if g.debugPart() != nil {
			_, c.withLines[g.String()+"/"+g.main.name] = catalog.SplitArchive(g.main.path)
		}
	}
	for _, g := range c.builds {
		debug := c.linesOf(g)
		switch {
		case debug != nil:
		case g.replaced:
			c.addNote(gap{kind: api.GapNoLines, platform: g.platform, pkg: g.main.from.ID, text: "An earlier build had no line information, but a later push replaced it."}, g.main.name)
		default:
			c.reportMissingLines(g)
		}
		if g.isUncounted() {
			continue
		}
		if c.Product != catalog.SystemProduct {
			c.checkHidden(g)
			c.checkImage(g)
		}
		row := c.row(g.platform)
		row.Programs++
		if debug != nil {
			row.Lines++
		}
		if debug != nil && debug.sources {
			row.Sources++
		}
	}
}

// checkHidden reports a program for which debuggers get another program with the same key.
func (c *checker) checkHidden(g *program) {
	p := g.main
	if !p.image || p.link == "" && !p.ambiguous || p.key.Valid() != nil || g.isRuntime() {
		return
	}
	other := c.servedPart(p.key, p.digest)
	isOtherBuild := other != nil && (p.link == "" || other.link != p.link)
	if !isOtherBuild || c.isReplacedByPublished(p, other) {
		return
	}
	x := gap{kind: api.GapSameID, platform: g.platform, formerSystem: g.formerSystem, folder: path.Dir(p.path), next: remedy.Say("Relink with a new timestamp or build ID and push again.")}
	origin := "another product"
	if !c.readable.Excludes(other.from.Product) {
		origin, x.pkg = other.from.Product+" "+other.from.Version, other.from.ID
		x.next = remedy.Say("%s If you do not need the other build, delete package %s.", x.next, other.from.ID)
	}
	x.text = "Debuggers are served a different binary with the same ID, from " + origin + "."
	c.addGap(x, p.name)
}

const adviceOnVendors = " For third-party files, accept the gap."

// reportMissingLines reports a program without line information, with the most likely cause and its remedy. Runtimes and system
// libraries only get a note.
func (c *checker) reportMissingLines(g *program) {
	x, old := g.linesGap(), c.before[g]
	x.old = g.main.from.isShipped() || (old != nil && !old.remembered && c.linesOf(old) == nil)
	if withMoreLines := c.withMoreLines[g]; withMoreLines != nil {
		x.after = withMoreLines.main.from.Version
	}
	switch file := cmp.Or(debugFiles[g.main.kind], "debug file"); {
	case g.exemption(c.Product) != catalog.NotExempt:
		x.kind, x.text = api.GapNoLines, "Runtimes, launchers and system libraries do not need line information."
		c.addNote(x, g.main.name)
		return
	case g.main.id == "":
		x.text, x.next = "Debuggers cannot request symbols because the binary has no build ID.", remedy.Say(adviceOnBuildID)
		x.old = x.old && (old == nil || old.main.id == "")
	case slices.ContainsFunc(g.parts, func(p *part) bool { return p.displaced && p.lines }):
		x.text, x.next = "The ID belongs to another product, so users with access to all products are served that product's file, which has no line information.", remedy.Say("Push again with a token for both products.")
	case slices.ContainsFunc(g.parts, func(p *part) bool { return p.lines && p.dwz != nil }):
		x.text, x.next = "The dwz file is missing, so stack traces will have no line numbers.", remedy.Say("Push the dwz file.")
	case slices.ContainsFunc(g.parts, func(p *part) bool { return !p.image && !p.lines }):
		x.text, x.next = "The debug info contains no line information.", remedy.Say("Compile with -g (MSVC: /Zi) and push again.")
	case g.main.unlinked:
		x.text = "No " + file + " was pushed, and the binary names none: it was stripped or compiled without debug information."
		x.next = remedy.Say("Push the %s or the unstripped binary. If there is neither, compile with -g and push again.", file)
		if g.main.kind == catalog.KindPE { // debuggers cannot match a PDB with this binary
			x.next = remedy.Say("Link with /DEBUG and push the PDB too, or with MinGW, compile with -g and do not strip.")
		}
		x.awaited = c.awaitsDebugFile(g)
	default:
		x.text, x.next = "No "+file+" was pushed, so stack traces will have no line numbers.", remedy.Say("Push the %s for this build.", file)
		x.awaited = c.awaitsDebugFile(g)
	}
	if with := g.main.from.with; with != "" && c.countSameName(g) > 1 {
		x.text += " This affects the build" + with + "."
	}
	x.inside = c.distinctFolder(g)
	if x.inside != "" {
		x.text += " This affects the copy in " + x.inside + "."
	}
	if g.hasOtherBuild {
		x.text += otherBuildText
		x.next = c.adviceOnOtherBuild(g.main.from.ID)
	}
	x.next = remedy.Say("%s"+adviceOnVendors, x.next)
	c.addGapUnlessUpstream(x, g.main.name, g.main.debugKeys())
}

// awaitsDebugFile reports whether another job may still push the debug file of a program. It won't if it never did before.
func (c *checker) awaitsDebugFile(g *program) bool {
	old := c.before[g]
	if old == nil || old.debugPart() == nil || old.remembered {
		return !g.main.names || g.main.kind != catalog.KindELF // stripping removes the names too
	}
	return old.debugPart().from != old.main.from
}

// distinctFolder returns the folder of a program without lines if a program with its name has lines in another folder, or else "".
func (c *checker) distinctFolder(g *program) string {
	_, file := catalog.SplitArchive(g.main.path)
	other := c.withLines[g.String()+"/"+g.main.name]
	if other == "" || other == file || path.Dir(file) == "." || g.String() == "" || len(g.String()+file) >= catalog.MaxText {
		return ""
	}
	return path.Dir(file)
}

// linesOf returns the file from which debuggers get the lines of a program, or nil. It may be in any good package.
func (c *checker) linesOf(g *program) (best *part) {
	for _, p := range g.parts {
		// Debuggers request a PDB by the name in the image, which the PDB is only sure to have if it came with the image.
		named := p.from == g.main.from || p.key.Kind != symid.KindPDB || !g.main.warned
		if !p.from.isShipped() && named && c.hasLines(p) && (best == nil || p.sources) {
			best = p
		}
	}
	for i := 0; best == nil && i < len(g.parts); i++ {
		if p := g.parts[i]; p == g.main || !p.image && p.from == g.main.from {
			served := c.lookUpLines(p.wants)
			if served != nil && !p.isOtherBreakpadFile(served) {
				best = served
			}
		}
	}
	return best
}

func (c *checker) hasLines(p *part) bool {
	return p.lines && p.id != "" && (p.dwz == nil || c.isServed(p.dwz...)) && (!p.displaced || c.allGetLines(p))
}

// allGetLines reports whether readers without a limit get lines for the id of a file, from this file or from another one.
func (c *checker) allGetLines(p *part) bool {
	all := checker{fsm: c.fsm.Within(catalog.Scope{})}
	found := slices.ContainsFunc(append(slices.Clone(p.wants), p.key), func(key symid.Key) bool {
		served := all.servedPart(key, catalog.Digest{})
		return served != nil && served.lines
	})
	c.err = cmp.Or(c.err, all.err)
	return found
}

func (c *checker) isServed(keys ...symid.Key) bool {
	served, found, err := c.fsm.Find(keys)
	c.err = cmp.Or(c.err, err)
	if !found {
		return false
	}
	p, err := c.fsm.Package(served.Package)
	c.err = cmp.Or(c.err, err)
	return !c.isExcludedPullRequest(p)
}

func (c *checker) lookUpLines(keys []symid.Key) *part {
	for _, key := range keys {
		if p := c.servedPart(key, catalog.Digest{}); p != nil && c.hasLines(p) {
			return p
		}
	}
	return nil
}

// servedPart returns the file that debuggers get for a key. It returns nil if there is none, or if the file has the digest except.
func (c *checker) servedPart(key symid.Key, except catalog.Digest) *part {
	served, found, err := c.fsm.Find([]symid.Key{key})
	c.err = cmp.Or(c.err, err)
	if !found || served.Digest == except {
		return nil
	}
	if p := c.partOf(served); p != nil && !c.isExcludedPullRequest(p.from.Package) {
		return p
	}
	return nil
}

// partOf reads a file from the catalog. It returns nil if that is no binary or debug file.
func (c *checker) partOf(file catalog.Candidate) *part {
	p, packageErr := c.fsm.Package(file.Package)
	f, fileErr := c.fsm.File(file.Package, file.File)
	c.err = cmp.Or(c.err, packageErr, fileErr)
	if parts := newContent(p, []catalog.File{f}).parts; len(parts) > 0 {
		return &parts[0]
	}
	return nil
}
