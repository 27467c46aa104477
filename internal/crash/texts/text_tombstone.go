package texts

import "strings"

// A tombstone file also contains memory dumps, the memory map, the open files and the end of the process's log. Their rows may look like
// frames of any form, including that of a tombstone, so this file removes them before any form sees the text.
//
// Source: Android, "Diagnose native crashes".

// A tombstoneSection is a part of a tombstone that is not a backtrace. Its patterns allow any prefix.
type tombstoneSection struct {
	heading lineForm
	row     lineForm // if it has a group, that is the same in all rows
}

var tombstoneSections = []tombstoneSection{
	{
		heading: newForm(":", `\b(?:memory near|code around) .*:\s*$`).withAny("memory near ", "code around "),
		// WinDbg also prints five numbers of 32 bits, but only one space in front of the call site.
		row: newForm(" ", `(?:^|\s)(?:[0-9a-f]{16}(?: [0-9a-f-]{16}){2}|[0-9a-f]{8}(?: [0-9a-f-]{8}){4}(?:\s*$|  | .{16}\s*$))`),
	},
	{
		heading: newForm("stack:", `(?:^|\s)stack:\s*$`),
		row:     newForm(" ", `(?:^|\s)(?:[0-9a-f.]{8} +[0-9a-f.]{8}|[0-9a-f.]{16} +[0-9a-f.]{16})(?:\s*$|  | [/\[])`),
	},
	{
		heading: newForm("memory map", `\bmemory map.*:`),
		row:     newForm("-", `[0-9a-f']{8,17}-[0-9a-f']{8,17} [r-][w-][x-] `),
	},
	{
		heading: newForm("open files:", `\bopen files:\s*$`),
		row:     newForm("fd ", `\bfd \d+: `),
	},
	{
		heading: newForm("--------- ", `--------- (?:tail end of )?log \S+\s*$`),
		row:     newForm(":", `\d\d-\d\d \d\d:\d\d:\d\d\.\d{3} +(\d+) +\d+ [VDIWEFS] `), // the group is the process ID
	},
}

// maxSectionGap is the maximum number of other lines between two rows of a section. Old versions of Android print sections to logcat,
// where other processes write too.
const maxSectionGap = 32

// withoutTombstoneData removes the rows of all tombstoneSections from a text that contains a tombstone.
func withoutTombstoneData(text string) string {
	if !tombstoneTop.occursIn(text) {
		return text
	}
	var out strings.Builder
	var section openSection
	for line := range strings.Lines(text) {
		content := strings.TrimSuffix(line[:min(len(line), maxLine)], "\n")
		if !section.isRow(content) {
			section.pass(content)
			out.WriteString(line)
		}
	}
	return out.String()
}

// An openSection is the section to which the next line may belong.
type openSection struct {
	row       lineForm
	group     string // of the first row
	linesLeft int
}

func (s *openSection) isRow(line string) bool {
	if s.linesLeft <= 0 {
		return false
	}
	m := s.row.match(line)
	if m == nil {
		return false
	}
	if len(m) > 1 {
		if s.group != "" && s.group != m[1] {
			return false
		}
		s.group = m[1]
	}
	s.linesLeft = maxSectionGap
	return true
}

// pass handles a line that is not a row. It may start another section.
func (s *openSection) pass(line string) {
	s.linesLeft--
	if containsAny("--- ---", "*** ***", "--------- beginning of")(line) { // another thread, tombstone or log
		s.linesLeft = 0
	}
	for _, next := range tombstoneSections {
		if next.heading.match(line) != nil {
			*s = openSection{row: next.row, linesLeft: maxSectionGap}
		}
	}
}
