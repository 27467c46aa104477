package api

import "context"

// ProgramsPath is followed by Program.System in the path of a download.
const ProgramsPath = "/api/v1/programs/"

// A Program is a build of symkeep that a node offers for download.
type Program struct {
	System string `json:"system"` // such as linux-amd64 or windows-arm64
	Name   string `json:"name"`   // to save it under: symkeep or symkeep.exe
	Size   int64  `json:"size"`
}

// ProgramsResponse is the answer to GET /api/v1/programs.
type ProgramsResponse struct {
	Programs []Program `json:"programs"` // sorted by system
}

// Programs returns the builds of symkeep that the node offers. It needs no token.
func (c *Client) Programs(ctx context.Context) (ProgramsResponse, error) {
	return get[ProgramsResponse](ctx, c, "/api/v1/programs")
}
