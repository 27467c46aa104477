package releases

import (
	"slices"
	"strings"
	"testing"
	"time"

	"symkeep/internal/catalog"
)

func TestBaselines(t *testing.T) {
	fsm := newWorld(t).FSM
	for _, tt := range []struct{ pushed, version, want string }{ // @ precedes a branch, # stands for @, and ! marks a failed push
		{"2.10 2.8 2.9", "2.10", "2.9"},
		{"2.10 2.9", "2.9", ""},
		{"v2.2.0 2.3.0+7", "2.3.0+7", "v2.2.0"},
		{"2.2.0 2.3.0 2.2.1", "2.2.1", "2.2.0"},
		{"2.2.0 2.3.0 2.2.1 2.4.0", "2.4.0", "2.3.0"},
		{"2.2.0 2.2.1 2.2.2 2.3.0", "2.3.0", "2.2.2 2.2.0"},
		{"2.2.0 2.2.0-hotfix1 2.3.0", "2.3.0", "2.2.0-hotfix1 2.2.0"},
		{"2.2.0 2.3.0-rc10 2.3.0-rc.9 2.3.0b1 2.3.0", "2.3.0", "2.2.0 2.3.0-rc10"},
		{"2.2.0 2.3.0 2.3.0-rc1", "2.3.0-rc1", "2.2.0"},
		{"1.0-rc1 1.0", "1.0", "1.0-rc1"},
		{"2.2.0 2.2.5-4-gabc1234 abc1234 57 2.3.0", "2.3.0", "2.2.0"},
		{"1.0 1.1-fff1234 1.1-a123456", "1.1-a123456", "1.1-fff1234"},
		{"2.2.0.100 2.2.1.120 2.3.0.150", "2.3.0.150", "2.2.1.120 2.2.0.100"},
		{"2.2.0-1 2.2.1-1 2.3.0-1", "2.3.0-1", "2.2.1-1 2.2.0-1"},
		{"1.0 2.2.0-1 2.3.0", "2.3.0", "2.2.0-1"},
		{"2.2.0@main 2.2.1 2.2.2@main", "2.2.2", "2.2.0 2.2.1"},
		{"1.0 1.1-nightly.20261231 1.1-nightly.20261229 1.1-nightly.20261230", "1.1-nightly.20261231", "1.1-nightly.20261230"},
		{"1.0.dev9 1.0 1.1-canary.1 1.1.dev1", "1.1.dev1", "1.0.dev9"},
		{"1.0 1.1-nightly.1", "1.1-nightly.1", "1.0"},
		{"1.0 1.1-nightly.1 1.1", "1.1", "1.0"},
		{"nightly-2026-12-31 nightly-2026-02-01 57 nightly-2027-01-01", "nightly-2027-01-01", "nightly-2026-12-31"},
		{"app#2.2.0 app#2.3.0 cli#2.2.0 app#2.2.1", "app#2.2.1", "app#2.2.0"},
		{"x264-2.2.0 x264-2.3.0 x264-2.2.1", "x264-2.2.1", "x264-2.2.0"},
		{"1:2.2.0-1 1:2.3.0-1 1:2.2.1-1", "1:2.2.1-1", "1:2.2.0-1"},
		{"1:1.0 9.0", "1:1.0", "9.0"},
		{"1.0-1ubuntu10 1.0-1ubuntu9 1.0-1", "1.0-1ubuntu10", "1.0-1ubuntu9"},
		{"1.0-1+deb12u10 1.0-1+deb12u8 1.0-1+deb12u9", "1.0-1+deb12u10", "1.0-1+deb12u9"},
		{"1.1.0 1.1.1b 1.1.1 1.1.1a", "1.1.1a", "1.1.1"},
		{"1.0.2za 1.0.2z 1.0.2b", "1.0.2za", "1.0.2z"},
		{"OpenSSL_1_1_1w OpenSSL_1_1_1v OpenSSL_1_1_0", "OpenSSL_1_1_1w", "OpenSSL_1_1_1v"},
		{"9.9p2 9.9p1 9.8p1", "9.9p2", "9.9p1"},
		{"1 1.1", "1.1", "1"},
		{"2.1 2.2! 2.3", "2.3", "2.1"},
		{"f00dcab 9234567 1e5abcd a123456", "1e5abcd", "9234567"},
		{"f00dcab@main 9234567@topic 1e5abcd@main", "1e5abcd", "f00dcab"},
		{"9@main 11@main 10@topic", "11", "9"},
		{"1.0.0@main 2.0.0@stable 3.0.0@main", "3.0.0", "2.0.0"},
	} {
		x := index{fsm: fsm, products: map[string]*product{}, timelines: map[string]*timeline{}}
		for i, text := range strings.Fields(tt.pushed) {
			name, branch, _ := strings.Cut(strings.TrimSuffix(text, "!"), "@")
			p := catalog.Package{ID: catalog.NewPackageID(time.Unix(int64(i), 0)), Version: strings.ReplaceAll(name, "#", "@"), State: catalog.StateGood, Labels: map[string]string{"branch": branch}}
			p.OpenedIndex, p.VerdictIndex = uint64(i+2), uint64(i+2)
			if strings.HasSuffix(text, "!") {
				p.State = catalog.StateFailed
			}
			if err := x.put(p); err != nil {
				t.Fatal(err)
			}
		}
		var got []string
		p := x.products[""]
		for _, v := range p.baselines(p.byName[catalog.VersionKey("", strings.ReplaceAll(tt.version, "#", "@"))], (*version).isGood) {
			got = append(got, strings.ReplaceAll(v.spelling(), "@", "#"))
		}
		if !slices.Equal(got, strings.Fields(tt.want)) {
			t.Errorf("baselines(%s) among %s = %q, want %q", tt.version, tt.pushed, got, tt.want)
		}
		l := &lineage{timeline: x.timelineOf(""), product: p}
		v := l.find(catalog.VersionKey("", strings.ReplaceAll(tt.version, "#", "@")))
		fixed, want := l.searchTracks(v, (*version).isGood), namesOf(p.baselines(p.byName[v.name], (*version).isGood))
		if !slices.Equal(fixed, want) {
			t.Errorf("fixed baselines of %s among %s = %q, want %q", tt.version, tt.pushed, fixed, want)
		}
	}
}
