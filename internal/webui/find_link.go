package webui

import (
	"bufio"
	"bytes"
	"compress/flate"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"
	"unicode"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/internal/crash/dumps"
	"symkeep/internal/errmsg"
	"symkeep/internal/render"
	"symkeep/internal/render/remedy"
)

// A fileLink contains the keys and the frames of an uploaded file, but no answers. It is part of the address of the result.
// So the page looks them up again each time somebody opens it, also on another node, and the node does
// not have to store anything about the file.
type fileLink struct {
	Name    string // of the file; empty for a pasted text
	Subject dumps.Subject
	LeftOut int // modules that do not fit into the address

	Crash     *api.Crash // without registers and memory; nil if the file has no stacks
	CutStacks bool       // some threads or frames do not fit into the address
	Threads   int        // in the file, if CutStacks is set; 0 if the link does not say
	NoStacks  string     // as in api.FileStacks

	Had map[api.Hex]moduleFiles // see filesByBase
}

const (
	maxLink     = 7000    // characters; nginx accepts 8 KiB in one line
	maxLinkText = 1 << 20 // bytes, unpacked
	maxLinkKeys = 5000

	maxLinkModules = 16   // unless frames need more
	maxLinkFrames  = 2048 // more hardly ever fit
	minLinkFrames  = 32   // of the crashing thread; they are worth more than the last modules
)

// linkOf returns the link for a file. If the link would be too long, linkOf omits the modules of vendors, which nobody has pushed, then
// the last threads, and then the last modules.
func linkOf(name string, found api.FileStacks) fileLink {
	l := fileLink{Name: name, NoStacks: found.NoStacks, Had: filesByBase(found)}
	found.Crash = withoutMessages(found.Crash)
	var report api.FileReport
	if found.Find != nil {
		report, l.Subject = *found.Find, dumps.Of(*found.Find)
	}
	if found.Crash != nil {
		l.Threads = len(found.Crash.Threads)
	}
	l.Crash, l.CutStacks = firstFrames(found.Crash, maxLinkFrames)
	if len(l.encode()) > maxLink && report.Modules != nil {
		own := slices.DeleteFunc(slices.Clone(report.Modules), func(m api.ModuleReport) bool { return m.System || m.Vendor })
		l.cut(report, own)
	}
	for n := maxLinkFrames / 2; len(l.encode()) > maxLink && n >= minLinkFrames; n /= 2 {
		l.Crash, l.CutStacks = firstFrames(found.Crash, n)
	}
	for n := minLinkFrames / 2; len(fileLink{Name: name, Crash: l.Crash, Had: l.Had}.encode()) > maxLink && n > 0; n /= 2 { // the report has very long names
		l.Crash, l.CutStacks = firstFrames(found.Crash, n)
	}
	for n := len(l.Subject.Modules); len(l.encode()) > maxLink && n > 0; n = len(l.Subject.Modules) {
		l.cut(report, report.Modules[:n*3/4])
	}
	for len(l.encode()) > maxLink && len(l.Subject.Queries) > 0 { // the report of a log has only queries
		n := len(l.Subject.Queries) * 3 / 4
		l.LeftOut += len(l.Subject.Queries) - n
		l.Subject.Queries = l.Subject.Queries[:n]
	}
	return l
}

// noteCut records in the stacks of a link that threads or frames did not fit into it, so that exports say so too.
func (l fileLink) noteCut(stacks *api.Stacks) {
	if !l.CutStacks {
		return
	}
	text := "some threads or frames do not fit in this link"
	if kept := len(l.Crash.Threads); l.Threads > kept {
		text = "this link has room for only " + render.Number(kept) + " of the " + render.Count(l.Threads, "thread")
	}
	stacks.Notes = append(stacks.Notes, stacks.Advisories.Add(text, remedy.Say("to see them all, drop the file again")))
	stacks.Certain = false
}

