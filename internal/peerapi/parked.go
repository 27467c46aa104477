package peerapi

import (
	"context"
	"io"

	"symkeep/internal/catalog"
)

// ParkedResponse answers GET /peer/v1/parked/ID.
type ParkedResponse struct {
	Parked bool `json:"parked"` // the node has received a file for the open package, which has no name yet
}

// HasParkedFile asks a node whether it has the parked file of a package.
func (c *Client) HasParkedFile(ctx context.Context, addr string, id catalog.PackageID) (bool, error) {
	out, err := get[ParkedResponse](ctx, c.at(addr), "/peer/v1/parked/"+string(id))
	return out.Parked, err
}

// ParkedFile streams the parked file of a package from a node. The caller closes the body.
func (c *Client) ParkedFile(ctx context.Context, addr string, id catalog.PackageID) (io.ReadCloser, error) {
	body, _, err := c.download(ctx, addr, "/peer/v1/parked/"+string(id)+"/file", 0, -1)
	return body, err
}
