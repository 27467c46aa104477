package main

import (
	"regexp"
	"runtime/debug"
	"testing"
)

func TestVersionIsSemantic(t *testing.T) {
	format := regexp.MustCompile(`^symkeep \d+\.\d+\.\d+(\+g[0-9a-f]{8}(\.dirty)?)? go`)
	if line := versionLine(); !format.MatchString(line) {
		t.Errorf("versionLine() = %q, want a match for %s", line, format)
	}
}

func TestBuildMetadata(t *testing.T) {
	const commit = "0123456789abcdef0123456789abcdef01234567"
	for _, tt := range []struct{ name, linked, vcs, revision, modified, want string }{
		{"make build", "fedcba98", "git", commit, "true", "+gfedcba98"},
		{"go build", "", "git", commit, "false", "+g01234567"},
		{"uncommitted changes", "", "git", commit, "true", "+g01234567.dirty"},
		{"source archive", "", "", "", "", ""},
		{"repository without commits", "", "git", "", "true", ""},
		{"not Git", "", "svn", "4711", "false", ""},
	} {
		settings := []debug.BuildSetting{{Key: "vcs", Value: tt.vcs}, {Key: "vcs.revision", Value: tt.revision}, {Key: "vcs.modified", Value: tt.modified}}
		if got := buildMetadata(tt.linked, settings); got != tt.want {
			t.Errorf("%s: buildMetadata() = %q, want %q", tt.name, got, tt.want)
		}
	}
}
