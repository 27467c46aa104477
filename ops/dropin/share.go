package dropin

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/internal/render/remedy"
	"symkeep/ops"
)

// A file share numbers all packages from 1, while imported packages keep the IDs of their old store. So an ID that a script has read from a
// share can be the ID of another, imported package.

// maxShareNumber is the highest number that a share gives a package. The IDs from add are higher.
const maxShareNumber = 999_999_999

var chooseOption = remedy.Say("run the command again with one of these options")

// shareTransaction returns what an ID means on the cluster's file shares.
func (r *run) shareTransaction(ctx context.Context, id string) (api.ShareTransaction, error) {
	number, err := strconv.Atoi(id)
	if err != nil || number < 1 || number > maxShareNumber {
		return api.ShareTransaction{}, nil
	}
	return ops.Send(ctx, &r.servers, (*api.Client).ShareTransaction, number)
}

// checkShares returns an error if an ID, which some packages have as a label, means another package on a file share.
func (r *run) checkShares(ctx context.Context, id string, labeled []catalog.Package) error {
	onShare, err := r.shareTransaction(ctx, id)
	if err != nil {
		return err
	}
	if onShare.Package == nil || len(labeled) == 1 && labeled[0].ID == onShare.Package.ID {
		return nil
	}
	lines := []string{
		fmt.Sprintf("transaction ID %s is ambiguous, so nothing was deleted; it may mean:", id),
		shareOption(onShare),
	}
	for _, p := range labeled {
		lines = append(lines, fmt.Sprintf("/i %s  %s %s (its ID in the imported store)", p.ID, p.Product, p.Version))
	}
	return errmsg.New(nil, chooseOption, "%s", strings.Join(lines, "\n"))
}

// notFound returns the error for an ID that no package has as a label.
func (r *run) notFound(ctx context.Context, id string) error {
	text := fmt.Sprintf("transaction ID %s is not in the store", id)
	if onShare, err := r.shareTransaction(ctx, id); err == nil && onShare.Package != nil {
		return errmsg.New(nil, remedy.Say("if you mean this package, use %s", shareOption(onShare)), "%s, and del does not accept the numbers of a file share", text)
	}
	return errors.New(text)
}

func shareOption(t api.ShareTransaction) string {
	where := "its number on the file share of " + strings.Join(t.Nodes, ", ")
	return fmt.Sprintf("/i %s  %s %s (%s)", t.Package.ID, t.Package.Product, t.Package.Version, where)
}
