package node

import (
	"flag"
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/prometheus/client_golang/prometheus"

	"symkeep/internal/testenv/memnet"
)

var update = flag.Bool("update", false, "rewrite generated files")

const metricsPage = "../docs/metrics.md"

const metricsHead = `# Metrics

Every node exposes Prometheus metrics at ` + "`/metrics`" + `. See [Monitoring](monitoring.md) for a scrape configuration, a Grafana dashboard and alert rules.

In addition to the metrics below, nodes export the standard Go runtime and process metrics (` + "`go_*` and `process_*`" + `).

| Metric | Labels | Description |
| --- | --- | --- |
`

// description matches the text of a Desc, because prometheus gives no other access to its parts.
var description = regexp.MustCompile(`^Desc\{fqName: "(symkeep_\w+)", help: "([^"]*)".*, constLabels: \{\}, variableLabels: \{(.*)\}\}$`)

func TestMetricsPage(t *testing.T) {
	memnet.Simulate(t, func(t *testing.T) {
		n := startCluster(t, 1)[0]
		descs := make(chan *prometheus.Desc)
		go func() {
			n.metrics.Describe(descs)
			close(descs)
		}()
		var rows []string
		labels := map[string][]string{}
		for d := range descs {
			if m := description.FindStringSubmatch(d.String()); m != nil {
				rows = append(rows, fmt.Sprintf("| %s | %s | %s |\n", m[1], strings.ReplaceAll(m[3], ",", ", "), strings.TrimSuffix(m[2], ".")))
				labels[m[1]] = strings.Split(m[3], ",")
			}
		}
		if len(rows) < 30 {
			t.Fatalf("%d metrics, want 30 or more: has the format of descriptions changed?", len(rows))
		}
		slices.Sort(rows)
		want := metricsHead + strings.Join(rows, "")
		if *update {
			if err := os.WriteFile(metricsPage, []byte(want), 0o644); err != nil {
				t.Fatal(err)
			}
		}
		if got, err := os.ReadFile(metricsPage); err != nil || string(got) != want {
			t.Errorf("docs/metrics.md is outdated (%v): run `go test ./node -run TestMetricsPage -update`", err)
		}
		checkMonitoring(t, labels)
	})
}
