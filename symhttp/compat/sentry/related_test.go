package sentry

import (
	"testing"

	"symkeep/internal/symid"
)

// The IDs are those that version 4 of the client prints for a dwz file.
func TestWithBuildIDs(t *testing.T) {
	id, _ := symid.ParseBuildID("a3bbb7648d595f00f9fc23986e7843da333a74f2")
	files := list{{Name: "dwz", DebugID: "64b7bba3-598d-005f-f9fc-23986e7843da"}, {Name: "other", DebugID: "64b7bba3-598d-005f-f9fc-000000000000"}, {}}
	if got := files.withBuildIDs([]symid.BuildID{id}); len(got) != 1 || got[0].Name != "dwz" {
		t.Errorf("withBuildIDs = %+v, want only the dwz file", got)
	}
}
