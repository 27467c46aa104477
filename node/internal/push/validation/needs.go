package validation

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"symkeep/internal/catalog"
	"symkeep/internal/symid"
	"symkeep/internal/validate"
	"symkeep/node/internal/child"
)

// A missingFinding identifies a finding which says that a file needs another file, and its package does not have it.
type missingFinding struct {
	file int
	code string
}

// findNeeded searches good packages for the files that this package needs and does not have. If they have all files that a
// finding names, the severity of the finding becomes info. A policy that denies its code then no longer applies, because
// nothing is missing. The result is not stored with the known results, because other packages can be deleted.
//
// It returns one missing file for each finding that remains.
func (v *Validator) findNeeded(p catalog.Package, files []child.File, report *validate.Report, policy catalog.Policy) (map[missingFinding]missingFile, error) {
	readers, err := v.fsm.ReaderLimits(catalog.RoleReader) // a warning about the tokens of CI jobs would need no action
	if err != nil {
		return nil, err
	}
	readers = slices.DeleteFunc(readers, func(l catalog.Limit) bool { return l.Excludes(p.Product) })
	found := map[missingFinding]map[int]foundPart{} // for each needed part: the zero value if no package has it
	var order []missingFinding
	for _, need := range report.Needs {
		if need.File < 0 || need.File >= min(len(files), len(report.Files)) {
			continue
		}
		m := missingFinding{need.File, need.Code}
		if found[m] == nil {
			found[m], order = map[int]foundPart{}, append(order, m)
		}
		if found[m][need.Part].pkg != "" {
			continue
		}
		c, err := v.findNeededFile(nil, need, report.Files[need.File])
		if err != nil {
			return nil, err
		}
		found[m][need.Part] = foundPart{}
		if c != nil {
			found[m][need.Part] = foundPart{need.Key.Paths()[0], c.Package}
			if err := v.warnOfReaders(readers, need, *c, &report.Files[need.File], policy); err != nil {
				return nil, err
			}
		}
	}
	for _, m := range order {
		var parts []foundPart
		for _, part := range slices.Sorted(maps.Keys(found[m])) {
			parts = append(parts, found[m][part])
		}
		if slices.Contains(parts, foundPart{}) {
			continue
		}
		r := &report.Files[m.file]
		r.Findings = slices.DeleteFunc(r.Findings, func(f catalog.Finding) bool { return f.Code == m.code })
		r.Findings = append(r.Findings, foundElsewhere(m.code, symid.BaseName(files[m.file].Path), parts))
	}
	return firstMissingFiles(report, found), nil
}

// A foundPart is a needed file in another package.
type foundPart struct {
	path string // for lookups
	pkg  catalog.PackageID
}

// foundElsewhere returns the finding for a file whose missing parts are all in other packages.
func foundElsewhere(code, name string, parts []foundPart) catalog.Finding {
	f := catalog.NewFinding(code, catalog.Info, "")
	var where, redacted []string
	for _, part := range parts {
		f.Links.Needs.Add(part.path)
		f.Links.Packages.Add(string(part.pkg))
		where = append(where, fmt.Sprintf("%s, which is in package %s", part.path, part.pkg))
		redacted = append(redacted, part.path+", which is in another product")
	}
	f.Message = name + ": needs " + strings.Join(where, ", and ")
	if code == catalog.CodeAltLink { // a file is useless without its dwz file, so all readers need to know
		f.Links.Redacted = name + ": needs " + strings.Join(redacted, ", and ")
	}
	return f
}

// firstMissingFiles returns the first part of each finding for which findNeeded found no file.
func firstMissingFiles(report *validate.Report, found map[missingFinding]map[int]foundPart) map[missingFinding]missingFile {
	missing := map[missingFinding]missingFile{}
	for _, need := range report.Needs {
		m := missingFinding{need.File, need.Code}
		where, searched := found[m][need.Part]
		if !searched || where.pkg != "" {
			continue
		}
		needs := missing[m].needs
		if len(needs) == 0 || needs[0].Part == need.Part {
			missing[m] = missingFile{needs: append(needs, need), keys: report.Files[need.File].Keys}
		}
	}
	return missing
}

// codeReaders is the warning that some readers of a program cannot read its debug file.
const codeReaders = "GEN-READERS"

// warnOfReaders adds a warning to r if one of the readers does not get the needed file, which other readers get from c.
func (v *Validator) warnOfReaders(readers []catalog.Limit, need validate.Need, c catalog.Candidate, r *catalog.FileReport, policy catalog.Policy) error {
	if slices.ContainsFunc(r.Findings, func(f catalog.Finding) bool { return f.Code == codeReaders }) {
		return nil
	}
	for _, reader := range readers {
		got, err := v.findNeededFile(reader, need, *r)
		if err != nil {
			return err
		}
		if got != nil {
			continue
		}
		other, err := v.fsm.Package(c.Package)
		f := catalog.NewFinding(codeReaders, catalog.Warning, fmt.Sprintf(
			"some users of this product will not see line numbers: their scoped tokens cannot read product %q (package %s), which contains the debug file %s",
			other.Product, other.ID, need.Key.Paths()[0])).LinkedTo(c.Package)
		policy.Weigh(&f)
		r.Findings = append(r.Findings, f)
		return err
	}
	return nil
}

// findNeededFile returns a file that a reader may get, and that has more debug information under the needed key than the file of r. If line
// information is needed, the returned file has it. If there is no such file, it returns nil.
func (v *Validator) findNeededFile(reader catalog.Limit, need validate.Need, r catalog.FileReport) (*catalog.Candidate, error) {
	found, err := v.fsm.Within(catalog.Scope{Products: reader}).Lookup(need.Key.Index())
	if err != nil {
		return nil, err
	}
	own := -1
	for _, k := range r.Keys {
		if k.Key.Index() == need.Key.Index() {
			own = k.Rank
		}
	}
	for i := range found {
		c := &found[i]
		if !need.Lines && c.Rank > own {
			return c, nil
		}
		if need.Lines {
			f, err := v.fsm.File(c.Package, c.File)
			if err != nil {
				return nil, err
			}
			if slices.Contains(f.Quality, catalog.QualityLines) {
				return c, nil
			}
		}
	}
	return nil, nil
}
