package report

import (
	"context"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/collectors"

	"symkeep/internal/api/health"
	"symkeep/internal/catalog"
	"symkeep/internal/store/blobstore"
)

// nodeMetrics are gauges that read their values at each scrape.
type nodeMetrics struct {
	r     *Reporter
	descs map[string]*prometheus.Desc
	red   redBuilds
}

// RegisterMetrics adds the metrics of this node and of the cluster.
func (r *Reporter) RegisterMetrics(metrics *prometheus.Registry) {
	m := &nodeMetrics{r: r, descs: map[string]*prometheus.Desc{}, red: redBuilds{count: r.cfg.Releases.CountRed}}
	for name, help := range map[string]string{
		"symkeep_raft_term":         "Current Raft term.",
		"symkeep_raft_leader":       "1 if this node is the Raft leader, otherwise 0.",
		"symkeep_raft_commit_index": "Latest log index that this node knows to be committed.",
		"symkeep_applied_index":     "Index of the last Raft log entry applied to this node's catalog.",
		"symkeep_members":           "Number of cluster members.",
		"symkeep_blobs":             "Number of blobs stored on this node.",
		"symkeep_blob_bytes":        "Compressed size of the blobs on this node, in bytes.",
		"symkeep_blobs_missing":     "Blobs assigned to this node that it has not replicated yet.",
		"symkeep_blobs_referenced":  "Blobs in the cluster that are referenced by a package.",
		"symkeep_blobs_under":       "Referenced blobs with too few replicas.",
		"symkeep_blobs_lost":        "Referenced blobs with no replica on a running node.",
		"symkeep_notices_pending":   "Notifications waiting to be sent.",
		"symkeep_disk_used_ratio":   "Fraction of the data file system that is used or reserved.",
		"symkeep_replication_queue": "Blobs waiting to be fetched, compared or removed.",
		"symkeep_uploads_staged":    "Uploads that are staged on this node.",
		"symkeep_packages_by_state": "Packages in the cluster, by state.",
		"symkeep_cache_bytes":       "Size of the disk cache for decompressed blobs, in bytes.",
		"symkeep_disk_level":        "1 for the current usage level of the data file system, 0 for the other levels.",
		"symkeep_disk_avail_bytes":  "Bytes available on the data file system.",
		"symkeep_fsync_p99_seconds": "99th percentile of the time to write and fsync a small file over the last few minutes.",
		"symkeep_alarms":            "Active alarms in the cluster, by code.",
		"symkeep_local_alarms":      "Active alarms on this node, by code.",
		"symkeep_quarantined":       "Corrupt replicas in quarantine on this node.",
		"symkeep_quarantined_bytes": "Size of the corrupt replicas in quarantine, in bytes.",
		"symkeep_applied_lag":       "Committed log entries that this node has not applied yet.",
		"symkeep_ballast_bytes":     "Disk space reserved for the Raft log, in bytes.",
		"symkeep_push_ready":        "1 if this node accepts pushes, as reported by /readyz?for=ingest.",
		"symkeep_tls_cert_expiry":   "Expiration time of the --tls-cert certificate, as a Unix timestamp.",

		"symkeep_backup_age_seconds": "Age of the latest complete backup in the bucket, or the time since the bucket was configured if there is no backup yet.",
		"symkeep_bucket_bytes":       "Compressed size of the referenced blobs in the bucket, in bytes.",
		"symkeep_bucket_cold_bytes":  "Compressed size of the cold blobs, which are stored only in the bucket, in bytes.",
		"symkeep_bucket_waiting":     "Referenced blobs waiting to be uploaded to the bucket.",

		"symkeep_backup_disk_bytes":         "Size of the backup directory's file system, in bytes.",
		"symkeep_backup_disk_free_bytes":    "Free space in the backup directory, including the reserve, in bytes.",
		"symkeep_backup_disk_reserve_bytes": "Free space at which new files are no longer copied to the backup directory, in bytes.",

		"symkeep_builds_need_action": "Versions that the Overview page shows in red, because a release or the main branch has a failed push or a gap.",

		"symkeep_directory_backup_age_seconds": "Time since the last complete `symkeep backup save`. Absent before the first one. A node may learn of a backup 10 minutes late.",
	} {
		var labels []string
		switch name {
		case "symkeep_packages_by_state":
			labels = []string{"state"}
		case "symkeep_disk_level":
			labels = []string{"level"}
		case "symkeep_alarms", "symkeep_local_alarms":
			labels = []string{"code"}
		}
		m.descs[name] = prometheus.NewDesc(name, help, labels, nil)
	}
	metrics.MustRegister(m, collectors.NewGoCollector(), collectors.NewProcessCollector(collectors.ProcessCollectorOpts{}))
}

