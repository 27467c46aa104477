package api

import (
	"context"
	"time"
)

// ClientSettings answers GET /api/v1/connect, which needs no token. It says what a client needs in order to connect.
type ClientSettings struct {
	URL    string        `json:"url,omitempty"` // of the cluster; missing if no operator has set it
	Access ClusterAccess `json:"access"`
}

// ClientSettings returns the settings as the node knows them. It needs no leader.
func (c *Client) ClientSettings(ctx context.Context) (ClientSettings, error) {
	return get[ClientSettings](ctx, c, "/api/v1/connect")
}

// DebuggerRequests answers GET /api/v1/debugger-requests. It has the latest requests that debuggers sent from
// the address of the client to any node. Nodes store requests for half a minute after this request, so the
// client has to repeat it.
type DebuggerRequests struct {
	From     string            `json:"from"` // the address
	Requests []DebuggerRequest `json:"requests"`
}

// A DebuggerRequest is one request of a debugger.
type DebuggerRequest struct {
	Time   time.Time `json:"time"`
	Node   string    `json:"node"`
	Client string    `json:"client,omitempty"` // User-Agent header
	Method string    `json:"method"`
	Path   string    `json:"path"`             // without a token
	Status int       `json:"status,omitempty"` // HTTP status; 0 if the connection was reset
}

// DebuggerRequests returns the latest requests of debuggers on this machine, latest first.
func (c *Client) DebuggerRequests(ctx context.Context) (DebuggerRequests, error) {
	return get[DebuggerRequests](ctx, c, "/api/v1/debugger-requests")
}

// Gap returns a problem and its remedy if the API gives everybody the files for which debuggers need a token. Otherwise both are empty.
func (a ClusterAccess) Gap() (found, do string) {
	if a != (ClusterAccess{API: AccessOpen, Debuggers: AccessToken}) {
		return "", ""
	}
	return "debuggers need a token, but the API is open, so everybody can still read symbols and source code",
		"close it with `symkeep cluster access --api token`, when an operator and all builds have tokens"
}
