package webui

import (
	"encoding/base64"
	"encoding/json"
	"fmt"
	"html/template"
	"slices"
	"strings"

	"symkeep/internal/api"
	"symkeep/internal/render"
	"symkeep/internal/sys/lazyre"
)

// An embeddedExport is a file that is part of the page itself. The server does not store crashes, so it could not produce the
// file in a later request. This also means that an export contains only what the visitor's token was allowed to see.
type embeddedExport struct {
	Caption, Format, FileName string
	URL                       template.URL
}

// crashExports returns two spreadsheets, and the same JSON that `symkeep symbolicate --json` prints.
func crashExports(all api.CrashGroups) ([]embeddedExport, error) {
	groups := render.NewCrashGroups(all.Groups)
	groupsCSV, err := crashGroupTable(groups).writeCSV()
	if err != nil {
		return nil, err
	}
	filesCSV, err := crashFileTable(groups, slices.Concat(all.Failed, all.Skipped)).writeCSV()
	if err != nil {
		return nil, err
	}
	fullJSON, err := json.Marshal(all)
	if err != nil {
		return nil, err
	}
	return []embeddedExport{
		{"Crash groups", "CSV", "symkeep-crash-groups.csv", dataURL("text/csv", groupsCSV)},
		{"Individual crashes", "CSV", "symkeep-crashes.csv", dataURL("text/csv", filesCSV)},
		{"Full results", "JSON", "symkeep-crash-groups.json", dataURL("application/json", fullJSON)},
	}, nil
}

// stackExports returns the frames of one crash as a spreadsheet, and the same JSON that `symkeep symbolicate --json` prints for it.
func stackExports(stacks api.Stacks) ([]embeddedExport, error) {
	framesCSV, err := frameTable(stacks).writeCSV()
	if err != nil {
		return nil, err
	}
	fullJSON, err := json.Marshal(stacks)
	if err != nil {
		return nil, err
	}
	return []embeddedExport{
		{"Stack traces", "CSV", "symkeep-stack-traces.csv", dataURL("text/csv", framesCSV)},
		{"Full results", "JSON", "symkeep-crash.json", dataURL("application/json", fullJSON)},
	}, nil
}

// frameTable has a row for each frame of each thread, and for each call that was inlined into it.
func frameTable(stacks api.Stacks) *Table {
	t := &Table{Columns: []string{"Thread", "Frame", "Crashed", "Function", "File", "Line", "Inlined", "Module", "Offset", "Found by", "Uncertain because"}}
	yes := map[bool]string{true: "yes"}
	for no, thread := range stacks.Threads {
		crashed := stacks.Crashing != nil && stacks.Crashing.Index == no
		for _, f := range thread.Frames {
			offset := f.Offset
			if f.ModuleOffset != nil {
				offset = *f.ModuleOffset
			}
			for i, place := range append(slices.Clone(f.Inlines), f.Place) {
				line := Cell{Unknown: true}
				if place.Line > 0 {
					line = number(int(place.Line))
				}
				cells := spreadsheetCells(yes[crashed], place.Function, place.File, yes[i < len(f.Inlines)], f.Module, fmt.Sprintf("%#x", uint64(offset)), string(f.Trust), f.Guess)
				t.Rows = append(t.Rows, slices.Concat([]Cell{number(no), number(f.Frame)}, cells[:3], []Cell{line}, cells[3:]))
			}
		}
	}
	return t
}

func dataURL(mediaType string, content []byte) template.URL {
	return template.URL("data:" + mediaType + ";base64," + base64.StdEncoding.EncodeToString(content))
}

func crashGroupTable(groups []render.CrashGroup) *Table {
	t := &Table{Columns: []string{"Crashes", "Signature ID", "Signature", "Cause", "Locations", "Versions", "Example file",
		"Note", "Uncertain because", "May be several bugs because"}}
	for _, g := range groups {
		cells := spreadsheetCells(g.Signature.ID, g.Title, g.Cause, allCounts(g.Causes), allCounts(g.Versions), g.Example.File,
			g.Signature.Note, g.Doubt, g.SeveralBugs)
		t.Rows = append(t.Rows, append([]Cell{number(g.Count)}, cells...))
	}
	return t
}

// crashFileTable lists every crash, followed by the files that could not be read.
func crashFileTable(groups []render.CrashGroup, unread []api.UnreadFile) *Table {
	t := &Table{Columns: []string{"File", "Signature ID", "Signature", "Version", "Crash", "System", "Time", "Uncertain because", "Not read because"}}
	for _, g := range groups {
		for _, c := range g.Crashes {
			t.Rows = append(t.Rows, spreadsheetCells(c.File, g.Signature.ID, g.Title, render.CrashedBuild(c.Build), render.CrashCause(c),
				render.CrashSystem(c.System), render.CrashTime(c.Info), c.Guess, ""))
		}
	}
	for _, f := range unread {
		t.Rows = append(t.Rows, spreadsheetCells(f.File, "", "", "", "", "", "", "", f.Problem))
	}
	return t
}

// allCounts formats a list such as "shop 2.2 (5), shop 2.3 (1)" without shortening it.
func allCounts(counts []api.CrashCount) string {
	var parts []string
	for _, c := range counts {
		parts = append(parts, c.Name+" ("+render.Number(c.Count)+")")
	}
	return strings.Join(parts, ", ")
}

// numberOrDate matches text that spreadsheets would convert, such as the ID 0012e345 or the version 1.10.
var numberOrDate = lazyre.New(`^[\d.][\d\s.,:/eE+-]*$`)

// spreadsheetCells puts an apostrophe before values that look like numbers. The other exports do not, because scripts read
// versions from them. Formulas are escaped in all exports, by writeCSV.
func spreadsheetCells(values ...string) []Cell {
	var cells []Cell
	for _, value := range values {
		if numberOrDate().MatchString(value) {
			value = "'" + value
		}
		cells = append(cells, text(value))
	}
	return cells
}
