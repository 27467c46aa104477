package importer

import (
	"cmp"
	"context"
	"strconv"
	"strings"
	"time"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/ops"
)

// A record is an imported package in any state, with only the fields that the importer needs.
type record struct {
	id       catalog.PackageID
	series   string
	product  string
	index    uint64 // of the log entry that opened it
	opened   time.Time
	state    catalog.State
	previous catalog.State
	files    int
	hash     string // of its transaction
	folder   string // of its store, if the files belong to no transaction
	comment  string // only with folder: see rangeOf
	store    string // the label with the path of its store; see isFlat
	isWhole  bool   // it is from a pool, and no member of its debs or rpms was left out

	names map[nameUse]bool // of loose files

	listed    bool // the ledger has read its list of files
	abandoned bool // it is open, but its importer has stopped
}

func recordOf(p catalog.Package) record {
	r := record{
		id: p.ID, series: seriesOf(p.Product, p.Version, p.Labels), index: p.OpenedIndex, opened: p.OpenedAt,
		state: p.State, previous: p.Previous, files: p.Files, hash: p.Labels[catalog.LabelTransactionHash], folder: p.Labels[catalog.LabelFolder],
	}
	r.product, r.store = p.Product, p.Labels[catalog.LabelStore]
	r.isWhole = p.Labels[catalog.LabelFileCount] == strconv.Itoa(p.Files)
	if r.folder != "" {
		r.comment = p.Comment
	}
	return r
}

// seriesOf returns the series of a package: the packages of one transaction are a series, and so are the packages with the
// loose files of one product and store, and those of one build in a pool. The hash of a transaction is not part of it, because a repair
// of its list of files changes the hash.
func seriesOf(product, version string, labels map[string]string) string {
	if id := labels[catalog.LabelTransaction]; id != "" {
		return strings.Join([]string{id, labels[catalog.LabelTransactionDate], product, version}, "\n")
	}
	if build := buildOf(labels); build != "" {
		return strings.Join([]string{build, product, version}, "\n")
	}
	return looseSeries(product, labels[catalog.LabelStore])
}

func looseSeries(product, store string) string {
	if store == "" || store == topStore {
		return "\n" + product
	}
	return "\n" + product + "\n" + line(store)
}

// isFlat reports whether a package of loose files is from a release that found neither inner stores nor pools. It may contain files
// that now belong to a transaction or a source package.
func (r *record) isFlat() bool { return r.folder != "" && r.store == "" }

// isDeleted reports whether debuggers got the files until somebody deleted the package.
func (r *record) isDeleted() bool {
	return (r.state == catalog.StateTrashed || r.state == catalog.StatePurged) && r.previous == catalog.StateGood
}

// hasFailed reports whether the package has failed, and the catalog still has its findings.
func (r *record) hasFailed() bool {
	return r.state == catalog.StateFailed || r.state == catalog.StateTrashed && r.previous == catalog.StateFailed
}

// isAccepted reports whether the files of the package must not be pushed again.
func (r *record) isAccepted() bool {
	return r.state == catalog.StateGood || r.state == catalog.StateStuck || r.isDeleted()
}

// after reports whether r was opened after o. Every record is after nil.
func (r *record) after(o *record) bool {
	return o == nil || cmp.Or(cmp.Compare(r.index, o.index), cmp.Compare(r.id, o.id)) > 0
}

// A ledger has some imported packages and their files. One goroutine may change it, or several may read it.
type ledger struct {
	servers   *ops.Servers
	packages  map[catalog.PackageID]*record
	files     map[uint64][]entry  // by hashPath
	conflicts map[uint64]conflict // by hashPath
	archives  map[string]*record  // whole packages from a pool, by the fingerprints of their debs and rpms
	forgotten []*record           // purged packages whose list of files the catalog no longer has
}

// An entry is a file of an accepted package.
type entry struct {
	pkg *record
	content
}

