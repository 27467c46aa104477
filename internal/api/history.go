package api

import (
	"context"
	"time"
)

// HistoryDays is the number of days in a History, including today. Days begin at midnight UTC.
const HistoryDays = 28

// HistoryRange returns the first and the last date of a History that ends now.
func HistoryRange(now time.Time) (first, today string) {
	now = now.UTC()
	return now.AddDate(0, 0, 1-HistoryDays).Format(time.DateOnly), now.Format(time.DateOnly)
}

// A History contains the daily downloads, misses and disk usage of each node.
type History struct {
	Nodes  []NodeHistory `json:"nodes"`            // sorted by name
	Silent []string      `json:"silent,omitempty"` // nodes that did not respond
}

// A NodeHistory is one node's part of a History. Both lists start with the oldest day, and omit days without data.
type NodeHistory struct {
	Node      string         `json:"node"`
	Downloads []DayDownloads `json:"downloads"`
	Disk      []DayDiskUsage `json:"disk"`
	Symbols   int64          `json:"symbol_bytes,omitempty"` // the part of today's disk usage that stored files take
}

// DayDownloads counts debugger requests for binaries and debug symbols on one day.
type DayDownloads struct {
	Day       string `json:"day"`       // such as 2026-12-31
	Downloads int    `json:"downloads"` // requests that got a file
	Misses    int    `json:"misses"`    // requests for missing files
}

// DayDiskUsage is the used space on a node's file system at the start of a day. For today, it is the current value.
type DayDiskUsage struct {
	Day  string `json:"day"` // such as 2026-12-31
	Used int64  `json:"used_bytes"`
}

// History collects the history of all nodes.
func (c *Client) History(ctx context.Context) (History, error) {
	return get[History](ctx, c, "/api/v1/history")
}
