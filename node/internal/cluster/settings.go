package cluster

import (
	"context"
	"errors"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/raftfsm"
)

// ChangeSettings commits the command that plan derives from a section of the local catalog's settings. If someone changes the section
// in the meantime, it calls plan again, so neither change is lost. Therefore, plan must have no effect that can't be repeated. If plan
// returns no command, nothing is committed.
//
// If ctx contains a revision from the client (see api.WithRevision), the change is refused unless that revision is current.
func ChangeSettings(ctx context.Context, c Client, fsm *raftfsm.FSM, section catalog.Section, plan func() (raftfsm.Command, error)) (raftfsm.Result, error) {
	for {
		base, err := BaseRevision(ctx, c, fsm, section)
		if err != nil {
			return raftfsm.Result{}, err
		}
		cmd, err := plan()
		if err != nil || cmd == nil {
			return raftfsm.Result{}, err
		}
		res, err := c.ProposeBasedOn(ctx, cmd, base)
		if !errors.Is(err, catalog.ErrOutdated) || ctx.Err() != nil {
			return res, err
		}
	}
}

// BaseRevision brings the local catalog up to date, and returns the revision of a section for Client.ProposeBasedOn. It returns an
// error if ctx contains another revision. Only a change that can't be planned twice needs this instead of ChangeSettings.
func BaseRevision(ctx context.Context, c Client, fsm *raftfsm.FSM, section catalog.Section) (catalog.Revision, error) {
	seen := api.RevisionOf(ctx)
	if seen != "" && seen.Section() != section {
		return "", errmsg.Errorf(catalog.ErrInvalid, "revision %.60q: expected a revision of the %s settings", seen, section)
	}
	if err := c.ConfirmApplied(ctx); err != nil {
		return "", err
	}
	if seen != "" {
		return seen, CheckRevision(fsm, seen)
	}
	return fsm.Revision(section)
}

// CheckRevision returns an error that wraps catalog.ErrOutdated unless base is a current revision of the local catalog.
func CheckRevision(fsm *raftfsm.FSM, base catalog.Revision) error {
	current, err := fsm.Revision(base.Section())
	if err == nil && current != base {
		return errmsg.Errorf(catalog.ErrOutdated, "someone else has changed the %s settings in the meantime, so nothing was saved", base.Section())
	}
	return err
}

// Revisions returns the current revision of every section. It reads only the local catalog, so it also works without a leader.
func Revisions(fsm *raftfsm.FSM) (api.Revisions, error) {
	out := api.Revisions{Revisions: map[catalog.Section]catalog.Revision{}}
	for _, section := range catalog.Sections {
		revision, err := fsm.Revision(section)
		if err != nil {
			return out, err
		}
		out.Revisions[section] = revision
	}
	return out, nil
}
