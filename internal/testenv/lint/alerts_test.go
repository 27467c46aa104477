package lint_test

import (
	"os"
	"os/exec"
	"path"
	"regexp"
	"testing"

	"symkeep/internal/testenv/tooltest"
)

const alerts = "../../../deploy/prometheus/alerts.yml"

// TestAlerts runs the unit tests of the alert rules.
func TestAlerts(t *testing.T) {
	t.Parallel()
	promtool := tooltest.Need(t, "promtool")
	for _, args := range [][]string{
		{"check", "rules", alerts},
		{"test", "rules", path.Join(path.Dir(alerts), "alerts_test.yml")},
	} {
		if out, err := exec.CommandContext(t.Context(), promtool, args...).CombinedOutput(); err != nil {
			t.Errorf("promtool %s: %v\n%s", args, err, out)
		}
	}
}

// TestAlertsHaveRunbooks checks that each alert names a section that exists.
func TestAlertsHaveRunbooks(t *testing.T) {
	t.Parallel()
	text, err := os.ReadFile(alerts)
	if err != nil {
		t.Fatal(err)
	}
	all := pages(t)
	rules := regexp.MustCompile(`(?m)^ +- alert: (\w+)$`).FindAllStringSubmatch(string(text), -1)
	runbooks := regexp.MustCompile(`(?m)^ +runbook: (\S+)#(\S+)$`).FindAllStringSubmatch(string(text), -1)
	if len(rules) == 0 || len(runbooks) != len(rules) {
		t.Errorf("%d alerts and %d runbooks, want one each", len(rules), len(runbooks))
	}
	for _, m := range runbooks {
		if !anchors(all[m[1]])[m[2]] {
			t.Errorf("runbook %s#%s: the page has no such heading", m[1], m[2])
		}
	}
}
