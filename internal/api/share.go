package api

import (
	"context"
	"strconv"

	"symkeep/internal/catalog"
)

// A ShareStatus says whether one file share of a node is up to date.
type ShareStatus struct {
	Dir       string `json:"dir"`                  // the share's directory on the node
	Unpacked  bool   `json:"unpacked,omitempty"`   // it is the node's --share-unpacked-dir
	Current   bool   `json:"current"`              // it holds what HTTP serves
	Backlog   int    `json:"backlog"`              // files and changes that wait
	Comparing bool   `json:"comparing,omitempty"`  // the node has not compared all files yet, so the backlog may be larger
	Stalled   int64  `json:"stalled_ms,omitempty"` // since the backlog last made progress
	Problem   string `json:"problem,omitempty"`    // as in the alarm
}

// A ShareTransaction answers GET /api/v1/shares/transactions/NUMBER. It says what a transaction number means on the cluster's file shares.
type ShareTransaction struct {
	// Package has the number. It is missing if no package has it, or if no node has a file share.
	Package *catalog.PackageName `json:"package,omitempty"`
	Nodes   []string             `json:"nodes,omitempty"` // that have a file share
}

// ShareTransaction looks up a transaction number of the file shares. It reads all packages.
func (c *Client) ShareTransaction(ctx context.Context, number int) (ShareTransaction, error) {
	return get[ShareTransaction](ctx, c, "/api/v1/shares/transactions/"+strconv.Itoa(number))
}
