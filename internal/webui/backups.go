package webui

import (
	"slices"
	"strings"
	"time"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/internal/render"
	"symkeep/internal/render/remedy"
)

const backupsPath = "/ui/backups"

// A backupView describes the state of the backups, on their own page and on the Overview and Cluster pages.
type backupView struct {
	Problems []string     // each says what happened and what to do
	Failing  bool         // a problem is urgent, or has raised an alarm
	Last     string       // says when the last backup was made; empty if there are problems
	Restore  *restoreView // nil unless nodes still pull files from the backup location
}

// A restoreView is the progress of a restore. It counts no cold files, because they stay at the backup location.
type restoreView struct {
	Local, Files int    // Local files have a copy on at least one node
	Bytes        int64  // that running nodes lack, of all copies
	From         string // the backup location
	Unreachable  bool   // this node cannot read it
}

// A backupsView is the content of the Backups page.
type backupsView struct {
	backupView
	Location  *api.BucketStatus // nil if the cluster has none
	Saved     time.Time         // of the last complete `symkeep backup save`
	HasLeader bool

	IsUnconfigured bool // the cluster has never had any kind of backup, and has not tried to make one
}

func (u *UI) backups(r request) (*Page, error) {
	st, err := u.api.Cluster(r.Context())
	if err != nil {
		return nil, err
	}
	v := backupsView{backupView: newBackupView(st), Location: st.Bucket, Saved: st.FolderBackup.Completed, HasLeader: st.Leader != ""}
	allHaveAnswered := !slices.ContainsFunc(st.Nodes, func(n api.NodeStatus) bool { return !n.Running() })
	v.IsUnconfigured = st.Bucket == nil && st.FolderBackup.Begun.IsZero() && v.Saved.IsZero() && !v.Failing && allHaveAnswered
	if st.Bucket != nil && !v.HasLeader {
		v.Problems = append(v.Problems, "No backups are made while the cluster has no leader.\n"+sentence(remedy.StartMajority.With().Page()))
	}
	return &Page{Title: "Backups", Template: "backups", Content: v, Live: 5}, nil
}

// InDoubt reports whether the backup location may no longer contain what the cluster has stored there.
func (v backupsView) InDoubt() bool { return v.Location.Unreachable || v.Location.Missed > 0 }

// IsBackingUp reports whether a backup was requested and has not finished.
func (v backupsView) IsBackingUp() bool { return v.Location.Upload.Index < v.Location.BackupAsked }

// IsWorking reports whether a backup or a verification could start now.
func (v backupsView) IsWorking() bool {
	return v.HasLeader && !v.Location.Unreachable && v.Location.NotBackingUp == nil
}

// RestoreCommand returns the command that restores the newest backup on a new node.
func (v backupsView) RestoreCommand() string {
	source, credentials := "FILE", ""
	if b := v.Location; b != nil {
		source = render.CommandLine(b.URL)
		if !b.IsDirectory() {
			credentials = " --bucket-credentials-file FILE"
		}
	}
	return "symkeep backup restore " + source + " --data-dir DIR" + credentials
}

// Interval says how often the catalog is saved.
func (v backupsView) Interval() string {
	if every := v.Location.BackupEvery(); every > time.Hour {
		return inUnits(every, time.Hour, "hour")
	}
	return "hour"
}

func (u *UI) startBackup(r request) (outcome, error) {
	_, err := u.api.StartBucketBackup(r.Context())
	return outcome{Next: backupsPath}, err // the page shows the progress
}

func (u *UI) verifyBackup(r request) (outcome, error) {
	_, err := u.api.StartBucketProof(r.Context())
	return outcome{Next: backupsPath}, err
}

func isBackupAlarm(a catalog.Alarm) bool {
	switch a.Code {
	case catalog.AlarmBucket, catalog.AlarmBackupOld, catalog.AlarmNotBackingUp, catalog.AlarmDirectoryBackupOld, catalog.AlarmBackupDiskLow:
		return true
	}
	return false
}

