package loaded_test

import (
	"strings"
	"testing"

	"symkeep/internal/crash/loaded"
	"symkeep/internal/symid"
)

// FuzzAppleImages checks that the server accepts every query, because one invalid query would make it refuse
// the whole request.
func FuzzAppleImages(f *testing.F) {
	f.Add(`{"usedImages":[{"arch":"arm64","uuid":"11111111-2222-3333-4444-555555555555","path":"\/Applications\/My {App}.app\/Contents\/MacOS\/My App","name":"My App"}]}`)
	f.Add("0x104a00000 - 0x104a01fff +com.example.app (1.2 - 3) <11111111-2222-3333-4444-555555555555> /Applications/My App.app/Contents/MacOS/My App\n" +
		"0x104c00000 - 0x104c01fff Net arm64  <aaaaaaaa222233334444555555555555> /private/var/Net.framework/Net\n")
	f.Add(`{"uuid":"` + strings.Repeat("1", 32) + `","name":"%25/\u0000"}`)
	f.Fuzz(func(t *testing.T, text string) {
		for _, k := range loaded.AppleKeys(text) {
			if _, err := symid.ParseQuery(k); err != nil {
				t.Errorf("query %q: %v", k, err)
			}
		}
	})
}
