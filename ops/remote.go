package ops

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/pflag"

	"symkeep/internal/api"
	"symkeep/internal/sys/lazyre"
)

// AnswerTimeout bounds one request; a leader may have to be elected first.
const AnswerTimeout = 30 * time.Second

// viewTimeout bounds a request for the state of the cluster, for which no leader
// is needed: a server that hangs must not keep the next one from being asked.
const viewTimeout = 8 * time.Second

// A remote is the flags by which commands reach a cluster.
type remote struct {
	Servers
	json bool
}

func (r *remote) flags(f *pflag.FlagSet) {
	r.Servers.Add(f)
	JSONFlag(f, &r.json)
}

// localFlags is flags for commands that the owner of a node's data directory may use without a token.
func (r *remote) localFlags(f *pflag.FlagSet) {
	r.flags(f)
	r.AddDataDir(f)
}

// Dial returns a client without a token for each URL. Programs that embed package agent use it to get its servers, so it is a part of
// the public Go API.
func Dial(servers []string) ([]*api.Client, error) { return (&Servers{urls: servers}).Clients() }

// pagePath matches the end of an address that was copied from a browser or from the log of a node. It lists the pages, because a proxy's
// path prefix may contain /ui too.
var pagePath = lazyre.New(`^([^/]*//.*?)/ui(/?|/(` + pages + `)(/[^?#]*)?)([?#].*)?$`)

const pages = "audit|cluster|connect|crashes|find|login|manual|missing|modules|notifications|packages|releases|retention|tokens|upload|usage"

// serverURL returns the URL that a value of --server means. A host and port alone means http, and the address of a page means its server.
func serverURL(typed string) string {
	s := strings.TrimSpace(typed)
	if s != "" && !strings.Contains(s, "://") {
		s = "http://" + s
	}
	if strings.HasSuffix(s, "://") { // without its slashes, the scheme would look like a host
		return s
	}
	return strings.TrimRight(pagePath().ReplaceAllString(s, "$1"), "/")
}

// distinct returns the URLs that the values of --server mean, each once.
func distinct(typed []string) (urls []string) {
	for _, s := range typed {
		if s = serverURL(s); !slices.Contains(urls, s) {
			urls = append(urls, s)
		}
	}
	return urls
}

// Do asks one server after the other until one answers.
func (s *Servers) Do(ctx context.Context, f func(context.Context, *api.Client) error) error {
	return s.Try(ctx, AnswerTimeout, func(ctx context.Context, c *api.Client) (bool, error) { return true, f(ctx, c) })
}

// Ask returns the answer of the first server that can give one. It calls a method of api.Client.
func Ask[A any](ctx context.Context, s *Servers, f func(*api.Client, context.Context) (A, error)) (answer A, err error) {
	err = s.Do(ctx, func(ctx context.Context, c *api.Client) (err error) {
		answer, err = f(c, ctx)
		return err
	})
	return answer, err
}

// Send is Ask for a method that takes a request.
func Send[Q, A any](ctx context.Context, s *Servers, f func(*api.Client, context.Context, Q) (A, error), q Q) (A, error) {
	return Ask(ctx, s, func(c *api.Client, ctx context.Context) (A, error) { return f(c, ctx, q) })
}

// Try asks one server after the other until f says that an answer is enough. It skips a
// server that is unavailable or no symkeep server; the error names all of them. Each has as much
// time as limit says; 0 is without end.
func (s *Servers) Try(ctx context.Context, limit time.Duration, f func(context.Context, *api.Client) (enough bool, err error)) error {
	clients, err := s.Dial()
	if err != nil {
		return err
	}
	var failed []error
	for _, c := range clients {
		if !s.keeps {
			defer c.Close()
		}
		enough, err := once(ctx, limit, c, f)
		switch {
		case err == nil && enough:
			return nil
		case err == nil:
		case ctx.Err() != nil || !passedOver(err):
			return err
		case errors.Is(api.JoinErrors(failed), api.ErrRefused) && errors.Is(err, api.ErrRefused): // for the same reason
		default:
			failed = append(failed, err)
		}
	}
	return api.JoinErrors(failed)
}

func once(ctx context.Context, limit time.Duration, c *api.Client, f func(context.Context, *api.Client) (bool, error)) (bool, error) {
	if limit == 0 {
		return f(ctx, c)
	}
	rctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	enough, err := f(rctx, c)
	if err != nil && ctx.Err() == nil && rctx.Err() != nil {
		err = api.Unreachable(fmt.Errorf("%s: no response for %s", c.Base(), limit))
	}
	return enough, err
}

// ClusterState returns the first state of the cluster that f accepts, and the URL of the server that sent it. If f accepts
// none, it returns the first answer.
func (s *Servers) ClusterState(ctx context.Context, f func(api.ClusterStatus) bool) (st api.ClusterStatus, from string, err error) {
	err = s.Try(ctx, viewTimeout, func(ctx context.Context, c *api.Client) (bool, error) {
		answer, err := c.Cluster(ctx)
		if err != nil {
			return false, err
		}
		accepted := f(answer)
		if from == "" || accepted {
			st, from = answer, c.Base()
		}
		return accepted, nil
	})
	if from != "" && ctx.Err() == nil {
		err = nil
	}
	return st, from, err
}

// HasLeader accepts a state for ClusterState. A server that is cut off from the cluster knows no leader and little else.
func HasLeader(st api.ClusterStatus) bool { return st.Leader != "" }
