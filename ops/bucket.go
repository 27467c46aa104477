package ops

import (
	"cmp"
	"context"
	"errors"
	"io"
	"sync/atomic"
	"time"

	"github.com/spf13/cobra"

	"symkeep/internal/api"
	"symkeep/internal/errmsg"
	"symkeep/internal/render"
	"symkeep/internal/render/remedy"
	"symkeep/internal/store/bucket"
	"symkeep/internal/sys/sleep"
)

func bucketCommand(env Env) *cobra.Command {
	c := Group("bucket", "back up to a directory, S3 or Azure, and offload old files to it",
		bucketSetCommand(env), bucketStatusCommand(env), bucketBackupCommand(env), bucketCompareCommand(env), bucketTakeOverCommand(env), bucketDiscardCommand(env), bucketRemoveCommand(env))
	c.Long = "Back up the cluster continuously to an S3 bucket, an Azure Blob Storage container, or the directory\n" +
		"in the nodes' --backup-dir setting. Every file is copied in the background, so pushes never wait,\n" +
		"and the catalog is saved every hour. To recover from the loss of the cluster, use\n" +
		"`symkeep backup restore`."
	return c
}

// A bucketRequest is a method of api.Client.
type bucketRequest = func(*api.Client, context.Context) (api.BucketStatus, error)

// newBucketCommand returns a command that prints the status that run returns, also if it comes with an error.
func newBucketCommand(env Env, name, short string, run func(context.Context, *Servers, []string) (api.BucketStatus, error)) *cobra.Command {
	var servers Servers
	p := Printer{Env: env}
	c := &cobra.Command{
		Use: name, Short: short, Args: Args(0, 0, ""), Example: "  symkeep bucket " + name + " --server https://symbols:8480",
		RunE: func(cmd *cobra.Command, args []string) error {
			st, err := run(cmd.Context(), &servers, args)
			if err != nil && st.URL == "" {
				return err
			}
			return errors.Join(err, p.Print(st, func(w io.Writer) error { return render.Bucket(w, st) }))
		},
	}
	servers.Add(c.Flags())
	JSONFlag(c.Flags(), &p.JSON)
	return c
}

func bucketStatusCommand(env Env) *cobra.Command {
	return newBucketCommand(env, "status", "show the backup location, its settings and the age of the latest backup", func(ctx context.Context, s *Servers, _ []string) (api.BucketStatus, error) {
		return Ask(ctx, s, (*api.Client).Bucket)
	})
}

func bucketSetCommand(env Env) *cobra.Command {
	var r api.SetBucketRequest
	var keep string
	c := newBucketCommand(env, "set [URL|DIR]", "configure the backup location and test it from every node", func(ctx context.Context, s *Servers, args []string) (st api.BucketStatus, err error) {
		if len(args) > 0 {
			r.URL = args[0]
			if _, err := bucket.Parse(r.URL); err != nil { // a secret in it must not leave this machine
				return st, Usage("%v", err)
			}
		} else if keep == "" && !r.AllowUnversioned {
			return st, errmsg.New(ErrUsage, remedy.Say("pass a directory, a URL such as s3://BUCKET/PREFIX, or --keep-local"), "no backup location given")
		}
		if keep != "" {
			d, err := api.ParseKeepLocal(keep)
			if err != nil {
				return st, Usage("--keep-local %w", err)
			}
			r.KeepLocalMillis = new(d.Milliseconds())
		}
		st, err = askLong(ctx, s, func(c *api.Client, ctx context.Context) (api.BucketStatus, error) { return c.SetBucket(ctx, r) })
		if err == nil && r.URL != "" && st.Chain.DisplacedBy != "" {
			err = errNotBackingUp
		}
		return st, err
	})
	c.Args = Args(0, 1, "at most one URL")
	c.Long = "Set the backup location, or change its settings. Settings that you omit keep their values.\n\n" +
		"URL is s3://BUCKET/PREFIX or azure://ACCOUNT/CONTAINER/PREFIX. Add ?endpoint=https://HOST to use a\n" +
		"compatible service. S3 URLs also accept the options region=NAME, style=path, sse=AES256,\n" +
		"sse=aws:kms and kms=KEY. Don't put credentials in the URL; start each node with\n" +
		"--bucket-credentials-file or --bucket-role instead.\n\n" +
		"DIR must be the nodes' --backup-dir. A cluster without a backup location uses it by itself.\n\n" +
		"To move to another backup location, copy all objects to it first, then pass its URL."
	c.Example = "  symkeep bucket set 's3://acme-symbols/prod?region=eu-west-1'\n  symkeep bucket set --keep-local 30d"
	c.Flags().StringVar(&keep, "keep-local", "", "keep files on the nodes for this `TIME` after their last push, such as 30d, then store them only in the backup location; use all to keep every file on the nodes again")
	c.Flags().BoolVar(&r.AllowUnversioned, "allow-unversioned", false, "allow --keep-local even if versioning is not enabled on the bucket")
	AcceptYes(c.Flags())
	return c
}

