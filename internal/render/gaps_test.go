package render_test

import (
	"fmt"
	"slices"
	"testing"

	"symkeep/internal/api"
	"symkeep/internal/render"
)

func TestGapEntries(t *testing.T) {
	gap := func(kind api.GapKind, platform, file, text string) api.ReleaseGap {
		return api.ReleaseGap{Kind: kind, Platform: platform, Files: []string{file}, Text: text, Next: "Push."}
	}
	linux := gap(api.GapNoLines, "Linux", "libpay-2.so", "A.")
	accepted := gap(api.GapNoLines, "Windows", "pay.dll", "A.")
	accepted.Ignored, accepted.Accepted = true, "by nightly"
	twoLibraries := gap(api.GapNoLines, "Android", "libpay-2.so", "A.")
	twoLibraries.Files = append(twoLibraries.Files, "libpay-3.so")
	const alone = "[Linux] [libpay-2.so] A. Push."
	for _, tt := range []struct {
		name          string
		first, second api.ReleaseGap
		want          []string
	}{
		{"same text", linux, gap(api.GapNoLines, "Windows", "Pay.dll", "A."), []string{"[Linux Windows] [Pay.dll libpay-2.so] A. Push."}},
		{"any wording", linux, gap(api.GapNoLines, "Windows", "pay.dll", "B."), []string{"[Linux Windows] [libpay-2.so pay.dll] Linux: A. Windows: B. Push."}},
		{"other binary", linux, gap(api.GapNoLines, "Windows", "shop.dll", "A."), []string{alone, "[Windows] [shop.dll] A. Push."}},
		{"a further binary", linux, twoLibraries, []string{alone, "[Android] [libpay-2.so libpay-3.so] A. Push."}},
		{"other kind", linux, gap(api.GapFewerLines, "Windows", "pay.dll", "A."), []string{alone, "[Windows] [pay.dll] A. Push."}},
		{"accepted", linux, accepted, []string{alone, "[Windows] [pay.dll] A. Push."}},
		{"two builds on one platform", linux, gap(api.GapNoLines, "Linux", "libpay-2.so", "B."), []string{alone, "[Linux] [libpay-2.so] B. Push."}},
		{"two failed pushes", gap(api.GapFailed, "Linux", "pay", "A."), gap(api.GapFailed, "macOS", "pay", "B."),
			[]string{"[Linux] [pay] A. Push.", "[macOS] [pay] B. Push."}},
	} {
		var got []string
		for _, e := range render.GapEntries([]api.ReleaseGap{tt.first, tt.second}) {
			got = append(got, fmt.Sprintf("%v %v %s %s", e.Platforms, e.Files, e.Text, e.Next))
		}
		if !slices.Equal(got, tt.want) {
			t.Errorf("%s: GapEntries() = %q, want %q", tt.name, got, tt.want)
		}
	}
}
