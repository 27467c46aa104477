package report

import (
	"context"
	"errors"
	"time"

	"symkeep/internal/api"
	"symkeep/internal/render"
)

// retentionTimeout keeps a very large catalog from delaying the other checks.
const retentionTimeout = 10 * time.Second

// retentionFacts are the input of the retention check.
type retentionFacts struct {
	kept     *api.KeptPackages
	timedOut bool
}

func (r *Reporter) inspectRetention(ctx context.Context) (retentionFacts, error) {
	limited, cancel := context.WithTimeout(ctx, retentionTimeout)
	defer cancel()
	result, err := r.cfg.Retention.ShowRetentionTags(limited)
	if errors.Is(err, context.DeadlineExceeded) && ctx.Err() == nil {
		return retentionFacts{timedOut: true}, nil
	}
	return retentionFacts{kept: result.Kept}, err
}

func (in *inspection) retentionRules(l *checklist) string {
	if invalid := in.status.InvalidPinTags; len(invalid) > 0 {
		l.add(api.CheckWarning, "", render.CorrectPinTags, "%s", render.InvalidPinTags(invalid))
	}
	if kept := in.retention.kept; kept != nil {
		found, do := render.KeptFromRules(*kept)
		l.add(api.CheckWarning, "", do, "%s", found)
	}
	switch {
	case len(in.settings.Retention) == 0:
		return "there are no rules, so every package is kept"
	case in.retention.timedOut:
		return "" // nothing is known
	}
	return "no unusual amount is kept from the rules"
}
