// Package importer holds the command `symkeep import`: it brings the files of an old symbol store into a cluster.
//
// Package internal/symstore finds the files, and package agent sends them. This package decides which files form a package,
// and what was imported before.
package importer

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"symkeep/internal/catalog"
	"symkeep/internal/sleep"
	"symkeep/internal/symstore"
	"symkeep/ops"
)

// Command is `symkeep import`.
func Command(env ops.Env) *cobra.Command {
	im := importer{env: env}
	var mounts []string
	var follow bool
	c := &cobra.Command{
		Use:   "import DIR",
		Short: "import an old symbol store: SymStore, .build-id or Breakpad",
		Long: "Reads the symbol store in DIR and pushes its files. Each transaction of a SymStore becomes a\n" +
			"package with its product, version and comment, and with the labels symstore-id and\n" +
			"symstore-date. Files that belong to no transaction become packages of up to 2,000 files, and so\n" +
			"do the files of other symbol stores.\n\n" +
			"You can interrupt the command and run it again. It skips files that are in the cluster, and\n" +
			"transactions that were deleted there. It does not change DIR.\n\n" +
			"If a file is damaged, the command skips it, prints the reason, and exits with status 3.\n" +
			"Debuggers get all other files by the same path as before.",
		Example: "  symkeep import /mnt/symbols --server https://symbols:8480\n" +
			"  symkeep import /mnt/symbols --follow --server https://symbols:8480\n" +
			"  symkeep import /mnt/symbols --mount '\\\\builds\\drop=/mnt/drop' --server https://symbols:8480\n" +
			"  symkeep import /usr/lib/debug/.build-id --product debian --version 12 --server https://symbols:8480",
		Args: ops.Args(1, 1, "one folder"),
		RunE: func(cmd *cobra.Command, args []string) error {
			if im.parallel < 1 || im.parallel > 64 {
				return ops.Usage("--parallel %d, wanted 1 to 64", im.parallel)
			}
			var err error
			if im.mounts, err = parseMounts(mounts); err != nil {
				return err
			}
			if im.root, err = filepath.Abs(args[0]); err != nil {
				return err
			}
			if follow {
				return im.follow(cmd.Context())
			}
			return im.once(cmd.Context())
		},
	}
	f := c.Flags()
	im.servers.Add(f)
	f.BoolVar(&follow, "follow", false, "continue to import new files in DIR until interrupted")
	f.StringVar(&im.product, "product", "", "`PRODUCT` of files that belong to no transaction (default the name of DIR)")
	f.StringVar(&im.version, "version", "import", "`VERSION` of files that belong to no transaction")
	f.StringArrayVar(&mounts, "mount", nil, "`FROM=TO`: read files from TO if file.ptr has them below FROM, such as \\\\server\\share; may be repeated")
	f.IntVar(&im.parallel, "parallel", 4, "number of packages to push at the same time")
	ops.JSONFlag(f, &im.json)
	return c
}

func parseMounts(texts []string) (mounts []symstore.Mount, err error) {
	for _, text := range texts {
		from, to, found := strings.Cut(text, "=")
		if !found || from == "" || to == "" {
			return nil, ops.Usage("--mount %q, wanted FROM=TO", text)
		}
		mounts = append(mounts, symstore.Mount{From: from, To: to})
	}
	return mounts, nil
}

// once imports what is there now.
func (im *importer) once(ctx context.Context) error {
	err := im.pass(ctx)
	if printErr := im.summary(); err == nil {
		err = printErr
	}
	if err == nil && im.total.LeftOut+im.total.Problems > 0 {
		err = &ops.ExitError{Code: ops.ExitVerdict} // each of them was printed
	}
	return err
}

// The store is read again after pollEvery, and after restFactor times as long as the last pass took.
const (
	pollEvery  = 10 * time.Second
	restFactor = 20
)

// follow imports until ctx ends. Only the first pass must succeed. After later errors, such as a file server that
// restarts, the next pass tries again.
func (im *importer) follow(ctx context.Context) error {
	if err := im.pass(ctx); err != nil {
		return errors.Join(err, im.summary())
	}
	if err := im.summary(); err != nil {
		return err
	}
	im.following = true
	var took time.Duration
	for sleep.For(ctx, max(pollEvery, restFactor*took)) {
		began := time.Now()
		if !im.settled() {
			continue
		}
		if err := im.pass(ctx); err != nil && ctx.Err() == nil {
			fmt.Fprintf(im.env.Stderr, "symkeep import: %s; the next try is in %s\n", catalog.Text(err), pollEvery)
		}
		took = time.Since(began)
	}
	return im.summary()
}

// settled reports whether there may be something new and nobody writes to the store now: its list of transactions is
// the same as at the last call, and another one than at the last pass. A store without transactions is always settled.
func (im *importer) settled() bool {
	store, err := symstore.Open(im.root)
	if err != nil || !store.HasTransactions() {
		return true // the pass tells what is wrong
	}
	changed, size := store.Latest()
	state := fmt.Sprint(changed.UnixNano(), size)
	before := im.state
	im.state = state
	if state != before || state == im.last && im.done != nil {
		return false
	}
	im.last = state
	return true
}
