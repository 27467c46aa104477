package share

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"path"
	"slices"
	"strings"

	"symkeep/internal/catalog"
)

// This file writes the folder 000Admin: "SymStore Transactions" in the Windows debugger documentation.

// Files of adminName.
const (
	serverName    = adminName + "/server.txt"  // transactions that are not deleted
	historyName   = adminName + "/history.txt" // all transactions and deletions
	lastName      = adminName + "/lastid.txt"
	deletedSuffix = ".deleted"
)

// maxLine bounds a line of server.txt and history.txt, in bytes. A comment may have 16 KiB.
const maxLine = 256 << 10

// serverLines returns the lines of a transaction in server.txt.
func (t transaction) serverLines() string {
	if t.pkg.State != catalog.StateGood {
		return ""
	}
	return t.addLine()
}

// historyLines returns the lines of a transaction in history.txt. A deletion follows what it deleted, so that the file
// depends on the catalog alone.
func (t transaction) historyLines() string {
	if t.pkg.State == catalog.StateGood {
		return t.addLine()
	}
	return t.addLine() + fmt.Sprintf("%s,del,%s\r\n", idText(deletions+t.no), idText(t.no))
}

func (t transaction) addLine() string {
	return fmt.Sprintf("%s,add,file,%s,%s,%s,%s,\r\n", idText(t.no), t.pkg.VerdictAt.UTC().Format("01/02/2006,15:04:05"),
		quoted(t.pkg.Product), quoted(t.pkg.Version), quoted(t.pkg.Comment))
}

// quoted returns a field in quotes. The format has no way to write a quote or the end of a line in a field.
func quoted(s string) string {
	return `"` + strings.NewReplacer(`"`, "'", "\r", " ", "\n", " ", "\t", " ").Replace(s) + `"`
}

// transactions numbers all packages and writes their records. It reports whether it read the whole catalog.
func (p *pass) transactions(ctx context.Context) bool {
	if err := p.s.tree.mkdir(adminName); err != nil {
		p.fail(err)
		return false
	}
	ids, err := p.s.number(ctx)
	if err != nil {
		p.fail(fmt.Errorf("list packages: %w", err))
		return false
	}
	for name, lines := range map[string]func(transaction) string{serverName: transaction.serverLines, historyName: transaction.historyLines} {
		p.wrote(p.s.tree.rewrite(name, func(w *bufio.Writer) error {
			for i, id := range ids {
				pkg, err := p.s.deps.Catalog.Package(ctx, id)
				if err != nil {
					return err
				}
				if _, err := w.WriteString(lines(transaction{i + 1, pkg})); err != nil {
					return err
				}
			}
			return ctx.Err()
		}))
	}
	p.writeLast()
	for i, id := range ids {
		if ctx.Err() != nil {
			return false
		}
		pkg, err := p.s.deps.Catalog.Package(ctx, id)
		if err != nil {
			p.fail(err)
			return false
		}
		p.record(ctx, transaction{i + 1, pkg})
		if i%page == page-1 {
			p.drain(ctx)
		}
	}
	return true
}

// number gives all packages their ids and returns them in that order.
func (s *Share) number(ctx context.Context) ([]catalog.PackageID, error) {
	type good struct {
		verdict uint64
		id      catalog.PackageID
	}
	var found []good
	applied := s.deps.Catalog.Applied() // Changed names the packages that become good meanwhile
	for before, more := catalog.PackageID(""), true; more; more = before != "" {
		packages, next, err := s.deps.Catalog.Packages(ctx, before, page)
		if err = errors.Join(err, ctx.Err()); err != nil {
			return nil, err
		}
		for _, p := range packages {
			if wasGood(p) && p.VerdictIndex <= applied {
				found = append(found, good{p.VerdictIndex, p.ID})
			}
		}
		before = next
	}
	slices.SortFunc(found, func(a, b good) int { return cmp.Compare(a.verdict, b.verdict) })
	s.numbers = make(numbers, len(found))
	ids := make([]catalog.PackageID, len(found))
	for i, f := range found {
		s.numbers[i], ids[i] = f.verdict, f.id
	}
	return ids, nil
}

func (p *pass) writeLast() {
	p.wrote(p.s.tree.rewrite(lastName, func(w *bufio.Writer) error {
		_, err := w.WriteString(idText(len(p.s.numbers)))
		return err
	}))
}

// record writes the file that lists the keys of a transaction. It is called .deleted while the package can be undeleted.
// Later the catalog does not have its files any more, so there is none.
func (p *pass) record(ctx context.Context, t transaction) {
	name := path.Join(adminName, idText(t.no))
	other := name + deletedSuffix
	switch t.pkg.State {
	case catalog.StateGood:
	case catalog.StateTrashed:
		name, other = other, name
	default:
		p.unrecord(name)
		p.unrecord(other)
		return
	}
	p.wrote(p.s.tree.rewrite(name, func(w *bufio.Writer) error {
		return p.s.eachFile(ctx, t.pkg.ID, func(f catalog.File) error {
			for _, k := range f.Keys {
				if _, why := p.s.tree.form.placeOf(k); why != skipNone {
					continue
				}
				if _, err := fmt.Fprintf(w, "\"%s\\%s\",%s\r\n", k.Name, k.StoreID(), quoted(windowsPath(f.Path))); err != nil {
					return err
				}
			}
			return nil
		})
	}))
	p.unrecord(other)
}

