package importer

import (
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"

	"symkeep/internal/render"
)

// totals is the last line of --json.
type totals struct {
	Event    string `json:"event"` // done
	Packages int    `json:"packages"`
	Files    int    `json:"files"`
	Bytes    int64  `json:"bytes"`
	Present  int    `json:"present"`  // transactions, and builds in a pool, that were in the cluster
	Deleted  int    `json:"deleted"`  // files that were deleted in the cluster
	LeftOut  int    `json:"left_out"` // files
	Problems int    `json:"problems"` // records and folders of the store that cannot be read

	Restored   int      `json:"restored,omitempty"`    // files that the cluster had lost
	LeftBehind []string `json:"left_behind,omitempty"` // what exported packages do not contain

	Absent      int         `json:"absent,omitempty"`       // files that a transaction lists, but the store no longer has
	AbsentLists int         `json:"absent_lists,omitempty"` // transactions whose list of files is gone
	Ungrouped   int         `json:"ungrouped,omitempty"`    // files that stay in a package without their product and version
	Private     cachedNames `json:"private,omitzero"`
	Notes       []string    `json:"notes,omitempty"` // about the whole import
}

// findings has what the summary describes beyond the totals. Each scan repeats them, so they are sets.
type findings struct {
	absent       map[string]int  // files, by store and series
	absentLists  map[string]bool // by store and series
	newestAbsent string          // the date of the newest transaction in absent or absentLists
	skipped      map[string]bool // snapshots and recycle bins
	sources      map[uint64]bool // parts of source packages
	ungrouped    map[uint64]bool // files

	pool, undated bool // debs or rpms were imported; some of them have no date
	builds        int  // in totals.Present
}

func newFindings() findings {
	return findings{
		absent: map[string]int{}, absentLists: map[string]bool{}, skipped: map[string]bool{}, sources: map[uint64]bool{}, ungrouped: map[uint64]bool{},
	}
}

// nightlyRule is a retention rule that cannot delete a release.
const nightlyRule = "imported=yes version=*nightly* last=10"

// summary prints the notes and the totals.
func (o *output) summary(private cachedNames) error {
	o.mu.Lock()
	defer o.mu.Unlock()
	t := o.total
	t.AbsentLists, t.Ungrouped, t.Private = len(o.found.absentLists), len(o.found.ungrouped), private
	for _, files := range o.found.absent {
		t.Absent += files
	}
	t.Notes = o.found.notes(t)
	if o.json {
		t.Event = "done"
		return render.WriteJSON(o.w, t)
	}
	for _, item := range t.LeftBehind {
		render.Wrap(o.w, "left behind: ", item)
	}
	for _, note := range t.Notes {
		fmt.Fprintln(o.w, "note: "+render.CleanLine(note))
	}
	private.write(o.w)
	_, err := fmt.Fprintln(o.w, "done: "+t.text(o.found.builds))
	return err
}

func (f findings) notes(t totals) (notes []string) {
	add := func(applies bool, format string, args ...any) {
		if applies {
			notes = append(notes, fmt.Sprintf(format, args...))
		}
	}
	add(len(f.skipped) > 0, "left out snapshots, recycle bins and other directories of the file server: %s", someOf(slices.Sorted(maps.Keys(f.skipped)), 5))
	add(len(f.sources) > 0, "left out %s of source packages", render.Count(len(f.sources), "file"))
	add(t.Absent > 0, "the store no longer has %s of %s, as after a cleanup by age", render.Count(t.Absent, "file"), render.Count(len(f.absent), "transaction"))
	add(t.AbsentLists > 0, "000Admin no longer has the file list of %s; any remaining files count as files without a transaction", render.Count(t.AbsentLists, "transaction"))
	add(t.Absent+t.AbsentLists > 0, "the newest incomplete transaction is from %s; if no cleanup explains that, check that the whole store is mounted", f.newestAbsent)
	add(t.Ungrouped > 0, "an earlier import stored %s without the right product and version; to add packages that have them, import again with --regroup",
		render.Count(t.Ungrouped, "file"))
	add(f.pool, "the versions from a package pool are not pinned; pin your releases with `symkeep package pin PRODUCT VERSION`, "+
		"and expire only nightlies, with a retention rule such as %q", nightlyRule)
	add(f.undated, "some files in the pool record no build date, so last= in a retention rule keeps all of them; use days= instead")
	return notes
}

// write describes the names that may be a vendor's.
func (c cachedNames) write(w io.Writer) {
	if len(c.Names) > 0 {
		render.Wrap(w, "note: ", fmt.Sprintf("files without a transaction or source lines may be a vendor's cached symbols: %s. These names are now private, so "+
			"upstreams are not asked for newer builds. Remove any of your own names from this command, and run it as an operator:", someOf(c.Names, maxNamesInCommand)))
		fmt.Fprintln(w, "  "+render.CleanLine(c.Command))
	}
	if len(c.WithLines) > 0 {
		render.Wrap(w, "note: ", fmt.Sprintf("files without a transaction, but with source lines, are probably yours, and their names stay private: %s. "+
			"For a vendor's name among them, see `symkeep upstream public --help`", someOf(c.WithLines, 10)))
	}
}

// someOf lists the first items, and counts the others.
func someOf(items []string, limit int) string {
	if len(items) <= limit {
		return strings.Join(items, ", ")
	}
	return fmt.Sprintf("%s and %s more", strings.Join(items[:limit], ", "), render.Number(len(items)-limit))
}

// text returns the totals for people. builds is the part of Present that is in a pool.
func (t totals) text(builds int) string {
	parts := []string{fmt.Sprintf("%s with %s, %s", render.Count(t.Packages, "package"), render.Count(t.Files, "file"), render.Size(t.Bytes))}
	add := func(count int, noun, rest string) {
		if count > 0 {
			parts = append(parts, render.Count(count, noun)+" "+rest)
		}
	}
	add(t.Present-builds, "transaction", "imported before")
	add(builds, "build", "imported before")
	add(t.Restored, "lost file", "restored")
	add(t.Deleted, "file", "deleted in the cluster")
	add(t.Absent, "file", "no longer in the store")
	add(t.LeftOut, "file", "left out")
	add(t.Problems, "part", "of the store cannot be read")
	return strings.Join(parts, "; ")
}
