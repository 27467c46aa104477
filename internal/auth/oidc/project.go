package oidc

import (
	"cmp"
	"errors"
	"strconv"

	"symkeep/internal/errmsg"
	"symkeep/internal/render/remedy"
)

// A Project has the numeric ID of a GitHub repository or a GitLab project, or neither. In a trust rule, it stands for an issuer and a claim.
type Project struct{ GitHub, GitLab string }

// A ciSystem identifies its projects by a number.
type ciSystem struct{ flag, issuer, claim, find string }

var (
	github = ciSystem{"github", "https://token.actions.githubusercontent.com", "repository_id", "look it up with `gh api repos/OWNER/NAME --jq .id`"}
	gitlab = ciSystem{"gitlab", "https://gitlab.com", "project_id", "it is shown on the project page"}
)

// Require adds the project's claim to claims. It returns issuer, or the public issuer of the CI system if that is empty.
func (p Project) Require(issuer string, claims map[string]string) (string, error) {
	system, id := github, p.GitHub
	switch {
	case p == Project{}:
		return issuer, nil
	case p.GitHub != "" && p.GitLab != "":
		return "", errors.New("--github and --gitlab cannot be used together")
	case p.GitLab != "":
		system, id = gitlab, p.GitLab
	}
	if _, err := strconv.ParseUint(id, 10, 63); err != nil {
		return "", errmsg.New(nil, remedy.Say("%s", system.find),
			"invalid --%s %q: expected the numeric project ID, because someone else could register the name later", system.flag, id)
	}
	claims[system.claim] = id
	return cmp.Or(issuer, system.issuer), nil
}
