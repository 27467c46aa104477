package dropin

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/internal/render"
	"symkeep/ops"
)

// noTransaction is the id that add prints if it stores nothing. Scripts expect an id, and may pass it to del.
const noTransaction = "0000000000"

// A transactionID is the id of a new transaction. It has ten digits, as scripts expect. It starts as the time in seconds,
// which is above the ids of old stores, and grows until no other package has it.
type transactionID struct {
	number  int64
	claimed bool // a package of this call has it
}

// String returns the digits.
func (id *transactionID) String() string { return fmt.Sprintf("%010d", id.number) }

// newID returns the first id that no recent package has. A parallel call may get the same id, see claimingServer.
func (r *run) newID(ctx context.Context) (*transactionID, error) {
	for id := (&transactionID{number: r.env.Now().Unix()}); ; id.number++ {
		if taken, err := r.transaction(ctx, id.String(), r.env.Now().AddDate(0, 0, -1)); err != nil || len(taken) == 0 {
			return id, err
		}
	}
}

// A claimingServer opens the package of a transaction. Its idempotency key is the id of the transaction, so the cluster
// gives each id to only one of several parallel calls.
type claimingServer struct {
	*api.Client
	id     *transactionID
	labels func() map[string]string // of the package, when it is opened
}

// maxConflicts is more than the number of calls that start in the same moment. It ends the search if a conflict has another cause.
const maxConflicts = 500

// Open implements agent.Ingester. If the answer to an earlier attempt was lost, Open leaves that package to expire.
func (s *claimingServer) Open(ctx context.Context, r api.OpenRequest) (api.OpenResponse, error) {
	r.Labels = s.labels()
	for conflicts := 0; ; s.id.number++ {
		r.IdempotencyKey, r.Labels[catalog.LabelTransaction] = "symstore-"+s.id.String(), s.id.String()
		opened, err := s.Client.Open(ctx, r)
		if errors.Is(err, catalog.ErrConflict) && conflicts < maxConflicts {
			conflicts++
			continue // the key belongs to another product or version
		}
		if err != nil {
			return opened, err
		}
		p, err := s.Package(ctx, opened.Package, 0)
		if s.id.claimed = err == nil && p.OpenedIndex == opened.Index; s.id.claimed || err != nil {
			return opened, err
		}
	}
}

// del deletes the packages of a transaction. Its files stay where other packages have them.
func (r *run) del(ctx context.Context, o options) error {
	if o.id == noTransaction {
		return r.print(o, counts{ID: o.id})
	}
	ids, err := r.packagesOf(ctx, o.id)
	if err != nil {
		return err
	}
	// If there is no plan, the deletion itself reports the problem.
	plan, _ := ops.Send(ctx, &r.servers, (*api.Client).PlanPackages, api.PlanRequest{Change: api.ChangeDelete, Packages: ids})
	if len(plan.Kept) > 0 { // a transaction is deleted as a whole or not at all
		kept := plan.Kept[0]
		return render.ProtectedError(kept.ID, kept.Pin)
	}
	for _, line := range render.Losses(api.ChangeDelete, plan) {
		render.Wrap(r.env.Stderr, "warning: ", line)
	}
	for _, id := range ids {
		err = r.servers.Do(ctx, func(ctx context.Context, c *api.Client) error {
			return c.Delete(ctx, id, api.DeleteRequest{By: r.env.User, Reason: "symstore del"})
		})
		if err != nil {
			return err
		}
		if !r.json {
			r.say("SYMSTORE: Deleted transaction %s, package %s", o.id, id)
		}
	}
	if r.json {
		return render.WriteJSON(r.out, counts{ID: o.id, Package: string(ids[len(ids)-1])})
	}
	return nil
}

// packagesOf returns the packages that the id of a transaction or of a package means, the newest first. An imported
// transaction has several packages if some of its files arrived later.
func (r *run) packagesOf(ctx context.Context, id string) ([]catalog.PackageID, error) {
	if pkg, err := catalog.ParsePackageID(id); err == nil {
		return []catalog.PackageID{pkg}, nil
	}
	found, err := r.transaction(ctx, id, time.Time{})
	if err != nil {
		return nil, err
	}
	if len(found) == 0 {
		return nil, r.notFound(ctx, id)
	}
	if err := r.checkShares(ctx, id, found); err != nil {
		return nil, err
	}
	var ids []catalog.PackageID
	lines := []string{fmt.Sprintf("%d packages have the transaction ID %s:", len(found), id)}
	hash := found[0].Labels[catalog.LabelTransactionHash]
	for i, p := range found {
		lines = append(lines, fmt.Sprintf("/i %s  %s %s", p.ID, p.Product, p.Version))
		if i == 0 || hash != "" && p.Labels[catalog.LabelTransactionHash] == hash {
			ids = append(ids, p.ID)
		}
	}
	if len(ids) < len(found) { // imported from several stores
		return nil, errmsg.New(nil, chooseOption, "%s", strings.Join(lines, "\n"))
	}
	return ids, nil
}

// transaction returns the packages with the id of a transaction that were pushed since a time and not deleted. The zero time
// means all.
func (r *run) transaction(ctx context.Context, id string, since time.Time) (found []catalog.Package, err error) {
	for p, err := range r.servers.EachPackage(ctx, api.PackagesQuery{Labels: map[string]string{catalog.LabelTransaction: id}, Since: since}) {
		if err != nil {
			return nil, err
		}
		if p.State != catalog.StateTrashed && p.State != catalog.StatePurged && p.State != catalog.StateExpired {
			found = append(found, p)
		}
	}
	return found, nil
}