var errNotBackingUp = errors.New("the cluster is not backing up")

func bucketBackupCommand(env Env) *cobra.Command {
	return bucketTaskCommand(env, "backup", "start a backup now and wait for it to finish", (*api.Client).StartBucketBackup,
		func(asked, now api.BucketStatus) (bool, error) {
			switch {
			case now.NotBackingUp != nil:
				return true, errNotBackingUp
			case now.Upload.Index >= asked.BackupAsked && now.Upload.Lost > 0:
				return true, errors.New(render.IncompleteBackup(now.Upload).Found)
			}
			return now.Upload.Index >= asked.BackupAsked && now.Missed == 0, nil
		})
}

func bucketCompareCommand(env Env) *cobra.Command {
	var all bool
	start := func(c *api.Client, ctx context.Context) (api.BucketStatus, error) {
		if all {
			return c.StartBucketProof(ctx)
		}
		return c.StartBucketCompare(ctx)
	}
	c := bucketTaskCommand(env, "compare", "check the backup location for missing or corrupt objects", start,
		func(asked, now api.BucketStatus) (bool, error) {
			switch {
			case now.NotBackingUp != nil && asked.NotBackingUp == nil:
				return true, errNotBackingUp
			case now.Compare.Index < asked.CompareAsked:
				return false, nil
			case now.Compare.Faulty():
				return true, errors.New(render.FaultyComparison(now.Compare).Found)
			case now.Missed > 0 && now.Writable():
				return true, errors.New(render.MissedObjects)
			case all && !now.Compare.All:
				return true, errmsg.New(nil, remedy.Say("run the command again"), "the backup location was changed during the comparison")
			case all && !now.ReadOnly && !now.Proven.Equal(now.Compare.At):
				return true, errmsg.New(nil, remedy.Say("run `symkeep bucket backup`"), "all objects are intact, but this cluster has not saved a complete backup yet")
			}
			return true, nil
		})
	c.Long = "Check that the backup location contains every blob in the catalog, and download a sample of the\n" +
		"objects to verify them. If this cluster backs up there, it replaces missing or corrupt objects from\n" +
		"its own replicas where it can. The comparison also runs automatically once a day."
	c.Flags().BoolVar(&all, "all", false, "verify every object instead of a sample; this resumes after a restart, and running the command again shows its progress")
	return c
}

// bucketTaskCommand returns a command that starts a task of the leader, and waits until ended says that it has its result.
func bucketTaskCommand(env Env, name, short string, start bucketRequest, ended func(asked, now api.BucketStatus) (bool, error)) *cobra.Command {
	var timeout Timeout
	c := newBucketCommand(env, name, short, func(ctx context.Context, s *Servers, _ []string) (st api.BucketStatus, err error) {
		if err := timeout.Check(); err != nil {
			return st, err
		}
		asked, err := Ask(ctx, s, start)
		if err != nil {
			return st, err
		}
		var progress atomic.Pointer[string]
		progress.Store(new(render.BucketProgress(asked)))
		text := func(time.Duration) string { return *progress.Load() }
		stop := render.ShowProgress(env.Stderr, text)
		defer func() { stop() }()
		err = timeout.Wait(ctx, func(ctx context.Context) (done bool, why string, err error) {
			now, err := Ask(ctx, s, (*api.Client).Bucket)
			if err != nil || now.URL == "" {
				return false, "", cmp.Or(err, errors.New("the backup location was removed"))
			}
			if done, err = ended(asked, now); !done && len(now.Problems) > 0 && len(st.Problems) == 0 {
				stop()
				render.Wrap(env.Stderr, "waiting: ", now.Problems[0])
				stop = render.ShowProgress(env.Stderr, text)
			}
			st = now
			progress.Store(new(render.BucketProgress(now)))
			return done, "the task continues in the background: see `symkeep bucket status`", err
		})
		foundFaults := st.Compare.Index > asked.Compare.Index && st.Compare.Faulty()
		if err != nil && foundFaults {
			progress.Store(new("waiting for the nodes to replace objects"))
			st = awaitRepairs(ctx, s, st)
		}
		return st, err
	})
	timeout.Add(c.Flags(), time.Hour)
	AcceptYes(c.Flags())
	return c
}

