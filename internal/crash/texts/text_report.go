package texts

import (
	"slices"
	"strings"
)

// A report may quote anything in its messages and dumps, so only its own form reads its lines. A log doesn't mark the end of a report.
// Instead, a line counts as part of a report if it is between two of the report's landmarks.

// A landmark is a kind of line that identifies a report, such as a header field or a frame.
type landmark struct {
	line    lineForm
	opens   bool // a report, or the part of it that was copied, may start with this line
	repeats bool
}

// maxReportGap is the maximum number of non-empty lines between two landmarks of one report.
const maxReportGap = 200

// A report is a range of lines that belong to one form.
type report struct {
	form        *form
	first, last int // line numbers
	landmark    int // index of the landmark in the last line
}

// landmarkOf returns the index of the landmark that matches a line, or -1.
func (f *form) landmarkOf(line string) int {
	if len(line) > maxLine {
		return -1
	}
	return slices.IndexFunc(f.landmarks, func(l landmark) bool { return l.line.mayMatch(line) && l.line.form().MatchString(line) })
}

// extend adds the lines up to a line to r, if that line is a landmark that can follow the previous one.
func (r *report) extend(number int, line string) bool {
	i := r.form.landmarkOf(line)
	if i < r.landmark || i == r.landmark && !r.form.landmarks[i].repeats {
		return false
	}
	r.last, r.landmark = number, i
	return true
}

// findReports returns the reports of some forms in a text, in order.
func findReports(text string, forms []*form) (reports []report) {
	forms = slices.DeleteFunc(slices.Clone(forms), func(f *form) bool { return f.landmarks == nil })
	if len(forms) == 0 {
		return nil
	}
	number := -1
	linesLeft := 0 // in which the last report may continue
	for line := range strings.SplitSeq(text, "\n") {
		number++
		switch {
		case line == "":
		case sanitizerCause.match(line) != nil: // both Android and macOS embed a sanitizer's report, which has stacks of its own
			linesLeft = 0
		case linesLeft > 0 && reports[len(reports)-1].extend(number, line):
			linesLeft = maxReportGap
		default:
			linesLeft--
			if r, ok := openReport(forms, number, line); ok {
				reports, linesLeft = append(reports, r), maxReportGap
			}
		}
	}
	return reports
}

// openReport returns the report that starts with a line, if there is one.
func openReport(forms []*form, number int, line string) (report, bool) {
	for _, f := range forms {
		if i := f.landmarkOf(line); i >= 0 && f.landmarks[i].opens {
			return report{form: f, first: number, last: number, landmark: i}, true
		}
	}
	return report{}, false
}

// formAt returns the form of the report that contains a line, or nil.
func formAt(reports []report, number int) *form {
	i, _ := slices.BinarySearchFunc(reports, number, func(r report, number int) int { return r.last - number })
	if i == len(reports) || number < reports[i].first {
		return nil
	}
	return reports[i].form
}
