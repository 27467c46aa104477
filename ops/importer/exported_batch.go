package importer

import (
	"cmp"
	"context"
	"crypto/sha256"
	"fmt"
	"maps"
	"strings"
	"time"

	"symkeep/internal/catalog"
	"symkeep/internal/files/exported"
)

// exportedBatch returns an empty batch with the metadata of an exported package. It is labeled like a SymStore transaction, so that
// later imports recognize it and retention uses the original build date.
func (im *importer) exportedBatch(ctx context.Context, c exported.Contents) (*batch, error) {
	id, built := string(c.Package), c.Built.UTC().Format(time.DateTime)
	labels := map[string]string{}
	maps.Copy(labels, c.Labels)
	delete(labels, catalog.LabelFolder)
	for name, value := range map[string]string{catalog.LabelTransaction: id, catalog.LabelTransactionHash: id, catalog.LabelTransactionDate: built} {
		labels[name] = cmp.Or(strings.TrimSpace(labels[name]), value)
	}
	labels[catalog.LabelTransaction] += partialSuffix(c)

	// The API accepts names that a push trims or rejects.
	b := &batch{store: topStore, transaction: id, exported: true, unpacked: true, comment: c.Comment, labels: labels, tags: c.CommitTags}
	b.product = cmp.Or(strings.TrimSpace(c.Product), im.product)
	b.version = cmp.Or(strings.TrimSpace(c.Version), built)
	if b.product != c.Product || b.version != c.Version {
		im.out.note(b, "", fmt.Sprintf("its product and version are now %q and %q, instead of %q and %q", b.product, b.version, c.Product, c.Version))
	}
	return b, nil
}

// partialSuffix distinguishes an incomplete export of a package from other exports of it. A more complete export is then imported as
// a whole, which keeps source files together with their debug files.
func partialSuffix(c exported.Contents) string {
	var missing []int
	for i, f := range c.Files {
		if f.Missing != "" {
			missing = append(missing, i)
		}
	}
	if missing == nil {
		return ""
	}
	return fmt.Sprintf("-partial-%.4x", sha256.Sum256(fmt.Append(nil, missing)))
}