// A conflict is a file for which a package has failed.
type conflict struct {
	content
	why string
}

type content struct {
	size   int64
	digest [8]byte // the first bytes
}

func contentOf(f catalog.File) content { return content{f.Size, [8]byte(f.SHA256[:])} }

func newLedger(servers *ops.Servers) *ledger {
	return &ledger{
		servers: servers, packages: map[catalog.PackageID]*record{}, files: map[uint64][]entry{}, conflicts: map[uint64]conflict{},
		archives: map[string]*record{},
	}
}

// add adds a package, or updates its state. It reads its list of files once.
func (l *ledger) add(ctx context.Context, now record) error {
	r := l.packages[now.id]
	if r == nil {
		r = &now
		l.packages[r.id] = r
	}
	if r.isAccepted() != now.isAccepted() { // somebody has retried it
		r.listed = false
	}
	r.state, r.previous, r.files, r.isWhole = now.state, now.previous, now.files, now.isWhole
	if r.listed || !r.isAccepted() && !r.hasFailed() {
		return nil
	}
	files, err := l.listFiles(ctx, r.id)
	if err != nil {
		return err
	}
	r.listed = true
	if r.hasFailed() {
		return l.addConflicts(ctx, files)
	}
	r.names = map[nameUse]bool{}
	for _, f := range files {
		key := hashPath(f.Path)
		l.files[key] = append(l.files[key], entry{r, contentOf(f)})
		if r.isWhole {
			l.archives[fingerprintOf(f.Path)] = r
		}
		if use, ok := nameUseOf(f); ok && r.folder != "" {
			r.names[use] = true
		}
	}
	if len(files) < r.files {
		l.forgotten = append(l.forgotten, r)
	}
	return nil
}

func (l *ledger) listFiles(ctx context.Context, id catalog.PackageID) (files []catalog.File, err error) {
	for after := -1; ; {
		var page api.FilesPage
		err := l.servers.Do(ctx, func(ctx context.Context, c *api.Client) (err error) {
			page, err = c.Files(ctx, id, after)
			return err
		})
		if files = append(files, page.Files...); err != nil || page.Next == 0 || page.Next <= after {
			return files, err
		}
		after = page.Next
	}
}

// addConflicts records the files of a failed package that would fail again, because another package still has other bytes
// under their keys. Otherwise each run would make one more failed package, and send its notifications.
func (l *ledger) addConflicts(ctx context.Context, files []catalog.File) error {
	states := map[catalog.PackageID]catalog.State{}
	for _, f := range files {
		for _, found := range f.Findings {
			rivals := found.OtherPackages()
			if found.Code != catalog.CodeConflict || found.Severity != catalog.Error || len(rivals) == 0 {
				continue
			}
			if states[rivals[0]] == "" {
				st, err := l.status(ctx, rivals[0], 0)
				if err != nil {
					return err
				}
				states[rivals[0]] = st.State
			}
			if states[rivals[0]] == catalog.StateGood {
				l.conflicts[hashPath(f.Path)] = conflict{contentOf(f), found.Code + ": " + found.Message}
			}
		}
	}
	return nil
}

// status returns the state of a package, and waits some time for its verdict.
func (l *ledger) status(ctx context.Context, id catalog.PackageID, wait time.Duration) (st api.PackageStatus, err error) {
	err = l.servers.Do(ctx, func(ctx context.Context, c *api.Client) (err error) {
		st, err = c.Package(ctx, id, wait)
		return err
	})
	return st, err
}

func (l *ledger) hasAccepted() bool {
	for _, r := range l.packages {
		if r.isAccepted() {
			return true
		}
	}
	return false
}

// head returns the newest package of a series that takes no more files, or nil.
func (l *ledger) head(series string) (head *record) {
	for _, r := range l.packages {
		if r.series == series && (r.state != catalog.StateOpen || r.abandoned) && r.after(head) {
			head = r
		}
	}
	return head
}