func (l *fileLink) cut(report api.FileReport, to []api.ModuleReport) {
	l.LeftOut = len(report.Modules) - len(to)
	report.Modules = to
	l.Subject = dumps.Of(report)
}

// firstFrames returns a crash with at most n frames and n threads, and few other modules than theirs. The crashing thread gets its
// frames first. cut reports whether something is missing.
func firstFrames(all *api.Crash, n int) (_ *api.Crash, cut bool) {
	if all == nil {
		return nil, false
	}
	c := &api.Crash{System: all.System, Info: all.Info, Notes: all.Notes, Unwound: all.Unwound}
	indexes := map[int]int{-1: -1}
	shorten := func(t api.CrashThread) api.CrashThread {
		frames := slices.Clone(t.Frames[:min(len(t.Frames), n)])
		for i, f := range frames {
			if _, ok := indexes[f.Module]; !ok {
				indexes[f.Module], c.Modules = len(c.Modules), append(c.Modules, all.Modules[f.Module])
			}
			frames[i].Module = indexes[f.Module]
		}
		if len(frames) < len(t.Frames) {
			cut, t.Incomplete = true, "the remaining frames do not fit in this page's URL"
		}
		n -= max(1, len(frames))
		return api.CrashThread{ID: t.ID, Name: t.Name, Frames: frames, Incomplete: t.Incomplete}
	}
	crashed, first := -1, api.CrashThread{}
	if all.Info.Thread != nil {
		crashed = *all.Info.Thread
		first = shorten(all.Threads[crashed])
	}
	for i, t := range all.Threads {
		switch {
		case i == crashed:
			c.Info.Thread, c.Threads = new(len(c.Threads)), append(c.Threads, first)
		case n > 0:
			c.Threads = append(c.Threads, shorten(t))
		default:
			cut = true
		}
	}
	for i, m := range all.Modules { // the other own modules may decide which version has crashed
		isInformative := len(m.Keys) > 0 || m.Problem != "" // the stacks say whether a missing ID was accepted
		if _, ok := indexes[i]; !ok && !m.System && !m.Vendor && isInformative && len(c.Modules) < maxLinkModules {
			c.Modules = append(c.Modules, m)
		}
	}
	return c, cut
}

// linkRoles has the letter that marks a key of each role.
var linkRoles = map[api.KeyRole]string{api.KeyImage: "i", api.KeyDebug: "d", api.KeySym: "s"}

// encode returns the compressed form of a text with one line per fact. The first letter of a line is its
// kind.
func (l fileLink) encode() string {
	var b bytes.Buffer
	line := func(kind, text string) {
		text = strings.Map(func(r rune) rune {
			if unicode.IsControl(r) {
				return '?'
			}
			return r
		}, text)
		fmt.Fprintf(&b, "%s%s\n", kind, text)
	}
	line("f", l.Name)
	if l.LeftOut > 0 {
		line("l", fmt.Sprint(l.LeftOut))
	}
	queries := l.Subject.Queries
	for _, m := range l.Subject.Modules {
		line("m", m.Name)
		if m.Arch != "" {
			line("a", m.Arch)
		}
		if m.System {
			line("S", "")
		}
		if m.Vendor {
			line("V", "")
		}
		if m.Problem != "" {
			line("p", m.Problem)
		}
		for i, r := range m.Roles {
			line(linkRoles[r], queries[i].Q)
		}
		queries = queries[len(m.Roles):]
	}
	for _, q := range queries {
		line("q", q.Q)
		if q.Name != "" {
			line("n", q.Name)
		}
		if q.Local != (api.LocalFile{}) {
			line("H", q.Local.SHA256.String()+" "+q.Local.Fingerprint)
		}
	}
	if l.Crash != nil {
		crash, _ := json.Marshal(l.Crash) // its types have no errors
		line("c", string(crash))
		for _, m := range l.Crash.Modules {
			if files := l.Had[m.Base]; files != 0 {
				line("h", fmt.Sprint(uint64(m.Base), files))
			}
		}
	}
	if l.CutStacks {
		line("C", strconv.Itoa(l.Threads))
	}
	if l.NoStacks != "" {
		line("e", l.NoStacks)
	}
	var packed bytes.Buffer
	w, err := flate.NewWriter(&packed, flate.BestCompression)
	if err == nil {
		_, err = w.Write(b.Bytes())
	}
	if err == nil {
		err = w.Close()
	}
	if err != nil {
		panic(err) // cannot happen, because the level is valid and memory has no errors
	}
	return base64.RawURLEncoding.EncodeToString(packed.Bytes())
}