// Describe implements prometheus.Collector.
func (m *nodeMetrics) Describe(ch chan<- *prometheus.Desc) {
	for _, d := range m.descs {
		ch <- d
	}
}

// Collect implements prometheus.Collector.
func (m *nodeMetrics) Collect(ch chan<- prometheus.Metric) {
	r := m.r
	set := func(name string, v float64, labels ...string) {
		ch <- prometheus.MustNewConstMetric(m.descs[name], prometheus.GaugeValue, v, labels...)
	}
	set("symkeep_applied_index", float64(r.fsm.AppliedIndex()))
	set("symkeep_members", float64(len(r.members.All())))
	if c := r.leader.Raft(); c != nil {
		set("symkeep_raft_term", float64(c.CurrentTerm()))
		set("symkeep_raft_commit_index", float64(c.CommitIndex()))
		set("symkeep_applied_lag", max(0, float64(c.CommitIndex())-float64(c.AppliedIndex())))
	}
	leads := 0.0
	if r.leader.Leads() {
		leads = 1
	}
	set("symkeep_raft_leader", leads)
	if blobs, bytes, err := r.cfg.Blobs.Totals(); err == nil {
		set("symkeep_blobs", float64(blobs))
		set("symkeep_blob_bytes", float64(bytes))
	}
	if st, err := r.cfg.Replicator.Status(); err == nil {
		set("symkeep_blobs_missing", float64(st.Missing))
		set("symkeep_replication_queue", float64(st.Queue))
	}
	if builds, isKnown := m.red.value(); isKnown {
		set("symkeep_builds_need_action", float64(builds))
	}
	m.collectDisk(set)
	m.collectBucket(set)
	m.collectDirectoryBackup(set)
	counts := r.fsm.Counts()
	set("symkeep_blobs_referenced", float64(counts.Blobs))
	lost, err := r.lostBlobs(context.Background())
	if err == nil {
		set("symkeep_blobs_lost", float64(lost.Needed))
	}
	_, under := r.fsm.UnderReplicated(r.cfg.Membership.CopiesWithout(), lost.Deleted)
	set("symkeep_blobs_under", float64(under))
	ready := 1.0
	for _, c := range r.Ready(context.Background(), health.ForIngest) {
		if c.Err != nil {
			ready = 0
		}
	}
	set("symkeep_push_ready", ready)
	set("symkeep_notices_pending", float64(counts.PendingNotices))
	for state, k := range counts.Packages {
		set("symkeep_packages_by_state", float64(k), string(state))
	}
	set("symkeep_uploads_staged", float64(r.cfg.Ingester.Sessions()))
	set("symkeep_cache_bytes", float64(r.cfg.Cache.Bytes()))
	if r.cfg.Certificate != nil {
		set("symkeep_tls_cert_expiry", float64(r.cfg.Certificate.Expires().Unix()))
	}
}

// collectDisk sends the metrics of the disks and of the alarms.
func (m *nodeMetrics) collectDisk(set func(name string, v float64, labels ...string)) {
	r := m.r
	disk := r.cfg.Disk.Status()
	set("symkeep_disk_used_ratio", disk.Share)
	set("symkeep_disk_avail_bytes", float64(disk.Avail))
	for _, l := range blobstore.Levels {
		is := 0.0
		if string(l) == disk.Level {
			is = 1
		}
		set("symkeep_disk_level", is, string(l))
	}
	set("symkeep_fsync_p99_seconds", r.cfg.Disk.P99().Seconds())
	set("symkeep_ballast_bytes", float64(r.cfg.Disk.Reserve()))
	if k, bytes, err := r.cfg.Blobs.Quarantined(); err == nil {
		set("symkeep_quarantined", float64(k))
		set("symkeep_quarantined_bytes", float64(bytes))
	}
	for name, alarms := range map[string][]catalog.Alarm{"symkeep_alarms": r.fsm.Alarms(), "symkeep_local_alarms": r.cfg.Alarms.Current()} {
		codes := map[catalog.AlarmCode]int{}
		for _, a := range alarms {
			codes[a.Code]++
		}
		for code, k := range codes {
			set(name, float64(k), string(code))
		}
	}
}
