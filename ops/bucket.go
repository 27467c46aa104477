package ops

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/internal/render"
	"symkeep/internal/store/bucket"
)

func bucketCommand(env Env) *cobra.Command {
	c := Group("bucket", "back up to S3 or Azure Blob, and keep old files only there",
		bucketSetCommand(env), bucketStatusCommand(env), bucketBackupCommand(env), bucketCompareCommand(env), bucketTakeOverCommand(env), bucketRemoveCommand(env))
	c.Long = "With a bucket, the cluster copies each file there, and its catalog every hour. A push never waits\n" +
		"for the bucket. `symkeep backup restore` starts a new cluster from it."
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
			return errors.Join(err, p.Print(st, func(w io.Writer) error { return writeBucket(w, st) }))
		},
	}
	servers.Add(c.Flags())
	JSONFlag(c.Flags(), &p.JSON)
	return c
}

func bucketStatusCommand(env Env) *cobra.Command {
	return newBucketCommand(env, "status", "show the bucket and the age of the backup", func(ctx context.Context, s *Servers, _ []string) (api.BucketStatus, error) {
		return Ask(ctx, s, (*api.Client).Bucket)
	})
}

func bucketSetCommand(env Env) *cobra.Command {
	var r api.SetBucketRequest
	var keep string
	c := newBucketCommand(env, "set [URL]", "test a bucket from every node, and use it", func(ctx context.Context, s *Servers, args []string) (st api.BucketStatus, err error) {
		if len(args) > 0 {
			r.URL = args[0]
			if _, err := bucket.Parse(r.URL); err != nil { // a secret in it must not leave this machine
				return st, Usage("%s", catalog.Text(err))
			}
		} else if keep == "" && !r.AllowUnversioned {
			return st, Usage("wanted a URL such as s3://BUCKET/PREFIX, or --keep-local")
		}
		if keep != "" {
			var l lifetime
			if keep != "all" && (l.Set(keep) != nil || l.Duration == 0) {
				return st, Usage("--keep-local %.32q: wanted a time such as 30d or 12h, or all", keep)
			}
			r.KeepLocalMillis = new(l.Milliseconds())
		}
		return Send(ctx, s, (*api.Client).SetBucket, r)
	})
	c.Args = Args(0, 1, "at most one URL")
	c.Long = "URL is s3://BUCKET/PREFIX or azure://ACCOUNT/CONTAINER/PREFIX. Add ?endpoint=https://HOST for\n" +
		"another service, and for S3 region=NAME or style=path. The URL contains no secret: start each node\n" +
		"with --bucket-credentials-file or --bucket-role. Settings that you leave out keep their values."
	c.Example = "  symkeep bucket set 's3://acme-symbols/prod?region=eu-west-1'\n  symkeep bucket set --keep-local 30d"
	c.Flags().StringVar(&keep, "keep-local", "", "keep files on the nodes for this `TIME` after their last push, such as 30d, and then only in the bucket; all brings them back")
	c.Flags().BoolVar(&r.AllowUnversioned, "allow-unversioned", false, "accept --keep-local although the bucket has no versioning")
	AcceptYes(c.Flags())
	return c
}

func bucketBackupCommand(env Env) *cobra.Command {
	return bucketTaskCommand(env, "backup", "make a backup now, and wait until it is complete", (*api.Client).StartBucketBackup,
		func(st api.BucketStatus) (uint64, catalog.BucketRun) { return st.BackupAsked, st.Upload })
}

func bucketCompareCommand(env Env) *cobra.Command {
	return bucketTaskCommand(env, "compare", "compare the bucket with the catalog now, and verify a sample", (*api.Client).StartBucketCompare,
		func(st api.BucketStatus) (uint64, catalog.BucketRun) { return st.CompareAsked, st.Compare })
}

// bucketTaskCommand returns a command that starts a task of the leader, and waits for its result.
func bucketTaskCommand(env Env, name, short string, start bucketRequest, task func(api.BucketStatus) (asked uint64, last catalog.BucketRun)) *cobra.Command {
	var timeout Timeout
	c := newBucketCommand(env, name, short, func(ctx context.Context, s *Servers, _ []string) (st api.BucketStatus, err error) {
		if err := timeout.Check(); err != nil {
			return st, err
		}
		if st, err = Ask(ctx, s, start); err != nil {
			return st, err
		}
		asked, last := task(st)
		told := false
		err = timeout.Wait(ctx, func(ctx context.Context) (done bool, why string, err error) {
			if st, err = Ask(ctx, s, (*api.Client).Bucket); err == nil && st.URL == "" {
				err = errors.New("the bucket was removed")
			}
			if len(st.Problems) > 0 && !told {
				render.Wrap(env.Stderr, "waiting: ", st.Problems[0])
				told = true
			}
			_, last = task(st)
			return last.Index >= asked, "the cluster continues: see `symkeep bucket status`", err
		})
		if err == nil && last.Lost > 0 {
			err = fmt.Errorf("neither a running node nor the bucket has %s: see `symkeep package list --lost`", render.Count(last.Lost, "blob"))
		}
		return st, err
	})
	timeout.Add(c.Flags(), time.Hour)
	AcceptYes(c.Flags())
	return c
}

