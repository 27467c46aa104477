package numbering

import (
	"strings"
	"testing"
)

// FuzzRank checks that versions have an order, on which binary searches depend.
func FuzzRank(f *testing.F) {
	f.Add("v2.3-rc1", "2.3.0", "99999999999999999999.1")
	f.Fuzz(func(t *testing.T, x, y, z string) {
		a, b, c := Parse(x), ParseDescribed(y), ParseDescribed(z)
		if a.Compare(b) != -b.Compare(a) || a.Compare(b) <= 0 && b.Compare(c) <= 0 && a.Compare(c) > 0 {
			t.Errorf("%q, %q and %q have no order", x, y, z)
		}
		IsMainBranch(x, b)
		IsTagFor(x, y)
	})
}

func TestMainBranches(t *testing.T) {
	version := Parse("2.3.1")
	for _, branch := range []string{
		"main", "refs/heads/Master", "origin/develop", "stable", "release/3.2", "release/aurora", "release-3.2", "releases/v4", "rel_5", "3.1.x", "v3",
		"1.x-stable", "branches/1.2", "hotfix/crash", "release-candidate", "shop-2.3",
	} {
		if !IsMainBranch(branch, version) {
			t.Errorf("%s does not count as main", branch)
		}
	}
	for _, branch := range []string{
		"release-notes", "support-arm64", "stable-sort", "python3.12", "ubuntu-24.04", "relax", "rc-file", "main-menu", "feature/2.3", "fix-2", "visitor:main",
	} {
		if IsMainBranch(branch, version) {
			t.Errorf("%s counts as main", branch)
		}
	}
}

func TestBranchesForVersions(t *testing.T) {
	for _, tt := range []struct {
		branch, version string
		want            bool
	}{
		{"release/2.0.0", "2.0.0", true},
		{"release/2.0.0", "2.0", true},
		{"release/2.0", "2.0.1", true},
		{"release/shop-2.0", "2.0.1", true},
		{"release-2", "2.4", true},
		{"2.x", "2.4", true},
		{"release/2.0.0", "2.0.1", false},
		{"release/2.1", "2.10", false},
		{"release/aurora", "2.0", false},
		{"release/2", "2", false},
		{"main", "2.0", false},
	} {
		if got := IsBranchFor(tt.branch, Parse(tt.version)); got != tt.want {
			t.Errorf("IsBranchFor(%s, %s) = %t", tt.branch, tt.version, got)
		}
	}
}

func TestTagsForVersions(t *testing.T) {
	for _, tt := range []struct {
		tag, version string
		want         bool
	}{
		{"v1.0", "1.0", true},
		{"v1.0", "1.0.0.57", true},
		{"shop/v1.2.3", "1.2.3+build.7", true},
		{"v2.0.0-rc.1", "2.0.0", true},
		{"v3", "3.1", true},
		{"valhalla", "Valhalla-2", true},
		{"v3", "2.0-nightly.1", false},
		{"v1.2", "1.3", false},
		{"v1.2", "57", false},
		{"v1", "abc1234", false},
	} {
		if got := IsTagFor(tt.tag, tt.version); got != tt.want {
			t.Errorf("IsTagFor(%s, %s) = %t", tt.tag, tt.version, got)
		}
	}
}

// TestDebianOrder has the order of dpkg --compare-versions.
func TestDebianOrder(t *testing.T) {
	for _, text := range []string{
		"1.0-1 1.0-1+b1 1.0-1+deb12u2 1.0-1+deb12u10 1.0-1+deb13u1 1.0-1.1 1.0-2",
		"1.2-9 1.2+dfsg-1 1.2+dfsg-2 1.2+dfsg-2+deb12u1 1.2+dfsg-10 1.2.1-1",
		"5.2+20150808-1.4 5.2+20150808-2 5.2+20160101-1",
		"1.0+git9.abc1234-1 1.0+git10.0def567-1 1.0+git10.0def567-2",
		"12.4 12.4+deb12u5 12.4+deb12u11 12.5",
		"1.0~rc1-1 1.0~rc1+ds-1 1.0-1",
	} {
		versions := strings.Fields(text)
		for i, later := range versions[1:] {
			if Parse(versions[i]).Compare(Parse(later)) >= 0 {
				t.Errorf("%s is not before %s", versions[i], later)
			}
		}
	}
	if Parse("1.2.3+build.7").Compare(Parse("1.2.3")) != 0 {
		t.Error("the build metadata of a semantic version changes its order")
	}
}