func windowsPath(slashed string) string { return strings.ReplaceAll(slashed, "/", `\`) }

func (p *pass) unrecord(name string) {
	switch err := p.s.tree.root.Remove(name); {
	case err == nil:
		p.records++
	case !errors.Is(err, fs.ErrNotExist):
		p.fail(err)
	}
}

// wrote counts a file that was replaced.
func (p *pass) wrote(changed bool, err error) {
	if err != nil {
		p.fail(err)
	}
	if changed {
		p.records++
	}
}

// recordedKeys calls key for all keys that the records of a transaction name. The catalog soon forgets those of a purged
// package.
func (p *pass) recordedKeys(ctx context.Context, no int) {
	for _, end := range []string{"", deletedSuffix} {
		f, _, err := p.s.tree.open(path.Join(adminName, idText(no)+end))
		if err != nil {
			continue
		}
		for lines := bufio.NewScanner(f); lines.Scan() && ctx.Err() == nil; {
			entry, _, _ := strings.Cut(strings.TrimPrefix(lines.Text(), `"`), `"`)
			name, id, _ := strings.Cut(entry, `\`)
			if k, _, ok := unpacked.keyOf(name, id); ok { // the names of folders in that form are in their own case, too
				p.key(ctx, k)
			}
		}
		_ = f.Close()
	}
}

// amend updates the lists of transactions after changes, which are in the order of their ids. The ids above known are new:
// their lines are appended. Otherwise the lists are copied, which is fast, since the catalog is not read.
func (p *pass) amend(changes []transaction, known int) {
	if len(changes) == 0 {
		return
	}
	for name, lines := range map[string]func(transaction) string{serverName: transaction.serverLines, historyName: transaction.historyLines} {
		if changes[0].no > known {
			var added strings.Builder
			for _, t := range changes {
				added.WriteString(lines(t))
			}
			err := p.s.tree.appendTo(name, []byte(added.String()))
			p.wrote(err == nil, err)
			continue
		}
		p.wrote(p.s.tree.rewrite(name, func(w *bufio.Writer) error { return p.s.tree.merge(w, name, changes, lines) }))
	}
	if len(p.s.numbers) > known {
		p.writeLast()
	}
}

// merge copies a list of transactions with other lines for those that changed.
func (t *tree) merge(w *bufio.Writer, name string, changes []transaction, lines func(transaction) string) error {
	f, _, err := t.open(name)
	if err != nil {
		return err
	}
	defer f.Close()
	in, last := bufio.NewScanner(f), 0
	in.Buffer(nil, maxLine)
	for in.Scan() {
		no, ok := parseID(in.Text())
		if !ok {
			return fmt.Errorf("%s: found %.80q, expected a transaction", name, in.Text())
		}
		for len(changes) > 0 && changes[0].no <= no {
			last = changes[0].no
			_, _ = w.WriteString(lines(changes[0]))
			changes = changes[1:]
		}
		if no != last {
			_, _ = w.Write(in.Bytes())
			_, _ = w.WriteString("\r\n")
		}
	}
	for _, c := range changes {
		_, _ = w.WriteString(lines(c))
	}
	return in.Err() // w reports its errors when it is flushed
}

// sweepAdmin removes the records of transactions that the catalog does not have.
func (p *pass) sweepAdmin(ctx context.Context) {
	err := p.s.tree.each(adminName, func(e fs.DirEntry) error {
		name := path.Join(adminName, e.Name())
		id := strings.TrimSuffix(e.Name(), deletedSuffix)
		switch no, ok := parseID(id); {
		case name == serverName || name == historyName || name == lastName:
		case !ok || len(id) != 10 || !e.Type().IsRegular():
			p.foreign++
		case no > len(p.s.numbers):
			p.unrecord(name)
		}
		return ctx.Err()
	})
	if err != nil && ctx.Err() == nil {
		p.fail(err)
	}
}

// refs writes refs.ptr, which names the transactions that have a file for a key. The catalog names some of many packages
// with the same file, so the file stays small, and does not change with every push.
func (p *pass) refs(ctx context.Context, pl place, candidates []catalog.Candidate) {
	type ref struct {
		no   int
		line string
	}
	var refs []ref
	compressed := "Y"
	if pl.unpacked() {
		compressed = "N"
	}
	for _, c := range candidates {
		no := p.s.numbers.of(c.VerdictIndex)
		if no == 0 || slices.ContainsFunc(refs, func(r ref) bool { return r.no == no }) {
			continue // a new package, whose change is still to come, or another file of the same package
		}
		files, err := p.s.deps.Catalog.Files(ctx, c.Package, c.File, 1)
		if err != nil || len(files) == 0 || files[0].No != c.File {
			continue // it was purged meanwhile
		}
		refs = append(refs, ref{no, fmt.Sprintf("%s,file,%s,%s,,%s,,", idText(no), quoted(windowsPath(files[0].Path)), classOf(files[0]), compressed)})
	}
	slices.SortFunc(refs, func(a, b ref) int { return a.no - b.no })
	var text bytes.Buffer
	for i, r := range refs {
		if i > 0 {
			text.WriteString("\r\n")
		}
		text.WriteString(r.line)
	}
	p.wrote(p.s.tree.replace(pl.refs(), func(w io.Writer) error {
		_, err := w.Write(text.Bytes())
		return err
	}))
}

// classOf returns what SymStore calls the information in a file.
func classOf(f catalog.File) string {
	has := func(q catalog.Quality) bool { return slices.Contains(f.Quality, q) }
	switch {
	case f.Kind == catalog.KindPE:
		return "bin"
	case has(catalog.QualityTypes) && !has(catalog.QualityPublic):
		return "typ"
	case has(catalog.QualityTypes) || has(catalog.QualityLines):
		return "pri"
	}
	return "pub"
}