func bucketTakeOverCommand(env Env) *cobra.Command {
	return bucketPlanCommand(env, "take-over", "let a restored cluster write to the bucket", (*api.Client).TakeOverBucket,
		func(st api.BucketStatus) []string {
			return []string{"make this cluster the owner of " + st.URL,
				"if the former owner still runs, its backups stop, and this cluster may delete its cold files: never do this in a drill"}
		})
}

func bucketRemoveCommand(env Env) *cobra.Command {
	var r api.RemoveBucketRequest
	remove := func(c *api.Client, ctx context.Context) (api.BucketStatus, error) { return c.RemoveBucket(ctx, r) }
	c := bucketPlanCommand(env, "remove", "stop using the bucket, and leave its objects", remove, func(st api.BucketStatus) []string {
		plan := []string{"stop the backups to " + st.URL, "its objects stay, and purges no longer reach them"}
		if st.ReadOnly {
			plan = append(plan, "this cluster can never take that bucket over afterwards, so new backups need another bucket or prefix")
		}
		if r.LoseFiles {
			plan = append(plan, "lose "+render.Count(st.OnlyCopies, "blob")+" that only the bucket has: afterwards `symkeep package list --lost` names the packages to push again")
		}
		return plan
	})
	c.Flags().BoolVar(&r.LoseFiles, "lose-files", false, "remove a bucket that is gone for good, and lose the files that no node has")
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
			return st, errors.New("the cluster has no bucket")
		}
		if env.PrintPlan(plan(st)...); !yes {
			return api.BucketStatus{}, ErrNeedsYes
		}
		return Ask(ctx, s, change)
	})
	YesFlag(c.Flags(), &yes)
	return c
}

func writeBucket(w io.Writer, st api.BucketStatus) (err error) {
	if st.URL == "" {
		return render.Wrap(w, "", "the cluster has no bucket: `symkeep bucket set URL` starts backups")
	}
	row := func(name string, parts ...string) {
		err = errors.Join(err, render.Wrap(w, fmt.Sprintf("%-12s", name), strings.Join(parts, ", ")))
	}
	row("bucket", st.URL)
	row("versioning", map[bool]string{true: "on", false: "off, so a deleted object is gone for good"}[st.Versioned])
	switch {
	case st.ReadOnly:
		row("backup", st.BackupText()+": unless this is a drill, run `symkeep bucket take-over`")
	case st.Backup.At.IsZero():
		row("backup", st.BackupText())
	default:
		row("backup", st.BackupText(), st.Backup.Key)
	}
	row("copied", render.Count(st.Blobs, "blob"), render.Size(st.Bytes))
	if st.Waiting > 0 {
		row("waiting", render.Count(st.Waiting, "blob"), "pushed up to "+render.Duration(time.Duration(st.WaitingSeconds+1)*time.Second)+" ago")
	}
	switch {
	case st.KeepLocalMillis > 0:
		row("cold", render.Count(st.ColdBlobs, "blob"), render.Size(st.ColdBytes), "after "+render.Duration(time.Duration(st.KeepLocalMillis)*time.Millisecond)+" on the nodes")
	case st.OnlyCopies > 0:
		row("cold", "off", "the nodes still have to fetch "+render.Count(st.OnlyCopies, "blob"))
	case len(st.Problems) > 0: // blobs may be lost
		row("cold", "off")
	default:
		row("cold", "off", "the nodes have all blobs")
	}
	if c := st.Compare; !c.At.IsZero() {
		row("compared", fmt.Sprintf("%s: %s, %d read, %d missing or damaged, %d deleted, %d unknown",
			render.Stamp(c.At), render.Count(c.Listed, "object"), c.Sampled, c.Bad, c.Deleted, c.Unknown))
	}
	if st.Upload.Lost > 0 {
		row("problem", "the newest catalog is no complete backup, because it lacks "+render.Count(st.Upload.Lost, "lost blob"))
	}
	for _, p := range st.Problems {
		row("problem", p)
	}
	return err
}
