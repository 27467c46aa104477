// Package pushinfo describes a pending push to the code that chooses its labels.
package pushinfo

import (
	"context"
	"io"
	"time"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
)

// Servers sends a request to one server after another until f is satisfied. *ops.Servers implements it.
type Servers interface {
	Try(ctx context.Context, limit time.Duration, f func(context.Context, *api.Client) (bool, error)) error
}

// A Push identifies what is about to be pushed, and to which cluster.
type Push struct {
	Labels  map[string]string // from the command line
	Product string
	Version string
	Servers Servers
	Client  *api.ClientInfo     // what the push tells the server; the callback may add to it
	Tags    *catalog.CommitTags // the callback sets it
	Stderr  io.Writer           // for warnings
}
