package oidc

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/url"
	"os/exec"
	"slices"
	"strings"
	"time"

	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/internal/render/remedy"
)

// Variables of a CI job that symkeep defines itself.
const (
	VarToken    = "SYMKEEP_ID_TOKEN"          // the token, for CI systems that put one into a variable
	VarAudience = "SYMKEEP_ID_TOKEN_AUDIENCE" // instead of Audience, for CI systems that are asked for a token
)

// jobTimeout bounds the request for a job's token. The agent of Buildkite tries several times.
const jobTimeout = 30 * time.Second

// ErrNoJob says that this process runs in no CI job that symkeep knows.
var ErrNoJob = errors.New("not running in a CI job")

// JobToken returns a new token of the CI job that this process runs in, or ErrNoJob. It asks the CI system where the
// environment says, and nobody else. Other errors say what to change in the job.
func JobToken(ctx context.Context, getenv func(string) string) (string, error) {
	env := func(name string) string { return strings.TrimSpace(getenv(name)) }
	audience := cmp.Or(env(VarAudience), Audience)
	ctx, cancel := context.WithTimeout(ctx, jobTimeout)
	defer cancel()
	switch {
	case env(VarToken) != "":
		return env(VarToken), nil
	case env("ACTIONS_ID_TOKEN_REQUEST_URL") != "":
		return githubToken(ctx, env("ACTIONS_ID_TOKEN_REQUEST_URL"), env("ACTIONS_ID_TOKEN_REQUEST_TOKEN"), audience)
	case env("GITEA_ACTIONS") != "": // it also sets GITHUB_ACTIONS
		return "", errmsg.New(nil, remedy.Say("create a token with `symkeep token create --role push-only LABEL`, store it as a secret, and pass it in SYMKEEP_TOKEN"),
			"this Gitea job has no OIDC token")
	case env("GITHUB_ACTIONS") != "":
		return "", errmsg.New(nil, remedy.Say("add `permissions: {id-token: write, contents: read}` to it (not available for pull requests from forks)"),
			"this GitHub job is not allowed to request an OIDC token")
	case env("GITLAB_CI") != "":
		return "", errmsg.New(nil, remedy.Say("add `id_tokens: {%s: {aud: %s}}` to it", VarToken, audience), "this GitLab job has no OIDC token")
	case env("BUILDKITE_JOB_ID") != "":
		return buildkiteToken(ctx, audience, env(varBuildkiteClaims))
	case env("SYSTEM_OIDCREQUESTURI") != "":
		return azureToken(ctx, env("SYSTEM_OIDCREQUESTURI"), env("SYSTEM_ACCESSTOKEN"))
	}
	return "", ErrNoJob
}

// githubToken asks GitHub, see "OpenID Connect reference" in its documentation.
func githubToken(ctx context.Context, at, secret, audience string) (string, error) {
	req, err := newTokenRequest(ctx, http.MethodGet, "ACTIONS_ID_TOKEN_REQUEST_URL", at, url.Values{"audience": {audience}})
	if err != nil {
		return "", err
	}
	return fetchToken(req, "GitHub", secret, "value")
}

// AzureAudience is the audience of all tokens from Azure Pipelines. A job cannot request another one.
const AzureAudience = "api://AzureADTokenExchange"

// DefaultAudience returns the audience that an issuer's tokens for symkeep have, unless a job requests another one.
func DefaultAudience(issuer string) string {
	if strings.HasPrefix(issuer, "https://vstoken.dev.azure.com/") {
		return AzureAudience
	}
	return Audience
}

