// Package importer holds the command `symkeep import`: it brings the files of an old symbol store into a cluster.
//
// Package internal/files/symstore finds the files, internal/files/pool describes debs and rpms, and package agent sends them. This
// package decides which files form a package, and what was imported before. It stores nothing itself: each run compares the files of
// the store with the lists of files of the packages that earlier runs pushed.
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
	return command(env, timing{poll: 10 * time.Second, abandoned: 45 * time.Second, now: time.Now}) // a push renews its lease every 20 s
}

func command(env ops.Env, t timing) *cobra.Command {
	im := importer{env: env, timing: t, out: newOutput(env.Stdout)}
	var mounts []string
	var codePage string
	var follow bool
	c := &cobra.Command{
		Use:   "import DIR",
		Short: "import a symbol store, a pool of debs or rpms, or an exported release",
		Long: "Migrate an existing symbol store into the cluster. Debuggers can request the imported files by\n" +
			"the same paths as before, and DIR is not modified.\n\n" +
			"Each transaction of each SymStore in DIR becomes a package with the original product, version and\n" +
			"comment, plus symstore-id and symstore-date labels. Debs, rpms, ipk files, and Arch and Alpine\n" +
			"packages get the name and version of their source package. All other files, such as .build-id or\n" +
			"Breakpad directories, are grouped into packages of up to 2,000 files. Packages exported with\n" +
			"`symkeep fetch` keep their product, version, labels, sources, pin and CI job.\n\n" +
			"It is safe to interrupt the import and run it again. Files that were already imported are\n" +
			"skipped, even if you have since deleted them from the cluster. Importing an export again restores\n" +
			"files that the cluster has lost, for example to a disk failure.\n\n" +
			"Corrupt files are reported and skipped, and the exit status is then 3. Files that were removed\n" +
			"from the store are only counted.",
		Example: "  symkeep import /mnt/symbols\n" +
			"  symkeep import /mnt/symbols --follow\n" +
			"  symkeep import /mnt/symbols --mount '\\\\builds\\drop=/mnt/drop'\n" +
			"  symkeep import /srv/apt/pool --follow\n" +
			"  symkeep import /usr/lib/debug/.build-id --product debian --version 12",
		Args: ops.Args(1, 1, "one directory"),
		RunE: func(cmd *cobra.Command, args []string) error {
			if im.parallel < 1 || im.parallel > 64 {
				return ops.Usage("invalid --parallel %d: expected 1 to 64", im.parallel)
			}
			var err error
			if im.mounts, err = parseMounts(mounts); err != nil {
				return err
			}
			if im.root, err = filepath.Abs(args[0]); err != nil {
				return err
			}
			if codePage != "" {
				if im.codePage, err = symstore.ParseCodePage(codePage); err != nil {
					return ops.Usage("invalid --code-page: %w", err)
				}
			}
			im.setNames()
			im.loose = newLedger(&im.servers)
			if follow {
				return im.follow(cmd.Context())
			}
			return im.once(cmd.Context())
		},
	}
	f := c.Flags()
	im.servers.Add(f)
	f.BoolVar(&follow, "follow", false, "keep importing new files from DIR until interrupted")
	f.StringVar(&im.givenProduct, "product", "", "assign files without a transaction to `PRODUCT` (default: the source package, or the name of DIR)")
	f.StringVar(&im.givenVersion, "version", "", "assign files without a transaction to `VERSION` (default: that of the source package, or \"import\")")
	f.StringVar(&codePage, "code-page", "", "read 000Admin in the Windows code page `NUMBER`, such as 1251 or 932 (default: 1252, if the text is plausible in it)")
	f.BoolVar(&im.regroup, "regroup", false, "import files again if an earlier import stored them without the right product and version")
	f.StringArrayVar(&mounts, "mount", nil, "map a path in file.ptr entries, such as \\\\server\\share, to a local directory, as `FROM=TO`; may be repeated")
	f.IntVar(&im.parallel, "parallel", 4, "number of packages to push in parallel")
	ops.JSONFlag(f, &im.out.json)
	return c
}

func parseMounts(texts []string) (mounts []symstore.Mount, err error) {
	for _, text := range texts {
		from, to, found := strings.Cut(text, "=")
		if !found || from == "" || to == "" {
			return nil, ops.Usage("invalid --mount %q: expected FROM=TO", text)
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
	codePage symstore.CodePage
	regroup  bool
	parallel int
	timing   timing

	givenProduct, givenVersion string // by the flags; they also replace those of debs and rpms
	product, version           string // of loose files

	out       *output
	loose     *ledger         // of files that belong to no transaction
	published map[string]bool // as in the share of the last full scan
}

// setNames cleans the given product and version, and derives those of loose files.
func (im *importer) setNames() {
	for _, given := range []*string{&im.givenProduct, &im.givenVersion} {
		if *given != "" {
			*given = line(*given)
		}
	}
	im.product, im.version = cmp.Or(im.givenProduct, line(filepath.Base(im.root))), cmp.Or(im.givenVersion, "import")
}

// timing has the periods of an importer. Tests shorten them.
type timing struct {
	poll      time.Duration    // between two passes of --follow
	abandoned time.Duration    // after which an open package belongs to a dead importer, if its lease is not renewed
	now       func() time.Time // measures how long a package has made no progress
}

// once imports what is in the store now, and prints the totals.
func (im *importer) once(ctx context.Context) error {
	return cmp.Or(im.scanAndReport(ctx, nil), im.out.outcome())
}

// scanAndReport is scan with a summary, which is also printed after an error.
func (im *importer) scanAndReport(ctx context.Context, m *memory) error {
	var private cachedNames
	err := im.scan(ctx, m)
	if err == nil {
		private, err = im.findCachedNames(ctx)
	}
	return cmp.Or(err, im.out.summary(private))
}
