package main

import (
	"context"
	"errors"
	"time"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/internal/render"
	"symkeep/internal/render/remedy"
	"symkeep/internal/store/bucket/source"
	"symkeep/node"
	"symkeep/node/offline"
	"symkeep/ops"
)

const logProgressEvery = 5 * time.Second

const replaceRestoreFrom = "replace --restore-from with --join, or this node will start a second cluster if it loses its data directory"

// runRestoredNode runs a node with --restore-from. It ignores the flag if the data directory belongs to a cluster, so that a service can
// restart with the same flags.
func runRestoredNode(ctx context.Context, url string, cfg node.Config) error {
	parsed, err := source.Parse(url)
	if err != nil {
		return ops.Usage("restore-from: %w", err)
	}
	if cfg.BootstrapExpect != 0 {
		cfg.BootstrapRestore, cfg.BootstrapRestoreFrom = true, parsed.String()
		return runRestoringFounder(ctx, url, cfg)
	}
	if len(cfg.Join) > 0 {
		return errmsg.New(ops.ErrUsage, remedy.Say("restore the first node only, and let the others join it, or add --bootstrap-expect on all nodes"),
			"--join and --restore-from cannot be used together")
	}
	if id, err := offline.ClusterOf(cfg.DataDir); err == nil {
		cfg.Logger.Warn("the data directory already belongs to a cluster, so --restore-from is ignored; "+replaceRestoreFrom, "cluster", id)
		return runNode(ctx, cfg)
	} else if !errors.Is(err, catalog.ErrNotFound) && !errors.Is(err, catalog.ErrConflict) {
		return err
	}
	if err := restoreNode(ctx, url, cfg); err != nil {
		return err
	}
	cfg.Logger.Warn("when the other nodes have joined, " + replaceRestoreFrom)
	return runNode(ctx, cfg)
}

// runRestoringFounder runs a node with both --restore-from and --bootstrap-expect. Only the node that would create the cluster restores it.
// That node doesn't respond to the others during the restore, so they keep waiting.
func runRestoringFounder(ctx context.Context, url string, cfg node.Config) error {
	if err := offline.AbandonRestore(cfg.DataDir); err != nil { // a cluster may have appeared since this node was chosen
		return err
	}
	if err := runNode(ctx, cfg); !errors.Is(err, node.ErrRestoreNeeded) {
		return err
	}
	if err := offline.PrepareUnused(cfg.DataDir); err != nil {
		return err
	}
	err := whileOffline(cfg.HTTPAddr, "this node is restoring the cluster from the backup location", func() error { return restoreNode(ctx, url, cfg) })
	if err != nil {
		return errors.Join(err, offline.AbandonRestore(cfg.DataDir)) // so that the node also starts without --restore-from
	}
	return runNode(ctx, cfg)
}

// restoreNode fills the data directory of a node from the bucket at url.
func restoreNode(ctx context.Context, url string, cfg node.Config) error {
	if !source.IsBucket(url) {
		return ops.Usage("restore-from: expected a bucket URL, or a backup directory that exists and is mounted")
	}
	log := cfg.Logger
	var logged time.Time
	r, err := offline.Restore(ctx, api.RestoreRequest{
		Source: url, DataDir: cfg.DataDir, Alarm: true,
		BucketCredentialsFile: cfg.BucketCredentialsFile, BucketRole: cfg.BucketRole, BucketCAFile: cfg.BucketCAFile, BucketPatience: api.RestorePatience,
		Progress: func(status string) {
			if time.Since(logged) >= logProgressEvery {
				logged = time.Now()
				log.Info("restoring", "status", status)
			}
		},
	}, log)
	if err != nil {
		return err
	}
	if r.Corrupt != "" {
		log.Error("restored a corrupt catalog, because the backup location has no intact one", "err", r.Corrupt)
	}
	for _, why := range r.Skipped {
		log.Error("newer backup skipped", "err", why)
	}
	for _, p := range r.LostPackages {
		log.Error("package exists only in a skipped backup, so push it again", "package", p.ID, "product", p.Product, "version", p.Version)
	}
	for _, p := range r.Incomplete {
		log.Error("package was purged after the backup, or its files are missing from the backup location", "package", p.ID, "product", p.Product, "version", p.Version)
	}
	for _, p := range r.Purged {
		log.Error("package was purged after the backup, and is served again", "package", p.ID, "product", p.Product, "version", p.Version)
	}
	if r.PurgesUnknown {
		log.Error("the purge list is unreadable, so purged packages may be served again")
	}
	if r.RetentionPaused {
		log.Warn(render.RetentionPaused + ": " + render.ResumeRetention)
	}
	for _, o := range r.Others {
		log.Error("a backup from a diverged copy of the cluster contains packages that were not restored", "key", o.Key, "packages", o.Count)
	}
	for _, k := range r.Kept {
		log.Warn("a backup kept during a takeover contains packages that were not restored", "key", k.Key, "packages", k.Packages)
	}
	if r.Blobs.Newer > 0 {
		log.Warn("the backup location contains blobs that are newer than the catalog; push those builds again", "blobs", r.Blobs.Newer, "key", r.Blobs.NewerKeys[0])
	}
	log.Info("restored; the backup location is read-only until you run `symkeep bucket take-over`", "key", r.Object, "packages", r.Packages, "incomplete", r.Packages-r.Servable)
	return nil
}
