package validation

import (
	"fmt"
	"slices"
	"time"

	"symkeep/internal/catalog"
	"symkeep/internal/validate"
	"symkeep/node/internal/child"
)

// Packages are validated in parallel, so a program can overtake the earlier push that contains its debug files. If a package would
// fail only because of missing files, and an earlier package of its product is still pending, the node postpones the verdict. It
// releases the claim, which frees the lane, and validates the package again later. Each node reaches this decision on its own, so
// the catalog stores nothing about it. Packages wait only for earlier commits, which rules out a deadlock.

// maxQueueStall is how long a verdict stays postponed while none of the packages ahead of it leaves the queue. It must be less than
// forgetAfter.
const maxQueueStall = 30 * time.Minute

// A missingFile is a file that a package needs, and that no good package contains.
type missingFile struct {
	needs []validate.Need     // any one of them is enough
	keys  []catalog.RankedKey // of the file that needs it
}

// A postponement is the error that ends a validation without a verdict. It records what the package waits for.
type postponement struct {
	earlier  catalog.PackageID // a pending package of the same product
	missing  missingFile       // until it appears, another validation would have the same result
	ahead    int               // the last result of countAhead
	advanced time.Time         // when that number last changed
}

func (e *postponement) Error() string {
	return fmt.Sprintf("the earlier package %s may contain %s", e.earlier, e.missing.needs[0].Key.Paths()[0])
}

// expired reports whether the queue has stalled for too long. e may be nil.
func (e *postponement) expired() bool {
	return e != nil && time.Since(e.advanced) >= maxQueueStall
}

// resolveNeeds looks for missing files in other packages, and updates the report. It returns a *postponement if the verdict has to
// wait. previous is the last such error for this package, or nil.
func (v *Validator) resolveNeeds(p catalog.Package, job child.Validation, report *validate.Report, previous *postponement) (err error) {
	var pending []catalog.Package
	var missing map[missingFinding]missingFile
	if len(report.Needs) > 0 {
		// Read the queue first. Otherwise both steps would miss a package that becomes good between them.
		if pending, err = v.fsm.PendingBefore(p.CommittedIndex); err != nil {
			return err
		}
		if missing, err = v.findNeeded(p, job.Files, report, job.Policy); err != nil {
			return err
		}
	}
	if job.SomeLines {
		report.SettleSomeLines()
	}
	earlier := earlierOfProduct(p, pending)
	if earlier == "" {
		return nil
	}
	file, finding := fatalMissingFile(report, missing)
	if finding == nil {
		return nil
	}
	if previous.expired() {
		*finding = finding.LinkedTo(earlier)
		finding.AddClause(fmt.Sprintf("the earlier package %s may contain the missing file, but its validation has stalled: "+
			"once that package is good, run `symkeep package retry %s`", earlier, p.ID))
		return nil
	}
	return &postponement{earlier: earlier, missing: file, advanced: time.Now()}
}

// earlierOfProduct returns the oldest pending package of the same product that was committed before p, or "".
func earlierOfProduct(p catalog.Package, pending []catalog.Package) (id catalog.PackageID) {
	oldest := p.CommittedIndex
	for _, other := range pending {
		if other.Product == p.Product && other.CommittedIndex < oldest {
			id, oldest = other.ID, other.CommittedIndex
		}
	}
	return id
}

// fatalMissingFile returns a missing file that fails the package, and its finding in the report. The finding is nil if waiting
// cannot change the verdict, because the package is good or also has other errors.
func fatalMissingFile(report *validate.Report, missing map[missingFinding]missingFile) (file missingFile, finding *catalog.Finding) {
	isError := func(f catalog.Finding) bool { return f.Severity == catalog.Error }
	if slices.ContainsFunc(report.Findings, isError) {
		return missingFile{}, nil
	}
	for no, r := range report.Files {
		for i, f := range r.Findings {
			if !isError(f) {
				continue
			}
			m, ok := missing[missingFinding{no, f.Code}]
			if !ok && validate.IsSomeLinesError(f) { // the debug file of another binary would clear it
				continue
			}
			if !ok {
				return missingFile{}, nil
			}
			if finding == nil {
				file, finding = m, &r.Findings[i]
			}
		}
	}
	return file, finding
}

// withoutPostponed removes the packages that still have to wait from a list of claimable packages, which is in commit order.
func (v *Validator) withoutPostponed(q *queue, claimable []catalog.Package) ([]catalog.Package, error) {
	var lastPostponed uint64
	for _, p := range claimable {
		if q.seen[p.ID].postponed != nil {
			lastPostponed = p.CommittedIndex
		}
	}
	if lastPostponed == 0 {
		return claimable, nil
	}
	pending, err := v.fsm.PendingBefore(lastPostponed)
	if err != nil {
		return nil, err
	}
	var ready []catalog.Package
	for _, p := range claimable {
		postponed := q.seen[p.ID].postponed
		if postponed == nil {
			ready = append(ready, p)
			continue
		}
		ahead := q.countAhead(p, pending)
		if ahead != postponed.ahead {
			postponed.ahead = ahead
			postponed.advanced = time.Now()
		}
		mayWait := earlierOfProduct(p, pending) != "" && !postponed.expired()
		if !mayWait || !v.isStillMissing(postponed.missing) {
			ready = append(ready, p)
		}
	}
	return ready, nil
}

// countAhead counts the pending packages of all products that were committed before p. It omits those that were postponed too, so
// that their time limits don't add up behind one stalled package.
func (q *queue) countAhead(p catalog.Package, pending []catalog.Package) int {
	count := 0
	for _, other := range pending {
		if other.CommittedIndex < p.CommittedIndex && !q.seen[other.ID].everPostponed {
			count++
		}
	}
	return count
}

// isStillMissing reports whether no good package contains the file yet. It returns false after an error, which the next validation
// then reports.
func (v *Validator) isStillMissing(m missingFile) bool {
	for _, need := range m.needs {
		found, err := v.findNeededFile(nil, need, catalog.FileReport{Keys: m.keys})
		if err != nil || found != nil {
			return false
		}
	}
	return true
}
