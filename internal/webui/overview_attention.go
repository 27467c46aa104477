package webui

import (
	"cmp"
	"slices"
	"strings"

	"symkeep/internal/api"
	"symkeep/internal/render"
)

// attentionRows is the number of failures, and of misses, that the first page shows at once.
const attentionRows = 5

// attention has everything on the first page that somebody should act on.
type attention struct {
	Problems        []string // of the cluster
	Backup          backupView
	Failures        api.UnfixedFailures // those that need action
	OtherBuilds     api.UnfixedFailures // the rest, which is shown below
	OmittedFailures int                 // from both
	Misses          []ownMiss
	MoreMisses      bool
	NoRecipient     bool     // of alarms
	OpenAccess      string   // problem and remedy if the API undoes the tokens of debuggers
	Kept            string   // problem and remedy if tags or dependencies keep much from retention
	Unknown         []string // says which of these parts may be incomplete
}

// An ownMiss is a file of an own product that debuggers did not get.
type ownMiss struct {
	api.MissingSymbol
	Name Cell
	Why  string
}

// Any reports whether something needs attention.
func (a attention) Any() bool {
	return len(a.Problems)+len(a.Failures.Packages)+len(a.Failures.Releases)+len(a.Misses)+len(a.Unknown) > 0 || a.NoRecipient || a.OpenAccess != "" ||
		a.Kept != "" || len(a.Backup.Problems) > 0 || a.Backup.Restore != nil
}

// NewFailures returns the failures that the page shows at once.
func (a attention) NewFailures() []api.Failed {
	return a.Failures.Packages[:min(len(a.Failures.Packages), attentionRows)]
}

// OlderFailures returns the other failures.
func (a attention) OlderFailures() []api.Failed {
	return a.Failures.Packages[len(a.NewFailures()):]
}

// NewReleases returns the versions with new gaps that the page shows at once.
func (a attention) NewReleases() []api.ReleaseSummary {
	return a.Failures.Releases[:min(len(a.Failures.Releases), attentionRows)]
}

// OlderReleases returns the other versions with new gaps.
func (a attention) OlderReleases() []api.ReleaseSummary {
	return a.Failures.Releases[len(a.NewReleases()):]
}

func (a *attention) addBuilds(all api.UnfixedFailures) {
	list := map[bool]*api.UnfixedFailures{true: &a.Failures, false: &a.OtherBuilds}
	for _, p := range all.Packages {
		list[p.NeedsAction].Packages = append(list[p.NeedsAction].Packages, p)
	}
	for _, r := range all.Releases {
		list[r.NeedsAction].Releases = append(list[r.NeedsAction].Releases, r)
	}
	a.OmittedFailures = max(0, all.Total-len(all.Packages))
}

// OtherCount returns the number of entries in OtherBuilds.
func (a attention) OtherCount() int { return len(a.OtherBuilds.Packages) + len(a.OtherBuilds.Releases) }

func (a *attention) addCluster(st api.ClusterStatus) {
	if st.Replicating {
		st.Reasons = nil
	}
	a.Problems, a.Backup = slices.Concat(st.Reasons, otherAlarms(st)), newBackupView(st)
	if len(a.Problems) > attentionRows+1 {
		a.Problems = append(a.Problems[:attentionRows], "and "+render.Count(len(a.Problems)-attentionRows, "more problem"))
	}
	if found, do := st.Access.Gap(); found != "" {
		a.OpenAccess = sentence(found) + " " + sentence(do)
	}
}

// otherAlarms describes the alarms that leave the cluster healthy, except for those about backups. Nodes with the same alarm share a line.
func otherAlarms(st api.ClusterStatus) (lines []string) {
	nodes := map[string][]string{} // by the text of the alarm
	for _, alarm := range st.Alarms {
		if isReason := len(st.Reasons) > 0 && api.MakesUnhealthy(alarm.Code); !isReason && !isBackupAlarm(alarm) {
			nodes[alarm.Text] = append(nodes[alarm.Text], nodeName(st, alarm.Node))
		}
	}
	for _, alarm := range st.Alarms {
		if names := nodes[alarm.Text]; names != nil {
			slices.Sort(names)
			lines = append(lines, "alarm "+string(alarm.Code)+" on "+strings.Join(names, ", ")+": "+alarm.Text)
			delete(nodes, alarm.Text)
		}
	}
	return lines
}

func (a *attention) addMisses(all api.MissingSymbols) {
	for _, m := range all.Missing {
		switch l := missingLookup(m); {
		case m.Refusal != "": // that may be intended
		case m.Own && len(a.Misses) < attentionRows:
			a.Misses = append(a.Misses, ownMiss{m, l.module(), cmp.Or(l.reason(), m.Text)})
		case m.Own:
			a.MoreMisses = true
		}
	}
}

// addUnknown notes that a part of the page is missing. The rest is still of use, above all in an outage.
func (a *attention) addUnknown(what string, err error) {
	a.Unknown = append(a.Unknown, "this node cannot list "+what+": "+message(err))
}
