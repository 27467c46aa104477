package cluster

import (
	"strings"
	"testing"
	"time"

	"symkeep/internal/auth/audit"
	"symkeep/internal/render"
)

func TestWriteAudit(t *testing.T) {
	const route = "POST /api/v1/cluster/mail"
	entries := []audit.Entry{{Time: time.Now(), Action: route, Outcome: audit.Done, Status: 200}}
	var script, person strings.Builder
	writeAudit(&script, entries)
	writeAudit(render.Terminal{Writer: &person, Columns: 80}, entries)
	if got := script.String(); !strings.Contains(got, route) {
		t.Errorf("a script gets no route:\n%s", got)
	}
	if got := person.String(); !strings.Contains(got, "set the email settings") || strings.Contains(got, route) {
		t.Errorf("a terminal gets no words:\n%s", got)
	}
}