func newBackupView(st api.ClusterStatus) backupView {
	v := backupView{Failing: slices.ContainsFunc(st.Alarms, isBackupAlarm), Restore: newRestoreView(st)}
	v.addAccessProblems(st)
	var last string
	if b := st.Bucket; b != nil {
		v.addFaults(*b)
		last = "the last backup was made " + relative(time.Duration(b.BackupAgeSeconds)*time.Second)
	} else {
		var do string
		last, do = render.FolderBackup(st, time.Now())
		if do != "" && len(v.Problems) == 0 {
			v.Problems = []string{sentence(last) + "\n" + sentence(do)}
		}
	}
	if i := slices.IndexFunc(st.Alarms, isBackupAlarm); i >= 0 && len(v.Problems) == 0 { // only its node may know the cause
		v.Problems = []string{sentence(st.Alarms[i].Text)}
	}
	if len(v.Problems) == 0 {
		v.Last = sentence(last)
	}
	return v
}

// addAccessProblems adds the reasons why nodes cannot use the backup location. Nodes with the same alarm share one.
func (v *backupView) addAccessProblems(st api.ClusterStatus) {
	var texts, quotes []string     // quotes has the alarms as BucketStatus.Problems lists them
	nodes := map[string][]string{} // by the text of the alarm
	for _, a := range st.Alarms {
		if a.Code != catalog.AlarmBucket {
			continue
		}
		if nodes[a.Text] == nil {
			texts = append(texts, a.Text)
		}
		nodes[a.Text] = append(nodes[a.Text], nodeName(st, a.Node))
		quotes = append(quotes, a.Text, "node "+nodeName(st, a.Node)+": "+a.Text)
	}
	stopped := ""
	if b := st.Bucket; b != nil {
		texts = append(texts, problemsWithoutAlarm(*b, quotes)...)
		if b.NotBackingUp != nil {
			stopped = b.NotBackingUp.String()
		}
	}
	for _, text := range texts {
		if text == stopped { // addFaults adds it
			continue
		}
		problem := alarmMessage(st, text)
		if names := nodes[text]; len(names) > 0 && len(names) < len(st.Nodes) {
			problem += " This was reported by " + strings.Join(names, ", ") + "."
		}
		v.Problems, v.Failing = append(v.Problems, problem), true
	}
}

// problemsWithoutAlarm returns the problems of the backup location that no alarm reports yet.
func problemsWithoutAlarm(b api.BucketStatus, alarms []string) []string {
	problems := slices.Clone(b.Problems)
	for _, a := range b.Advisories {
		problems = append(problems, a.Line())
	}
	if b.Unreachable && len(problems) == 0 {
		problems = append(problems, "this node cannot reach the backup location")
	}
	return slices.DeleteFunc(problems, func(problem string) bool { return slices.Contains(alarms, problem) })
}

// addFaults adds what is wrong with the backups themselves. It gives each piece of advice only once.
func (v *backupView) addFaults(b api.BucketStatus) {
	b.Problems = nil // addAccessProblems has added them
	b.Unchecked = b.Unchecked && len(v.Problems) == 0
	var advice []string
	for _, f := range render.BucketFaults(b) {
		problem := sentence(f.Found)
		if !slices.Contains(advice, f.Do) {
			problem += "\n" + sentence(f.Do)
			advice = append(advice, f.Do)
		}
		v.Problems = append(v.Problems, problem)
		v.Failing = v.Failing || f.Grave
	}
}

func newRestoreView(st api.ClusterStatus) *restoreView {
	b := st.Bucket
	if b == nil {
		return nil
	}
	v := &restoreView{Local: b.Blobs - b.OnlyCopies, Files: b.Blobs - b.ColdBlobs, From: b.URL, Unreachable: b.Unreachable}
	for _, n := range st.Nodes {
		v.Bytes += n.MissBytes
	}
	if v.Local < v.Files || b.ReadOnly && v.Bytes > 0 {
		return v
	}
	return nil
}
