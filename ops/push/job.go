package push

import (
	"context"
	"maps"
	"os"
	"os/user"
	"slices"

	"symkeep/internal/api"
	"symkeep/internal/api/pushinfo"
	"symkeep/internal/auth/oidc"
	"symkeep/internal/catalog"
	"symkeep/ops"
	"symkeep/ops/push/ci"
)

// CIJob returns the CI job that this process runs in.
func CIJob(lookup func(string) (string, bool)) ci.Job {
	return ci.Detect(ops.Getenv(lookup))
}

// JobToken finds the OIDC token of that job once a server asks who sends a request.
func JobToken(lookup func(string) (string, bool)) api.JobToken {
	return func(ctx context.Context) (string, error) {
		return oidc.JobToken(ctx, ops.Getenv(lookup))
	}
}

// ClientInfo is what servers are told about this process.
func ClientInfo(job ci.Job) api.ClientInfo {
	i := api.ClientInfo{Job: job.URL, Pipeline: job.Pipeline, JobName: job.Name, Run: job.Run}
	if u, err := user.Current(); err == nil {
		i.User = u.Username
	}
	i.Host, _ = os.Hostname()
	return i
}

// withCheckout returns a context whose requests also name the repository of a push, so that frames of crashes can link to it.
func withCheckout(ctx context.Context, job ci.Job, product string, labels map[string]string, lookup func(string) (string, bool)) context.Context {
	i := ClientInfo(job)
	i.Repository, i.Checkout = ci.Checkout(ctx, labels[catalog.LabelCommit])
	addUnlabeled(ctx, &i, product, labels, lookup)
	return api.WithClientInfo(ctx, i)
}

// CILabels returns a function that labels a push from its CI job and Git checkout.
func CILabels(lookup func(string) (string, bool)) func(context.Context, pushinfo.Push) map[string]string {
	return func(ctx context.Context, push pushinfo.Push) map[string]string {
		job := CIJob(lookup)
		job.FindHead(ctx, ops.Getenv(lookup))
		labels := map[string]string{}
		addJobLabels(labels, job)
		maps.Copy(labels, push.Labels)
		*push.Tags = addGitTag(ctx, labels, push, lookup)
		addUnlabeled(ctx, push.Client, push.Product, labels, lookup)
		return labels
	}
}

// addJobLabels adds the labels of a CI job to those of the command line, which take precedence. A label that
// no server accepts, or that is one too many, is left out: a push must not fail because of it.
func addJobLabels(labels map[string]string, job ci.Job) {
	found := job.Labels()
	for _, name := range slices.Sorted(maps.Keys(found)) {
		_, set := labels[name]
		if !set && len(labels) < catalog.MaxLabels && catalog.CheckText(name, found[name], catalog.MaxText) == nil {
			labels[name] = found[name]
		}
	}
}
