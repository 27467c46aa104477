package sentry

import "testing"

// TestFrozenIdempotencyKey pins the key of an upload, which nodes of all versions must derive in the same way.
func TestFrozenIdempotencyKey(t *testing.T) {
	const want = "60faa0de10358f59139910c7ea84629f47af0bd50a0469d9022092d7bb0fe893"
	files := list{{Name: "app.pdb"}}
	if got := files.key("app", "1.0"); got != want {
		t.Errorf("key = %s, want %s", got, want)
	}
}