// parseLink decodes the output of encode. Anybody can create such an address, so parseLink accepts only valid
// lines within limits.
func parseLink(text string) (l fileLink, err error) {
	packed, err := base64.RawURLEncoding.DecodeString(text)
	if err != nil {
		return l, errLink
	}
	lines := bufio.NewScanner(io.LimitReader(flate.NewReader(bytes.NewReader(packed)), maxLinkText))
	lines.Buffer(nil, maxLinkText)
	for lines.Scan() {
		if lines.Text() == "" || !l.add(lines.Text()[:1], lines.Text()[1:]) {
			return l, errLink
		}
	}
	if n := len(l.Subject.Queries); lines.Err() != nil || n+len(l.Subject.Modules) == 0 && l.Crash == nil || n > maxLinkKeys {
		return l, errLink
	}
	return l, nil
}

var errLink = errmsg.New(catalog.ErrInvalid, remedy.Say("upload the file again"), "this link is truncated or corrupt")

// add adds the fact in a line, and reports whether the line is valid at this position.
func (l *fileLink) add(kind, text string) bool {
	s := &l.Subject
	switch kind {
	case "f":
		l.Name = text
		return true
	case "l":
		_, err := fmt.Sscan(text, &l.LeftOut)
		return err == nil
	case "c":
		return l.Crash == nil && strings.Count(text, "{") <= maxLinkKeys*4 && json.Unmarshal([]byte(text), &l.Crash) == nil
	case "h":
		var base api.Hex
		var files moduleFiles
		_, err := fmt.Sscan(text, &base, &files)
		if l.Had == nil {
			l.Had = map[api.Hex]moduleFiles{}
		}
		l.Had[base] = files
		return err == nil
	case "C":
		l.CutStacks = true
		l.Threads, _ = strconv.Atoi(text) // older links have no number
		return true
	case "e":
		l.NoStacks = text
		return true
	case "m":
		if s.Modules == nil && len(s.Queries) > 0 {
			return false
		}
		s.Modules = append(s.Modules, dumps.Module{Name: text})
		return true
	case "q":
		s.Queries = append(s.Queries, api.FindQuery{Q: text})
		return s.Modules == nil
	case "n":
		if s.Modules != nil || len(s.Queries) == 0 {
			return false
		}
		s.Queries[len(s.Queries)-1].Name = text
		return true
	case "H":
		sum, fingerprint, _ := strings.Cut(text, " ")
		digest, err := catalog.ParseDigest(sum)
		if err != nil || s.Modules != nil || len(s.Queries) == 0 {
			return false
		}
		s.Queries[len(s.Queries)-1].Local = api.LocalFile{SHA256: digest, Fingerprint: fingerprint}
		return true
	}
	if len(s.Modules) == 0 {
		return false
	}
	m := &s.Modules[len(s.Modules)-1]
	switch kind {
	case "a":
		m.Arch = text
	case "S":
		m.System = true
	case "V":
		m.Vendor = true
	case "p":
		m.Problem = text
	default:
		for role, letter := range linkRoles {
			if letter == kind {
				m.Roles = append(m.Roles, role)
				s.Queries = append(s.Queries, api.FindQuery{Q: text, Name: m.Name})
				return true
			}
		}
		return false
	}
	return true
}
