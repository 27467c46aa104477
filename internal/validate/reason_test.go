package validate

import (
	"testing"

	"symkeep/internal/catalog"
)

func TestSystemRuntimeHasOneReason(t *testing.T) {
	f := catalog.NewFinding("ELF-NODEBUG", catalog.Warning, "libatomic.so.1 has no debug information")
	makeInfo(&f, catalog.ReasonRuntime)
	makeInfo(&f, catalog.ReasonSystem)
	if want := "libatomic.so.1 has no debug information; this is normal for a system library"; f.Message != want {
		t.Errorf("message = %q, want %q", f.Message, want)
	}
}
