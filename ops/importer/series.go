package importer

import (
	"context"
	"crypto/sha256"
	"fmt"
	"slices"
	"time"

	"symkeep/agent"
	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/internal/render/remedy"
	"symkeep/internal/sys/sleep"
)

// Importers do not know of each other. They make no duplicates because the idempotency key of a package follows from its
// series and from the package before it, so two importers open the same package. If they have the same files, they
// fill it together, and so a new run continues the package of a run that was killed. Otherwise the cluster refuses the
// files of one importer, which waits for the package and then pushes the rest.

// keyAfter returns the idempotency key of the package that follows head, which is nil for the first package.
func keyAfter(series string, head *record) string {
	if head != nil {
		series += "\n" + string(head.id)
	}
	return fmt.Sprintf("import-%x", sha256.Sum256([]byte(series)))
}

// A keyedServer opens packages with a given idempotency key.
type keyedServer struct {
	*api.Client
	key string
}

// Open implements agent.Ingester.
func (s keyedServer) Open(ctx context.Context, r api.OpenRequest) (api.OpenResponse, error) {
	r.IdempotencyKey = s.key
	return s.Client.Open(ctx, r)
}

// refresh adds the packages of a batch's series to its ledger.
func (im *importer) refresh(ctx context.Context, b *batch) error {
	q := labeled(catalog.LabelFolder, "*")
	if b.transaction != "" {
		q = labeled(catalog.LabelTransaction, b.labels[catalog.LabelTransaction])
	}
	if b.isPool() {
		q = labeled(catalog.LabelSourcePackage, b.labels[catalog.LabelSourcePackage])
	}
	q.Product = b.product
	for p, err := range im.servers.EachPackage(ctx, q) {
		if err != nil {
			return err
		}
		if r := recordOf(p); r.series == b.series() {
			if err := b.ledger.add(ctx, r); err != nil {
				return err
			}
		}
	}
	return nil
}

// awaitSeries waits for the packages of a batch's series that are in one of some states. It ignores an open package if
// a later package has replaced it.
func (im *importer) awaitSeries(ctx context.Context, b *batch, states ...catalog.State) error {
	series := b.series()
	head := b.ledger.head(series)
	for _, r := range b.ledger.packages {
		if r.series == series && slices.Contains(states, r.state) && (r.state != catalog.StateOpen || r.after(head)) {
			if err := im.await(ctx, b, r.id); err != nil {
				return err
			}
		}
	}
	return nil
}

// await waits until a package has a verdict or is abandoned, and adds it to the ledger of a batch.
func (im *importer) await(ctx context.Context, b *batch, id catalog.PackageID) error {
	longPoll := min(2*time.Second, im.timing.abandoned)
	var last api.PackageStatus
	for moved := im.timing.now(); ; {
		st, err := b.ledger.status(ctx, id, longPoll)
		if err != nil {
			return err
		}
		uploading := st.Lease != last.Lease || st.Files != last.Files
		validating := st.Checked != last.Checked || st.Queue != last.Queue
		if st.State != last.State || uploading || validating {
			last, moved = st, im.timing.now()
		}
		isOpen, idle := st.State == catalog.StateOpen, im.timing.now().Sub(moved)
		switch {
		case !isOpen && st.State != catalog.StateCommitted, isOpen && idle >= im.timing.abandoned:
			err := b.ledger.add(ctx, recordOf(st.Package))
			b.ledger.packages[id].abandoned = isOpen
			return err
		case isOpen:
			im.out.note(b, "", fmt.Sprintf("waiting for package %s, which was started by another import", id))
		case idle >= agent.DefaultConfig().Timeout:
			return errmsg.New(catalog.ErrUnavailable, remedy.Say("see `symkeep package show %s`", id), "%s: package %s has no verdict", b, id)
		}
		if !sleep.For(ctx, longPoll/10) {
			return context.Cause(ctx)
		}
	}
}
