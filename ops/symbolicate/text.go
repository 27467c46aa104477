package symbolicate

import (
	"bufio"
	"cmp"
	"fmt"
	"io"
	"slices"
	"strings"

	"symkeep/internal/render"
)

// A layout says how to write stacks.
type layout struct {
	links bool // to the repository
	short bool // names are short, and idle threads and runs of foreign calls are folded
}

func (o *options) layout() layout {
	return layout{links: o.context > 0, short: render.Columns(o.env.Stdout) > 0 && !o.verbose}
}

// writeCrash writes a crash for people. Unless the layout is short, each call has one line, so that grep works.
func writeCrash(w io.Writer, c render.Crash, l layout) error {
	buffer := bufio.NewWriter(w)
	out := render.Like(w, buffer, 0)
	if c.Reason != "" {
		writeLine(out, "crash: "+c.Reason)
	}
	idle := 0
	for i, t := range c.Threads {
		if l.short && t.Idle {
			idle += t.Count
			continue
		}
		if i > 0 || c.Reason != "" {
			writeLine(out, "")
		}
		writeThread(out, t, l)
	}
	if idle > 0 {
		writeLine(out, "")
		writeLine(out, render.Count(idle, "other thread")+" without application code")
	}
	if idle > 0 || l.short && slices.ContainsFunc(c.Threads, hasSummary) {
		writeLine(out, "use --verbose to show all calls with their full names")
	}
	for i, note := range c.Notes {
		if i == 0 {
			writeLine(out, "")
		}
		writeLine(out, "note: "+note.Line())
	}
	if err := buffer.Flush(); err != nil {
		return err
	}
	return writeGaps(w, c.Gaps)
}

func hasSummary(t render.Thread) bool {
	return slices.ContainsFunc(t.Runs(), func(r render.Run) bool { return r.Summary() != "" })
}

// writeLine writes one line. Names in dumps may contain line ends and commands for terminals.
func writeLine(w io.Writer, text string) {
	_ = render.Linef(w, "%s", render.CleanLine(text))
}

func writeThread(w io.Writer, t render.Thread, l layout) {
	if t.Crashed {
		t.Title += ", crashed"
	}
	writeLine(w, t.Title)
	if l.short {
		for _, r := range t.Runs() {
			writeRun(w, r, l.links)
		}
	} else {
		for _, c := range t.Calls {
			writeCall(w, c, l.links)
		}
	}
	switch {
	case t.Notice != "":
		writeLine(w, "       "+t.Notice)
	case len(t.Calls) == 0:
		writeLine(w, "       the file contains no stack for this thread")
	}
}

func writeRun(w io.Writer, r render.Run, links bool) {
	if summary := r.Summary(); summary != "" {
		if r.Doubtful() {
			summary += " [guess]"
		}
		writeLine(w, fmt.Sprintf("  #%-3d %s", r.Calls[0].Frame, summary))
		return
	}
	for _, c := range r.Calls {
		if c.Function != "" && c.Line > 0 {
			c.Address = ""
		}
		if r.Foreign {
			c.Source = nil
		}
		writeCall(w, c.Short(), links && !r.Foreign)
	}
}

func writeCall(w io.Writer, c render.Call, links bool) {
	writeLine(w, fmt.Sprintf("  #%-3d %s", c.Frame, describe(c)))
	if links && c.URL != "" {
		writeLine(w, "       "+c.URL)
	}
	if c.Source != nil {
		writeSource(w, c)
	}
	if c.Repeats != "" {
		writeLine(w, "       "+c.Repeats)
	}
}

func writeSource(w io.Writer, c render.Call) {
	for i, text := range c.Source.Lines {
		number, mark := c.Source.First+uint32(i), " "
		if number == c.Line {
			mark = ">"
		}
		line := fmt.Sprintf("       %s %4d  %s", mark, number, strings.ReplaceAll(text, "\t", "    "))
		fmt.Fprintln(w, render.CleanLine(strings.TrimRight(line, " "))) // source code is never wrapped
	}
}

// describe returns a text such as "main at /src/app.c:35 (app+0x1234) [scanned: may be wrong]".
func describe(c render.Call) string {
	text := c.Name()
	if location := c.Location(); location != "" {
		text += " at " + location
	}
	switch {
	case c.Function == "" || c.Inlined || c.Address == "":
	case strings.Contains(c.Address, "!"+text+"+"): // app!main+0x1a
		text = c.Address
	default:
		text += " (" + c.Address + ")"
	}
	if marks := c.Marks(); len(marks) > 0 {
		text += " [" + strings.Join(marks, "; ") + "]"
	}
	return text
}

// writeGaps writes a row for each module that lacks a file, and then what to do.
func writeGaps(w io.Writer, gaps []render.Gap) error {
	if len(gaps) == 0 {
		return nil
	}
	rows := [][]string{{"MODULE", "EFFECT", "WHY"}}
	var own []render.Lookup
	for _, g := range gaps {
		why := g.Reason()
		switch {
		case g.Vendor && g.IsWaived():
			why = "accepted gap: " + cmp.Or(g.Parts.Text, why)
		case g.Vendor:
			why = "system library: " + why
		default:
			own = append(own, g.Lookup)
		}
		rows = append(rows, []string{g.Name, g.Effect(), why})
	}
	writeLine(w, "")
	if err := render.Table(w, rows); err != nil {
		return err
	}
	for _, g := range gaps {
		if g.OneVersion {
			writeLine(w, "builds of "+g.Name+" (within this --version, select one with --module "+g.Name+"=PATH):")
		} else if len(g.Builds) > 0 {
			writeLine(w, "builds of "+g.Name+" (select one with --product and --version):")
		}
		for _, b := range g.Builds {
			writeLine(w, "  "+b)
		}
	}
	if i := slices.IndexFunc(gaps, func(g render.Gap) bool { return g.UnknownName }); i >= 0 {
		writeLine(w, "if you pushed "+gaps[i].Name+" under another name, map it with --module NAME=FILE")
	}
	return render.WriteAdvice(w, own)
}
