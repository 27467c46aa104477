package notifications

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/node/internal/cluster"
	"symkeep/raftfsm"
)

// NotifyQueue lists the notifications that are not sent yet, and those that the leader has given up, at most limit of each.
func (s *Service) NotifyQueue(ctx context.Context, limit int) (api.NotifyQueue, error) {
	out := api.NotifyQueue{Notices: []api.QueuedNotice{}}
	if err := s.cfg.Leader.Joined(); err != nil {
		return out, err
	}
	byState := map[catalog.NoticeState][]catalog.Notice{}
	err := s.cfg.Catalog.EachUndelivered(ctx, func(x catalog.Notice) { byState[x.State] = append(byState[x.State], x) })
	if err != nil {
		return out, err
	}
	slices.Reverse(byState[catalog.NoticeDropped])
	for _, state := range []catalog.NoticeState{catalog.NoticePending, catalog.NoticeDropped} {
		list := byState[state]
		out.Total += len(list)
		for _, x := range list[:min(len(list), limit)] {
			out.Notices = append(out.Notices, s.describeNotice(x))
		}
	}
	out.More = out.Total > len(out.Notices)
	return out, nil
}

func (s *Service) describeNotice(x catalog.Notice) api.QueuedNotice {
	q := api.QueuedNotice{ID: x.Seq, State: x.State, About: "package", Package: x.Package, At: x.At, Attempts: x.Attempts, Error: x.Error}
	q.Told, q.GivenUp = splitTold(x)
	if x.Alarm != nil {
		q.About = fmt.Sprintf("alarm %s on %s", x.Alarm.Code, s.cfg.Members.NameOf(x.Alarm.Node))
	} else if len(x.Cleared) == 1 {
		a := x.Cleared[0]
		q.About = fmt.Sprintf("cleared alarm %s on %s", a.Code, cmp.Or(a.RemovedNode, s.cfg.Members.NameOf(a.Node)))
	} else if len(x.Cleared) > 1 {
		q.About = fmt.Sprintf("%d cleared alarms", len(x.Cleared))
	} else if p, err := s.cfg.Catalog.Package(x.Package); err == nil {
		q.About = p.Product + " " + p.Version
		if x.Kind == catalog.NoticeStatus {
			q.About = "commit status of " + q.About
		}
	}
	return q
}

// splitTold returns the targets that have a notice, and those for which it was given up.
func splitTold(n catalog.Notice) (told, givenUp []string) {
	for _, target := range n.Told {
		if name, isGivenUp := strings.CutPrefix(target, catalog.GivenUp); isGivenUp {
			givenUp = append(givenUp, name)
		} else {
			told = append(told, target)
		}
	}
	return told, givenUp
}

// RetryNotices makes the leader send notifications now: those with the given ids, or all that are pending or have failed.
func (s *Service) RetryNotices(ctx context.Context, r api.NotifyRetryRequest) (api.NotifyRetryResponse, error) {
	var out api.NotifyRetryResponse
	if err := s.cfg.Leader.Joined(); err != nil {
		return out, err
	}
	if len(r.IDs) == 0 {
		if err := s.cfg.Leader.ConfirmApplied(ctx); err != nil {
			return out, err
		}
		if err := s.cfg.Catalog.EachUndelivered(ctx, func(x catalog.Notice) { r.IDs = append(r.IDs, x.Seq) }); err != nil {
			return out, err
		}
	}
	for ids := range slices.Chunk(r.IDs, raftfsm.MaxRetried) {
		v, _, err := cluster.Value[raftfsm.RetryValue](s.cfg.Leader.Propose(ctx, raftfsm.RetryNotices{Seqs: ids}))
		if err != nil {
			return out, err
		}
		out.Retried += v.Retried
	}
	return out, nil
}
