package api

import "time"

// ShortSince makes the client treat a shortage as if it had lasted for d.
func (c *Client) ShortSince(d time.Duration) {
	at := time.Now().Add(-d)
	c.short.Store(&at)
}
