package api

import (
	"context"
	"net/url"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"
)

// HeaderClient is the header in which a client describes itself, in the form of ClientInfo.Header.
const HeaderClient = "X-Symkeep-Client"

// Limits of a ClientInfo, in bytes. In the header a text may be three times as long, if every byte is escaped.
const (
	maxClientName = 255  // user and host
	maxClientJob  = 1000 // the URL of a job
)

// maxClientHeader is the length of the longest header that ClientInfo.Header returns, or a little more.
const maxClientHeader = 3*(2*maxClientName+maxClientJob) + 100

// ClientInfo describes a client. The server records it, but cannot verify it.
type ClientInfo struct {
	User string
	Host string
	Job  string // URL of the CI job, http or https

	Pipeline int64 // id of the job's pipeline on GitLab, or 0

	Repository, Checkout string // as in catalog.Origin

	JobName, Run string // as in catalog.Origin
	Commit       string // as in catalog.Origin

	Branch, DefaultBranch string // as in catalog.Origin
	Proposed              bool   // as in catalog.Origin
}

// Header returns the value of HeaderClient: the fields as a query string in ASCII. It is empty if all fields
// are.
func (i ClientInfo) Header() string {
	v := url.Values{}
	i = i.clean()
	for name, text := range map[string]string{"user": i.User, "host": i.Host, "job": i.Job, "repository": i.Repository, "checkout": i.Checkout,
		"job_name": i.JobName, "run": i.Run, "commit": i.Commit, "branch": i.Branch, "default_branch": i.DefaultBranch} {
		if text != "" {
			v.Set(name, text)
		}
	}
	if i.Pipeline != 0 {
		v.Set("pipeline", strconv.FormatInt(i.Pipeline, 10))
	}
	if i.Proposed {
		v.Set("proposed", "1")
	}
	return v.Encode()
}

// ParseClientInfo parses the value of HeaderClient. It never fails: fields that are not valid become empty.
// The others are one line of printable text each, which catalog.Origin accepts.
func ParseClientInfo(header string) ClientInfo {
	if len(header) > maxClientHeader {
		return ClientInfo{}
	}
	v, _ := url.ParseQuery(header) // returns the valid fields even after an error
	pipeline, _ := strconv.ParseInt(v.Get("pipeline"), 10, 64)
	return ClientInfo{User: v.Get("user"), Host: v.Get("host"), Job: v.Get("job"), Pipeline: pipeline,
		Repository: v.Get("repository"), Checkout: v.Get("checkout"), JobName: v.Get("job_name"), Run: v.Get("run"), Commit: v.Get("commit"),
		Branch: v.Get("branch"), DefaultBranch: v.Get("default_branch"), Proposed: v.Get("proposed") == "1"}.clean()
}

func (i ClientInfo) clean() ClientInfo {
	return ClientInfo{User: cleanName(i.User), Host: cleanName(i.Host), Job: cleanJob(i.Job), Pipeline: max(i.Pipeline, 0),
		Repository: cleanJob(i.Repository), Checkout: cleanName(i.Checkout), JobName: cleanName(i.JobName), Run: cleanName(i.Run),
		Commit: cleanName(i.Commit), Branch: cleanName(i.Branch), DefaultBranch: cleanName(i.DefaultBranch), Proposed: i.Proposed}
}

// cleanName returns a text as one line of at most maxClientName bytes.
func cleanName(s string) string {
	s = strings.Map(func(r rune) rune {
		if r == utf8.RuneError || !unicode.IsPrint(r) {
			return ' '
		}
		return r
	}, s[:min(len(s), 4*maxClientName)])
	s = strings.Join(strings.Fields(s), " ")
	for len(s) > maxClientName {
		_, n := utf8.DecodeLastRuneInString(s)
		s = s[:len(s)-n]
	}
	return strings.TrimSpace(s)
}

// cleanJob returns a URL that people can open, without a password. It returns an empty text if the URL is too
// long, because a shortened URL would not work.
func cleanJob(s string) string {
	u, err := url.Parse(strings.TrimSpace(s))
	if err != nil || u.Host == "" || (u.Scheme != "http" && u.Scheme != "https") {
		return ""
	}
	u.User = nil
	s = u.String()
	unreadable := func(r rune) bool { return r == ' ' || r == utf8.RuneError || !unicode.IsPrint(r) }
	if len(s) > maxClientJob || strings.ContainsFunc(s, unreadable) {
		return ""
	}
	return s
}

type clientInfoKey struct{}

// WithClientInfo returns a context whose requests contain i. Requests between nodes do not.
func WithClientInfo(ctx context.Context, i ClientInfo) context.Context {
	return context.WithValue(ctx, clientInfoKey{}, i.Header())
}

// ClientInfoOf returns the value of WithClientInfo, or the zero value.
func ClientInfoOf(ctx context.Context) ClientInfo { return ParseClientInfo(clientInfo(ctx)) }

// clientInfo returns the header for a request of ctx, or "".
func clientInfo(ctx context.Context) string {
	s, _ := ctx.Value(clientInfoKey{}).(string)
	return s
}