// azureToken asks Azure DevOps, see "Oidctoken - Create" in its REST API reference. Without a service connection, the token
// describes the pipeline.
func azureToken(ctx context.Context, at, secret string) (string, error) {
	if secret == "" || strings.HasPrefix(secret, "$(") { // an unknown variable is not expanded
		return "", errmsg.New(nil, remedy.Say("add `env: {SYSTEM_ACCESSTOKEN: $(System.AccessToken)}` to the step, or set SYMKEEP_TOKEN"),
			"this Azure Pipelines job cannot request an OIDC token")
	}
	req, err := newTokenRequest(ctx, http.MethodPost, "SYSTEM_OIDCREQUESTURI", at, url.Values{"api-version": {"7.1"}})
	if err != nil {
		return "", err
	}
	req.Header.Set("Content-Type", "application/json")
	req.Header.Set("X-TFS-FedAuthRedirect", "Suppress") // status 401 instead of a login page
	return fetchToken(req, "Azure Pipelines", secret, "oidcToken")
}

// newTokenRequest returns a request for the URL at, which is the value of a variable, with more query parameters.
func newTokenRequest(ctx context.Context, method, variable, at string, params url.Values) (*http.Request, error) {
	u, err := url.Parse(at)
	if err != nil || CheckIssuer(at) != nil {
		return nil, fmt.Errorf("%s is %.80q, expected an https URL", variable, at)
	}
	q := u.Query()
	maps.Copy(q, params)
	u.RawQuery = q.Encode()
	return http.NewRequestWithContext(ctx, method, u.String(), nil)
}

// fetchToken sends a request to a CI system, and returns the token in a field of its JSON response.
func fetchToken(req *http.Request, system, secret, field string) (string, error) {
	req.Header.Set("Authorization", "Bearer "+secret)
	client := http.Client{CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }}
	resp, err := client.Do(req)
	if err != nil {
		if request, ok := errors.AsType[*url.Error](err); ok {
			err = request.Err // without the URL
		}
		return "", errmsg.Errorf(catalog.ErrUnavailable, "cannot get this %s job's OIDC token from %s: %v", system, req.URL.Host, err)
	}
	defer resp.Body.Close()
	var answer map[string]json.RawMessage
	err = json.NewDecoder(io.LimitReader(resp.Body, maxAnswer)).Decode(&answer)
	token := text(answer[field])
	switch {
	case resp.StatusCode >= 500 || resp.StatusCode == http.StatusTooManyRequests:
		return "", errmsg.Errorf(catalog.ErrUnavailable, "cannot get this %s job's OIDC token: %s returned %s", system, req.URL.Host, resp.Status)
	case resp.StatusCode != http.StatusOK || err != nil || token == "":
		return "", fmt.Errorf("cannot get this %s job's OIDC token: %s returned %s without a token", system, req.URL.Host, resp.Status)
	}
	return token, nil
}

// varBuildkiteClaims is the same as the flag --claim of the agent, but agents before 3.44 do not fail because of it.
const varBuildkiteClaims = "BUILDKITE_OIDC_TOKEN_CLAIMS"

// buildkiteToken asks the agent that runs the job. The token has the ids that rules need only on request: buildkite.com/docs,
// "buildkite-agent oidc". ofJob lists the optional claims that the job itself requests.
func buildkiteToken(ctx context.Context, audience, ofJob string) (string, error) {
	claims := append(splitList(ofJob), "organization_id", "pipeline_id")
	slices.Sort(claims)
	cmd := exec.CommandContext(ctx, "buildkite-agent", "oidc", "request-token", "--audience", audience)
	cmd.Env = append(cmd.Environ(), varBuildkiteClaims+"="+strings.Join(slices.Compact(claims), ","))
	out, err := cmd.Output()
	if err != nil {
		text := err.Error()
		if exit, ok := errors.AsType[*exec.ExitError](err); ok {
			text += ": " + strings.TrimSpace(string(exit.Stderr[max(0, len(exit.Stderr)-300):]))
		}
		return "", fmt.Errorf("`buildkite-agent oidc request-token`: %s", text)
	}
	return strings.TrimSpace(string(out)), nil
}

// splitList returns the words of a list that is separated by commas or blanks.
func splitList(list string) []string { return strings.Fields(strings.ReplaceAll(list, ",", " ")) }
