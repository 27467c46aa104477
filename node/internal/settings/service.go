// Package settings shows all settings of the cluster as one YAML file, and makes the cluster match such a file.
//
// It has no checks of its own for the values. It converts each section to the request of the corresponding command, and calls the part
// that owns the setting. One Raft command then saves all changes, on the condition that nobody has changed a setting in the meantime.
//
// To add a setting, give it a field in file, fill that in fileOf, and read it in the section's method of planner. A new section also
// needs a comment in help, a row in readSections and a case in addToCommand. TestFileIsComplete and TestSectionsAreComplete fail if the
// file lacks a stored setting, so add the setting to randomSettings in package node to test the rest.
package settings

import (
	"context"
	"fmt"
	"log/slog"
	"strings"

	"symkeep/internal/api"
	"symkeep/internal/auth/access"
	"symkeep/internal/auth/audit"
	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/internal/render/remedy"
	"symkeep/node/internal/bucketbackup"
	"symkeep/node/internal/cluster"
	"symkeep/node/internal/packages/retention"
	"symkeep/node/internal/serve/upstream"
	"symkeep/node/internal/tokens"
	"symkeep/raftfsm"
)

// A Service implements apiv1.SettingsFiles. It is safe for concurrent use.
type Service struct {
	Catalog *raftfsm.FSM
	Cluster cluster.Client
	Logger  *slog.Logger
	// AwaitVisible returns when every node has applied a log entry, or has stopped serving.
	AwaitVisible func(ctx context.Context, index uint64) (expired []string)

	Tokens    *tokens.Registry
	Retention *retention.Service
	Upstreams upstream.Settings
	Backups   *bucketbackup.Service
}

// A state has everything that a file describes.
type state struct {
	catalog.Settings
	trust       map[string]catalog.JobRule // by ID
	upstreams   []catalog.Upstream
	publicNames catalog.PublicNames
	bucket      catalog.Bucket
}

// ShowSettings returns the current settings. It needs a leader, because an outdated file would undo changes when it is applied.
func (s *Service) ShowSettings(ctx context.Context) (api.SettingsFile, error) {
	if err := s.Cluster.ConfirmApplied(ctx); err != nil {
		return api.SettingsFile{}, err
	}
	now, err := s.read()
	if err != nil {
		return api.SettingsFile{}, err
	}
	return api.SettingsFile{YAML: commented(now)}, nil
}

// read returns the settings as they were at one moment.
func (s *Service) read() (now state, err error) {
	for {
		before, err := s.Catalog.Revision(catalog.SectionAll)
		if err != nil {
			return now, err
		}
		now = state{Settings: s.Catalog.Settings(), upstreams: s.Catalog.Upstreams(), publicNames: s.Catalog.PublicNames(), bucket: s.Catalog.Bucket()}
		if now.trust, err = s.Catalog.JobRules(); err != nil {
			return now, err
		}
		if after, err := s.Catalog.Revision(catalog.SectionAll); err != nil || after == before {
			return now, err
		}
	}
}

// PreviewSettings checks a file, and returns how the cluster differs from it.
func (s *Service) PreviewSettings(ctx context.Context, r api.SettingsRequest) (api.SettingsChanges, error) {
	if err := s.Cluster.ConfirmApplied(ctx); err != nil {
		return api.SettingsChanges{}, err
	}
	p, err := s.plan(ctx, r.YAML)
	if err != nil {
		return api.SettingsChanges{}, err
	}
	return p.SettingsChanges, nil
}

// ApplySettings makes the cluster match a file. It changes nothing if the file has a mistake, or an effect that r doesn't confirm.
func (s *Service) ApplySettings(ctx context.Context, r api.SettingsRequest) (api.SettingsChanges, error) {
	var current, proposed *plan
	result, err := cluster.ChangeSettings(ctx, s.Cluster, s.Catalog, catalog.SectionAll, func() (_ raftfsm.Command, err error) {
		if current, err = s.plan(ctx, r.YAML); err != nil || len(current.Changes) == 0 {
			return nil, err
		}
		if err := s.prepare(ctx, current, r); err != nil {
			return nil, err
		}
		proposed = current
		return current.command, nil
	})
	if err != nil {
		return api.SettingsChanges{}, err
	}
	if proposed == nil {
		return current.SettingsChanges, nil
	}
	// If the last plan is empty, the command was probably committed by a leader that failed before it could respond.
	s.record(ctx, proposed)
	s.AwaitVisible(ctx, max(result.Index, s.Catalog.AppliedIndex()))
	proposed.Applied = true
	if proposed.command.Bucket != nil {
		_, err = s.Backups.ClearExpiry(ctx)
	}
	return proposed.SettingsChanges, err
}

// prepare makes the last checks of a plan that is about to be committed. The bucket comes last, because its test claims it.
func (s *Service) prepare(ctx context.Context, p *plan, r api.SettingsRequest) (err error) {
	if p.NeedConfirmation() && !r.Confirmed {
		return errmsg.New(catalog.ErrConflict, remedy.Say("review them with `symkeep settings apply --dry-run`, and add --yes"),
			"nothing was changed, because the file has effects that need a confirmation")
	}
	if p.command.Bucket == nil {
		return nil
	}
	if *p.command.Bucket, err = s.Backups.TestWanted(ctx, *p.command.Bucket); err != nil {
		return fmt.Errorf("line %d: %w", p.lines.Of("bucket"), err)
	}
	return nil
}

// record describes a committed plan in the logs.
func (s *Service) record(ctx context.Context, p *plan) {
	var names []string
	for _, change := range p.Changes {
		names = append(names, change.Section)
	}
	sections := strings.Join(names, ", ")
	s.Logger.Info("settings file applied", "sections", sections, "by", access.CallerOf(ctx).Origin.String())
	audit.Describe(ctx, "applied a settings file (%s)", sections)
	for _, change := range p.Changes {
		audit.DescribeSetting(ctx, change.Section, strings.Join(change.Removed, "; "), strings.Join(change.Added, "; "))
	}
	for _, id := range p.command.RemoveRules {
		audit.RuleRemoved(ctx, id)
	}
	for _, put := range p.command.PutRules {
		audit.RuleAdded(ctx, put.ID)
	}
	for _, t := range p.revoked {
		audit.TokenRevoked(ctx, t.ID())
	}
}
