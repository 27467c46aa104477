// Package importer holds the command `symkeep import`: it brings the files of an old symbol store into a cluster.
//
// Package internal/files/symstore finds the files, and package agent sends them. This package decides which files form a package,
// and what was imported before. It stores nothing itself: each run compares the files of the store with the lists of files
// of the packages that earlier runs pushed.
package importer

import (
	"cmp"
	"context"
	"path/filepath"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"symkeep/internal/files/symstore"
	"symkeep/ops"
)

// Command is `symkeep import`.
func Command(env ops.Env) *cobra.Command {
	return command(env, timing{poll: 10 * time.Second, abandoned: 45 * time.Second}) // a push renews its lease every 20 s
}

func command(env ops.Env, t timing) *cobra.Command {
	im := importer{env: env, timing: t, out: newOutput(env.Stdout)}
	var mounts []string
	var follow bool
	c := &cobra.Command{
		Use:   "import DIR",
		Short: "import an old symbol store: SymStore, .build-id or Breakpad",
		Long: "Reads the symbol store in DIR and pushes its files. Each transaction of a SymStore becomes a\n" +
			"package with its product, version and comment, and with the labels symstore-id and\n" +
			"symstore-date. Files that belong to no transaction become packages of up to 2,000 files, and so\n" +
			"do the files of other symbol stores. Packages that `symkeep fetch` has downloaded keep their\n" +
			"product, version, labels, sources, pin and CI job.\n\n" +
			"You can interrupt the command and run it again. It skips files that are in the cluster or were\n" +
			"deleted there, and imports files that an earlier run left out. It does not change DIR.\n\n" +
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
			im.product, im.version = line(cmp.Or(im.product, filepath.Base(im.root))), line(im.version)
			im.loose = newLedger(&im.servers)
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
	f.IntVar(&im.parallel, "parallel", 4, "number of transactions to push at the same time")
	ops.JSONFlag(f, &im.out.json)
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

// An importer is one run of the command.
type importer struct {
	env      ops.Env
	servers  ops.Servers
	root     string
	mounts   []symstore.Mount
	product  string
	version  string
	parallel int
	timing   timing

	out   *output
	loose *ledger // of files that belong to no transaction
}

// timing has the periods of an importer. Tests shorten them.
type timing struct {
	poll      time.Duration // between two passes of --follow
	abandoned time.Duration // after which an open package belongs to a dead importer, if its lease is not renewed
}

// once imports what is in the store now, and prints the totals.
func (im *importer) once(ctx context.Context) error {
	err := im.pass(ctx, nil)
	return cmp.Or(err, im.out.summary(), im.out.outcome())
}
