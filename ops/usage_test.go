package ops_test

import (
	"bytes"
	"net/http"
	"strings"
	"testing"
	"time"

	"symkeep/internal/api"
	"symkeep/ops"
)

func TestUsageText(t *testing.T) {
	now := time.Date(2026, 12, 23, 1, 2, 3, 0, time.UTC)
	answer := api.Usage{
		At: time.Now(), Pushed: 10 << 30, Unique: 4 << 30, Stored: 1 << 30, Copies: 3 << 30, Deleted: 1 << 20,
		Products: []api.UsagePart{{Product: "app\x1b", Packages: 1200, Pushed: 9 << 30, Stored: 1 << 30}, {Packages: 1, Pushed: 1 << 30}},
		Branches: []api.UsagePart{{Product: "app", Branch: "main", Packages: 7, Pushed: 8 << 30, Stored: 1 << 30}},
		Months:   []api.UsagePart{{Month: "2026-12", Packages: 3, Pushed: 1 << 30, Stored: 1 << 20}},
		Disks: []api.DiskUse{
			{Node: "n1", DiskStatus: api.DiskStatus{Share: 0.5, Avail: 1 << 30, Growth: &api.DiskGrowth{Days: 21, PerDay: 1 << 20, FullAt: now.AddDate(0, 0, 40).Truncate(24 * time.Hour)}}},
			{Node: "n2", DiskStatus: api.DiskStatus{Share: 0.25, Avail: 3 << 30, Growth: &api.DiskGrowth{Days: 7}}},
			{Node: "n3", DiskStatus: api.DiskStatus{Share: 0.25, Avail: 3 << 30}},
		},
		Silent:  []string{"n4"},
		Catalog: &api.CatalogUse{Files: 6_000_000, Limit: 10_000_000, Days: 28, PerDay: 100_000, FullAt: now.AddDate(0, 0, 40)},
	}
	const rest = `
pushed 10 GiB; deduplication saves 6.0 GiB, and compression saves 3.0 GiB
stored 1.0 GiB, or 3.0 GiB including all replicas
deleted packages use 1.0 MiB of this, which is freed about 16 days after deletion
catalog: 6,000,000 of at most 10,000,000 files, counting every file of every push; growth of 100,000 a day in the last 28 days, so the limit will be reached on 2027-02-01
disk of n1: 50% used, 1.0 GiB free; growth of 1.0 MiB a day in the last 21 days, so the node will reject pushes from 2027-02-01, in 39 days
disk of n2: 25% used, 3.0 GiB free; no growth in the last 7 days
disk of n3: 25% used, 3.0 GiB free
no response from n4
`
	for _, tt := range []struct{ args, want string }{
		{"--limit 1", "PRODUCT  PACKAGES  STORED   ORIGINAL SIZE\napp?     1,200     1.0 GiB  9.0 GiB\nand 1 more: use --limit 0 to list all\n" + rest},
		{"--per branch", "PRODUCT  BRANCH  PACKAGES  STORED   ORIGINAL SIZE\napp      main    7         1.0 GiB  8.0 GiB\n" + rest},
		{"--per month", "MONTH    PACKAGES  STORED   ORIGINAL SIZE\n2026-12  3         1.0 MiB  1.0 GiB\n" + rest},
		{"--per year", ""},
		{"--limit -1", ""},
	} {
		url := respondWith(t, func(*http.Request) any {
			return answer
		})
		var stdout bytes.Buffer
		root := newRoot(ops.Env{Stdout: &stdout, Now: func() time.Time { return now }})
		root.SetArgs(append(strings.Fields("usage "+tt.args), "--server", url))
		err := root.ExecuteContext(t.Context())
		if (err == nil) != (tt.want != "") || stdout.String() != tt.want {
			t.Errorf("usage %s: %v\n%s\nwant\n%s", tt.args, err, &stdout, tt.want)
		}
	}
}