// awaitRepairs waits briefly for the backup that follows a failed comparison, so that the printed status includes the repairs.
func awaitRepairs(ctx context.Context, s *Servers, st api.BucketStatus) api.BucketStatus {
	ctx, cancel := context.WithTimeout(ctx, 15*time.Second)
	defer cancel()
	for st.NotBackingUp == nil && st.Upload.Index < st.BackupAsked && sleep.For(ctx, pollEvery) {
		if now, err := Ask(ctx, s, (*api.Client).Bucket); err == nil {
			st = now
		}
	}
	return st
}

func bucketTakeOverCommand(env Env) *cobra.Command {
	var despiteNewer bool
	takeOver := func(c *api.Client, ctx context.Context) (st api.BucketStatus, err error) {
		request := c.TakeOverBucket
		if despiteNewer {
			request = c.TakeOverDespiteNewer
		}
		st, err = request(ctx)
		// The comparison names newer blobs. If it takes long, a later status shows them.
		for end := time.Now().Add(10 * time.Second); err == nil && st.Compare.Index < st.CompareAsked && time.Now().Before(end) && sleep.For(ctx, pollEvery); {
			if now, err := c.Bucket(ctx); err == nil {
				now.Revived = st.Revived
				st = now
			}
		}
		return st, err
	}
	c := bucketPlanCommand(env, "take-over", "make this cluster the only writer of the backup location, for example after a restore", takeOver,
		func(st api.BucketStatus) []string {
			return []string{"make this cluster the owner of " + st.URL,
				"if the previous owner is still running, its backups will stop and this cluster may delete its cold files: never do this when testing a restore"}
		})
	c.Flags().BoolVar(&despiteNewer, "despite-newer", false, "continue even if a newer backup contains packages that this cluster never had; that backup stays in the backup location")
	c.Flags().SetAnnotation("despite-newer", OnlyTyped, []string{"true"})
	return c
}

func bucketDiscardCommand(env Env) *cobra.Command {
	var r api.DiscardBackupRequest
	discard := func(c *api.Client, ctx context.Context) (api.BucketStatus, error) { return c.DiscardBackup(ctx, r) }
	c := bucketPlanCommand(env, "discard BACKUP", "delete a backup that was kept during a take-over", discard, func(api.BucketStatus) []string {
		return []string{"delete the backup " + render.CleanLine(r.Key), "permanently lose the packages and files that exist only in this backup"}
	})
	c.Args, c.PreRun = Args(1, 1, "the name of a kept backup"), func(_ *cobra.Command, args []string) { r.Key = args[0] }
	c.Example = "  symkeep bucket discard catalog/20260131T120000Z.bak.zst --yes"
	return c
}

func bucketRemoveCommand(env Env) *cobra.Command {
	var r api.RemoveBucketRequest
	remove := func(c *api.Client, ctx context.Context) (api.BucketStatus, error) { return c.RemoveBucket(ctx, r) }
	c := bucketPlanCommand(env, "remove", "stop using the backup location without deleting its objects", remove, func(st api.BucketStatus) []string {
		plan := []string{"stop backing up to " + st.URL, "its objects are left in place, and future purges will not delete them"}
		if st.ReadOnly {
			plan = append(plan, "this cluster will not be able to take over that backup location later, so new backups will need another location or prefix")
		}
		if r.LoseFiles {
			plan = append(plan, "lose "+render.Count(st.OnlyCopies, "blob")+" stored only in the backup location: `symkeep package list --lost` will then list the packages to push again")
		}
		return plan
	})
	c.Flags().BoolVar(&r.LoseFiles, "lose-files", false, "remove a backup location that is permanently gone, giving up any files that are not stored on a node")
	return c
}

// bucketPlanCommand returns a command that needs --yes.
func bucketPlanCommand(env Env, name, short string, change bucketRequest, plan func(api.BucketStatus) []string) *cobra.Command {
	var yes bool
	c := newBucketCommand(env, name, short, func(ctx context.Context, s *Servers, _ []string) (api.BucketStatus, error) {
		st, err := Ask(ctx, s, (*api.Client).Bucket)
		if err != nil {
			return st, err
		}
		if st.URL == "" {
			return st, errmsg.New(nil, remedy.Say("set one with `symkeep bucket set`"), "no backup location is configured")
		}
		if env.PrintPlan(plan(st)...); !yes {
			return api.BucketStatus{}, ErrNeedsYes
		}
		return askLong(ctx, s, change)
	})
	YesFlag(c.Flags(), &yes)
	return c
}

// askLong is Ask for a request that may have to read a catalog in the bucket, or to upload over a slow link.
func askLong(ctx context.Context, s *Servers, request bucketRequest) (st api.BucketStatus, err error) {
	err = s.Try(ctx, time.Hour, func(ctx context.Context, c *api.Client) (_ bool, err error) {
		st, err = request(c, ctx)
		return true, err
	})
	return st, err
}
