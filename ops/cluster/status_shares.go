package cluster

import (
	"fmt"
	"io"

	"symkeep/internal/api"
	"symkeep/internal/render"
)

// writeShares prints a line for each file share of a node.
func writeShares(w io.Writer, n api.NodeStatus) {
	for _, s := range n.Shares {
		render.Wrap(w, "", fmt.Sprintf("file share %s on %s: %s", s.Dir, n.Name, shareText(s)))
	}
}

// noticeableStall is how long a share must have made no progress before the status mentions it, in milliseconds.
const noticeableStall = 5000

func shareText(s api.ShareStatus) string {
	var text string
	switch {
	case s.Current:
		return "up to date"
	case s.Backlog > 0:
		text = fmt.Sprintf("behind, with a backlog of %s", render.Count(s.Backlog, "file"))
	case s.Problem != "":
		return "incomplete, see the alarm"
	default:
		text = "being compared with the catalog"
	}
	if s.Stalled >= noticeableStall {
		text += "; no progress for " + spanMS(s.Stalled)
	}
	return text
}
