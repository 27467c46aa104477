package audit

import (
	"strings"
	"testing"
	"unicode/utf8"
)

func TestDescribe(t *testing.T) {
	Describe(t.Context(), "is ignored without a request")
	var got string
	ctx := WithChange(t.Context(), &got)
	DescribeSetting(ctx, "a", "", "1")
	DescribeSetting(ctx, "b", "2", "2")
	DescribeSetting(ctx, "c", "3", "")
	if want := `changed a from none to "1", and changed c from "3" to none`; got != want {
		t.Errorf("change = %s, want %s", got, want)
	}
	if Describe(ctx, "%s", strings.Repeat("€", maxChange)); len(got) > maxChange || !utf8.ValidString(got) {
		t.Errorf("a long change has %d bytes, want valid text of at most %d", len(got), maxChange)
	}
}
