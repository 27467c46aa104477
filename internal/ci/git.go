package ci

import (
	"cmp"
	"context"
	"net/url"
	"os/exec"
	"strings"
	"time"
)

const gitTimeout = 5 * time.Second

// FindAuthor sets Author by the Git checkout in the current directory, unless the CI system named it. Without Git, a
// checkout or the commit it stays empty.
func (j *Job) FindAuthor(ctx context.Context) {
	for _, commit := range []string{cmp.Or(j.Head, j.Commit), "HEAD"} {
		if j.Author == "" && commit != "" && !strings.HasPrefix(commit, "-") {
			j.Author = authorOf(ctx, commit)
		}
	}
}

func authorOf(ctx context.Context, commit string) string {
	ctx, cancel := context.WithTimeout(ctx, gitTimeout)
	defer cancel()
	cmd := exec.CommandContext(ctx, "git", "--no-pager", "-c", "log.showSignature=false", "log", "-1", "--format=%ae", commit, "--")
	cmd.WaitDelay = time.Second
	out, err := cmd.Output()
	if err != nil {
		return ""
	}
	return strings.TrimSpace(string(out))
}

// address returns a@example.org of "Ann <a@example.org>".
func address(author string) string {
	_, addr, _ := strings.Cut(author, "<")
	addr, _, _ = strings.Cut(addr, ">")
	return addr
}

// repoOf returns the path of a repository by the URL of its remote, such as git@github.com:example/app.git.
func repoOf(remote string) string {
	path := ""
	if u, err := url.Parse(remote); err == nil && u.Host != "" {
		path = u.Path
	} else if host, p, ok := strings.Cut(remote, ":"); ok && !strings.Contains(host, "/") {
		path = p
	}
	return strings.TrimSuffix(strings.Trim(path, "/"), ".git")
}
