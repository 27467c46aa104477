package dropin

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"time"

	"symkeep/agent"
	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/internal/subject"
	"symkeep/ops"
)

// del deletes the packages of a transaction. Its files stay where other packages have them.
func (r *run) del(ctx context.Context, o options) error {
	ids, err := r.packagesOf(ctx, o.id)
	if err != nil {
		return err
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
		return agent.WriteJSON(r.out, counts{ID: o.id, Package: string(ids[len(ids)-1])})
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
		return nil, fmt.Errorf("transaction ID %s is not in the store", id)
	}
	var ids []catalog.PackageID
	lines := []string{fmt.Sprintf("%d packages have the transaction ID %s: run the command again with one of these options", len(found), id)}
	hash := found[0].Labels[catalog.LabelTransactionHash]
	for i, p := range found {
		lines = append(lines, fmt.Sprintf("/i %s  %s %s", p.ID, p.Product, p.Version))
		if i == 0 || hash != "" && p.Labels[catalog.LabelTransactionHash] == hash {
			ids = append(ids, p.ID)
		}
	}
	if len(ids) < len(found) { // imported from several stores
		return nil, errors.New(strings.Join(lines, "\n"))
	}
	return ids, nil
}

// query tells for each file whether debuggers get it.
func (r *run) query(ctx context.Context, o options) error {
	files, err := find(o.files, o.recursive)
	if err != nil {
		return err
	}
	var c counts
	for _, f := range files {
		queries, err := keysOf(f.Local)
		if err != nil {
			return err
		}
		if len(queries) == 0 {
			c.Ignored++
			continue
		}
		served, why, err := r.served(ctx, queries)
		if err != nil {
			return err
		}
		if served {
			c.Stored++
			r.say("SYMSTORE: %s is stored as %s", f.Local, queries[0].Q)
			continue
		}
		c.Errors++
		r.say("SYMSTORE: %s is not stored: %s", f.Local, why)
	}
	if r.json {
		if err := agent.WriteJSON(r.out, c); err != nil {
			return err
		}
	}
	if c.Errors > 0 || c.Stored == 0 {
		return &ops.ExitError{Code: ops.ExitFailure}
	}
	return nil
}

// keysOf returns the keys of a symbol file, and none for any other file.
func keysOf(local string) ([]api.FindQuery, error) {
	if symbol, err := isSymbol(local); err != nil || !symbol {
		return nil, err
	}
	f, err := os.Open(local)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	fi, err := f.Stat()
	if err != nil {
		return nil, err
	}
	s, err := subject.Read(f, fi.Size(), local)
	if err != nil {
		return nil, nil // a file without an id
	}
	return s.Queries, nil
}

// served reports whether the cluster serves one of the keys, or else why not.
func (r *run) served(ctx context.Context, queries []api.FindQuery) (served bool, why string, err error) {
	answers, err := ops.Send(ctx, &r.servers, (*api.Client).FindAll, queries[:min(len(queries), api.MaxFindQueries)])
	if err != nil || len(answers) == 0 {
		return false, "", err
	}
	served = slices.ContainsFunc(answers, func(a api.FindResponse) bool { return a.Answer == api.AnswerServed })
	return served, answers[0].Text, nil
}
